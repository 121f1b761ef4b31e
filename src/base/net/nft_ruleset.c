#include "base/net/nft_ruleset.h"

#include "base/text.h"

#include <fnmatch.h>

#define RULE_BYTES 1024
#define RULE_WORDS 64
#define JUMP_DEPTH 16 /* the kernel's limit */
#define RULES_VISITED_MAX 20000
#define EPHEMERAL_PORT "50000"
#define ZONE_PREFIX "filter_IN_"

enum rule_match { MATCH_NO, MATCH_MAYBE, MATCH_YES };

/* What may happen to the packet in a chain. With neither, it is dropped. */
struct chain_outcome {
    bool accepts, returns;
};

struct packet_walk {
    const struct nft_packet *packet;
    struct blob table;
    char port[8];
    unsigned visited;
    struct nft_blocker blocker;
};

struct nft_rule {
    char text[RULE_BYTES];
    char *word[RULE_WORDS + 4]; /* padded with "" for looking ahead */
    size_t count;
    enum rule_match match;
    bool names_interface;
    char verdict[16], target[NFT_NAME_BYTES];
};

/* A quoted string and a set in braces are one word each, without their delimiters. False: there are too many words. */
static bool split_rule(struct nft_rule *r)
{
    char *at = r->text + strspn(r->text, " \t");
    for (r->count = 0; *at != '\0' && r->count < RULE_WORDS; at += strspn(at, " \t")) {
        const char *end = " ";
        if (*at == '"' || *at == '{') {
            end = *at++ == '"' ? "\"" : "}";
        }
        r->word[r->count++] = at;
        at += strcspn(at, end);
        if (*at != '\0') {
            *at++ = '\0';
        }
    }
    for (size_t i = r->count; i < ARRAY_SIZE(r->word); i++) {
        r->word[i] = at;
    }
    return *at == '\0';
}

static bool is_among(const char *word, const char *spaced_list)
{
    char spaced[NFT_NAME_BYTES];
    return snprintf(spaced, sizeof spaced, " %s ", word) < (int)sizeof spaced &&
           strstr(spaced_list, spaced) != NULL;
}

/* elements: names, patterns, numbers or ranges, separated by commas. */
static bool set_contains(const char *elements, const char *value)
{
    const unsigned long number = strtoul(value, NULL, 10);
    for (const char *at = elements; *at != '\0';) {
        char element[NFT_NAME_BYTES], *end = NULL;
        at += strspn(at, " ,\"");
        const size_t len = strcspn(at, " ,\"");
        text_copy(element, sizeof element, blob_of(at, len));
        at += len;
        const unsigned long low = strtoul(element, &end, 10);
        const bool is_range = end != element && *end == '-';
        if (is_range ? low <= number && number <= strtoul(end + 1, NULL, 10)
                     : fnmatch(element, value, 0) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns the packet's value for the selector that starts at `word`, or NULL. */
static const char *selector_value(const struct packet_walk *w, char *const *word, size_t *ret_words)
{
    const struct nft_packet *p = w->packet;
    const bool own_header = strcmp(word[0], p->protocol) == 0 || strcmp(word[0], "th") == 0;
    const struct {
        const char *word[3], *value;
    } selectors[] = {
        {{"iifname"}, p->interface},
        {{"iif"}, p->interface},
        {{"meta", "l4proto"}, p->protocol},
        {{"ip", "protocol"}, p->ipv6 ? "none" : p->protocol},
        {{"ip6", "nexthdr"}, p->ipv6 ? p->protocol : "none"},
        {{"meta", "nfproto"}, p->ipv6 ? "ipv6" : "ipv4"},
        {{"meta", "protocol"}, p->ipv6 ? "ip6" : "ip"},
        {{"meta", "pkttype"}, "host"},
        {{"fib", "daddr", "type"}, "local"},
        {{"ct", "state"}, "new"},
        {{"ct", "status"}, "none"},
        {{word[0], "dport"}, own_header && p->forwarded_from == NULL ? w->port : NULL},
        {{word[0], "sport"}, own_header ? EPHEMERAL_PORT : NULL},
    };
    for (size_t i = 0; i < ARRAY_SIZE(selectors); i++) {
        size_t n = 0;
        while (n < 3 && selectors[i].word[n] != NULL &&
               strcmp(selectors[i].word[n], word[n]) == 0) {
            n++;
        }
        if (n == 3 || selectors[i].word[n] == NULL) {
            *ret_words = n;
            return selectors[i].value;
        }
    }
    return NULL;
}

static void limit_match(struct nft_rule *r, enum rule_match most)
{
    r->match = most < r->match ? most : r->match;
}

static void set_verdict(struct nft_rule *r, const char *verdict, const char *target)
{
    text_copy(r->verdict, sizeof r->verdict, blob_str(verdict));
    text_copy(r->target, sizeof r->target, blob_str(target));
}

/* map: "established : accept, new : jump other" */
static void apply_verdict_map(struct nft_rule *r, const char *map, const char *value)
{
    char key[NFT_NAME_BYTES];
    for (const char *at = map; at != NULL; at = strchr(at + 1, ',')) {
        if (sscanf(at + (*at == ','), " %63s : %15[a-z] %63[^, ]", key, r->verdict, r->target) <
            2) {
            set_verdict(r, "accept", ""); /* a named map */
            return;
        }
        if (set_contains(key, value)) {
            return;
        }
    }
    r->match = MATCH_NO;
}

/* word: what follows the selector. Returns the number of words that it has used. */
static size_t compare_value(struct nft_rule *r, char *const *word, const char *value)
{
    const bool negated = strcmp(word[0], "!=") == 0;
    const char *elements = word[negated];
    if (strcmp(word[0], "vmap") == 0) {
        apply_verdict_map(r, word[1], value);
        return 2;
    }
    if (strpbrk(elements, "@&<>!/") != NULL) {
        limit_match(r, MATCH_MAYBE);
    } else if (set_contains(elements, value) == negated) {
        r->match = MATCH_NO;
    }
    return negated ? 2 : 1;
}

static bool is_other_header(const struct nft_packet *p, const char *word)
{
    return strcmp(word, p->ipv6 ? "ip" : "ip6") == 0 ||
           (strcmp(word, p->protocol) != 0 &&
            is_among(word, " tcp udp icmp icmpv6 igmp sctp esp ah "));
}

/* Returns the number of words that it has used. */
static size_t read_expression(const struct packet_walk *w, struct nft_rule *r, char *const *word)
{
    size_t used = 0;
    const char *value = selector_value(w, word, &used);
    if (value != NULL) {
        r->names_interface = r->names_interface ||
                             (value == w->packet->interface && strcmp(word[used], "!=") != 0);
        return used + compare_value(r, word + used, value);
    }
    if (is_among(word[0], " accept drop reject return jump goto ")) {
        set_verdict(r, word[0], word[1]);
    } else if (strcmp(word[0], "target") == 0 && strcmp(word[1], "REJECT") == 0) {
        set_verdict(r, "reject", "");
    } else if (is_among(word[0], " vmap queue NFQUEUE ")) {
        set_verdict(r, "accept", "");
    } else if (is_among(word[0], " packets bytes prefix comment ")) {
        return 2;
    } else if (is_other_header(w->packet, word[0])) {
        r->match = MATCH_NO;
    } else if (!is_among(word[0], " counter log xt ")) {
        limit_match(r, MATCH_MAYBE);
    }
    return 1;
}

static void read_rule(const struct packet_walk *w, struct blob line, struct nft_rule *r)
{
    *r = (struct nft_rule){.match = MATCH_YES};
    text_copy(r->text, sizeof r->text, line);
    const bool is_concatenation = strstr(r->text, " . ") != NULL;
    if (line.len >= sizeof r->text || !split_rule(r) || is_concatenation) {
        const bool drops = text_contains(line, " drop") && !text_contains(line, "vmap");
        set_verdict(r, drops ? "" : "accept", "");
        return;
    }
    for (size_t i = 0; i < r->count && r->verdict[0] == '\0' && r->match != MATCH_NO;) {
        i += read_expression(w, r, r->word + i);
    }
    const char *source = w->packet->forwarded_from;
    if (source != NULL && r->match == MATCH_MAYBE && !r->names_interface &&
        !text_contains(line, source)) {
        r->match = MATCH_NO;
    }
}

/* Returns the first line of the chain's body, or NULL. */
static const char *find_chain(const struct packet_walk *w, const char *name)
{
    char header[NFT_NAME_BYTES + 16];
    (void)snprintf(header, sizeof header, "\n\tchain %s {\n", name);
    const char *found = memmem(w->table.data, w->table.len, header, strlen(header));
    return found == NULL ? NULL : found + strlen(header);
}

static void note_zone(struct packet_walk *w, const struct nft_rule *r)
{
    const size_t len = strlen(ZONE_PREFIX);
    if (w->blocker.zone[0] == '\0' && r->match == MATCH_YES &&
        strncmp(r->target, ZONE_PREFIX, len) == 0 && strncmp(r->target + len, "policy_", 7) != 0) {
        text_copy(w->blocker.zone, sizeof w->blocker.zone, blob_str(r->target + len));
    }
}

/* The kernel and JUMP_DEPTH limit the recursion. */
static struct chain_outcome walk_chain(struct packet_walk *w, const char *body, unsigned depth)
{
    struct chain_outcome outcome = {.accepts = body == NULL || depth > JUMP_DEPTH};
    while (!outcome.accepts && strncmp(body, "\t\t", 2) == 0) {
        struct nft_rule r;
        const struct blob line = blob_of(body, strcspn(body, "\n"));
        body += line.len + (body[line.len] == '\n');
        read_rule(w, line, &r);
        outcome.accepts = ++w->visited > RULES_VISITED_MAX;
        if (r.match == MATCH_NO || r.verdict[0] == '\0' || outcome.accepts) {
            continue;
        }
        struct chain_outcome step = {.accepts = strcmp(r.verdict, "accept") == 0,
                                     .returns = strcmp(r.verdict, "return") == 0};
        bool continues = r.match == MATCH_MAYBE || strcmp(r.verdict, "continue") == 0;
        if (is_among(r.verdict, " jump goto ")) {
            note_zone(w, &r);
            step = walk_chain(w, find_chain(w, r.target), depth + 1);
        }
        if (strcmp(r.verdict, "jump") == 0) {
            continues = continues || step.returns;
            step.returns = false;
        }
        outcome.accepts = step.accepts;
        outcome.returns = outcome.returns || step.returns;
        if (!continues) {
            return outcome;
        }
    }
    outcome.returns = true;
    return outcome;
}

/* Returns the line after the hook, or NULL for a chain without the wanted hook. `at` is the line that names the chain. */
static const char *read_base_chain(const char *at, const char *wanted, char chain[NFT_NAME_BYTES],
                                   char policy[8])
{
    char line[RULE_BYTES], hook[8];
    int used = 0;
    text_copy(line, sizeof line, blob_of(at, strcspn(at, "\n")));
    if (sscanf(line, " chain %63s", chain) != 1) {
        return NULL;
    }
    do {
        at += strcspn(at, "\n");
        at += *at == '\n';
    } while (strncmp(at, "\t\tcomment ", 10) == 0);
    text_copy(line, sizeof line, blob_of(at, strcspn(at, "\n")));
    (void)sscanf(line, " type filter hook %7s priority %*[^;]; policy %7[a-z];%n", hook, policy,
                 &used);
    return used > 0 && strcmp(hook, wanted) == 0 && at[used] == '\n' ? at + used + 1 : NULL;
}

static bool table_blocks(struct packet_walk *w)
{
    const char *at = (const char *)w->table.data, *end = at + w->table.len;
    const char *hook = w->packet->forwarded_from == NULL ? "input" : "forward";
    while ((at = memmem(at, (size_t)(end - at), "\n\tchain ", 8)) != NULL) {
        char policy[8];
        const char *body = read_base_chain(++at, hook, w->blocker.chain, policy);
        if (body == NULL) {
            continue;
        }
        w->blocker.zone[0] = '\0';
        const struct chain_outcome outcome = walk_chain(w, body, 0);
        if (!outcome.accepts && (!outcome.returns || strcmp(policy, "drop") == 0)) {
            return true;
        }
    }
    return false;
}

bool nft_ruleset_blocks(const char *ruleset, const struct nft_packet *packet,
                        struct nft_blocker *ret)
{
    struct packet_walk w = {.packet = packet};
    (void)snprintf(w.port, sizeof w.port, "%u", packet->port);
    for (const char *at = ruleset, *end; (end = strstr(at, "\n}\n")) != NULL; at = end + 3) {
        while (*at == '#' && at + strcspn(at, "\n") < end) {
            at += strcspn(at, "\n") + 1; /* nft may print a warning before a table */
        }
        w.table = blob_of(at, (size_t)(end - at));
        const bool applies = sscanf(at, "table %7s %63s", w.blocker.family, w.blocker.table) == 2 &&
                             is_among(w.blocker.family,
                                      packet->ipv6 ? " inet ip6 " : " inet ip ") &&
                             memmem(at, w.table.len, "\n\tflags dormant", 15) == NULL;
        if (applies && table_blocks(&w)) {
            *ret = w.blocker;
            return true;
        }
    }
    return false;
}
