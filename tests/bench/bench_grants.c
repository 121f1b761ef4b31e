/* The CPU time of access decisions for 2,000 users and 1,024 resources. They are granted one by one (20,000 grants, which is the limit),
 * by 200 teams with a pattern each, and by 20,000 grants of which one team has 2,000 patterns. The figures are for a lease, and for all
 * pages of `rap grant who`, `rap ls` and `rap user show`. */
#include "bench/size.h"
#include "lib/fsm_people.h"
#include "wire/messages/access_msg.h"

#include "authority/nouns/identity/device.h"
#include "authority/state/rows.h"

#include <time.h>

#define PEOPLE_MAX 2000u
#define PEOPLE SIZED(PEOPLE_MAX, 20u)
#define SERVICES SIZED(1024u, 256u)
#define TEAMS 200
#define TEAMS_OF_ONE 5
#define GRANTS_OF_ONE 10
#define PATTERNS PEOPLE
#define LISTINGS_MAX 9u
#define LISTINGS SIZED(LISTINGS_MAX, 1u)
#define LEASES_MAX 500u
#define LEASES SIZED(LEASES_MAX, 10u)

static struct admin *people; /* of the company at hand */

static double cpu_us(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static void make_people(struct fsm_world *w, struct uuid node)
{
    static char names[PEOPLE_MAX][16];
    for (uint32_t i = 0; i < PEOPLE; i++) {
        (void)snprintf(names[i], sizeof names[i], "p%u", i);
        admin_make(w, i + 1, names[i], "auditor", "", &people[i]);
    }
    for (uint32_t i = 0; i < SERVICES; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "t%u-%u", i % TEAMS, i);
        fsm_make_resource(w, i, name, node);
    }
}

static void give(struct fsm_world *w, struct grant_create g)
{
    static uint32_t next;
    g.grant_id = fsm_fake_id(70, ++next);
    fsm_must(w, fsm_do(w, CMD_GRANT_CREATE, &g));
}

static void grant_to_users(struct fsm_world *w, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        give(w, (struct grant_create){
                    .subject_kind = blob_str("user"),
                    .subject_id = people[i % PEOPLE].user,
                    .resource_id = fsm_fake_id(26, (i % TEAMS + 101 * (i / PEOPLE)) % SERVICES)});
    }
}

static void grant_one_by_one(struct fsm_world *w)
{
    grant_to_users(w, PEOPLE * GRANTS_OF_ONE);
}

static void join(struct fsm_world *w, uint32_t team, uint32_t person)
{
    fsm_must(w, fsm_do(w, CMD_TEAM_MEMBER,
                       &(struct team_member){.team_id = fsm_fake_id(71, team),
                                             .user_id = people[person].user}));
}

static void give_pattern(struct fsm_world *w, uint32_t team, const char *pattern)
{
    give(w, (struct grant_create){.subject_kind = blob_str("team"),
                                  .subject_id = fsm_fake_id(71, team),
                                  .resource_id = cluster_of(w),
                                  .pattern = blob_str(pattern)});
}

static void make_team(struct fsm_world *w, uint32_t n, const char *name, const char *pattern)
{
    fsm_must(w,
             fsm_do(w, CMD_TEAM_CREATE,
                    &(struct team_create){.team_id = fsm_fake_id(71, n), .name = blob_str(name)}));
    give_pattern(w, n, pattern);
}

static void grant_by_patterns(struct fsm_world *w)
{
    grant_to_users(w, PEOPLE * GRANTS_OF_ONE - PATTERNS);
    make_team(w, 0, "wide", "t0-0*");
    for (uint32_t i = 1; i < PATTERNS; i++) {
        char pattern[32];
        (void)snprintf(pattern, sizeof pattern, "t%u-%u*", i % TEAMS, i);
        give_pattern(w, 0, pattern);
    }
    for (uint32_t i = 0; i < LEASES; i++) {
        join(w, 0, i);
    }
}

static void grant_by_teams(struct fsm_world *w)
{
    for (uint32_t t = 0; t < TEAMS; t++) {
        char name[16], pattern[16];
        (void)snprintf(name, sizeof name, "t%u", t);
        (void)snprintf(pattern, sizeof pattern, "t%u-*", t);
        make_team(w, t, name, pattern);
    }
    for (uint32_t i = 0; i < PEOPLE * TEAMS_OF_ONE; i++) {
        join(w, (i % PEOPLE + 37 * (i / PEOPLE)) % TEAMS, i % PEOPLE);
    }
}

/* Person i may use service i % TEAMS, whichever way it was granted. */
static double lease(struct fsm_world *w, struct uuid node, uint32_t i)
{
    uint8_t signature[PKI_SIG_BYTES];
    char id[UUID_TEXT_MAX], entry[UUID_TEXT_MAX];
    struct buf ask;
    const struct uuid resource = fsm_fake_id(26, i % TEAMS);
    const struct admin *a = &people[i];
    uuid_format(&resource, id);
    uuid_format(&node, entry);
    buf_init(&ask, ACCESS_ASK_MAX);
    msg_encode(&access_ask_desc,
               &(struct access_ask){.cluster_id = cluster_of(w),
                                    .entry_node_id = node,
                                    .session_id = fsm_fake_id(72, i),
                                    .resource = blob_str(id),
                                    .asked_at_ms = w->now_ms},
               &ask);
    pki_sign(a->key, ACCESS_ASK_DOMAIN, buf_blob(&ask), signature);
    struct cmd c = fsm_envelope(w, CMD_LEASE_ISSUE);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(entry);
    const struct lease_issue body = {.lease_id = fsm_fake_id(73, i),
                                     .entry_node_id = node,
                                     .device_key = blob_of(a->public_key, 32),
                                     .ask = buf_blob(&ask),
                                     .signature = blob_of(signature, sizeof signature),
                                     .resource_id = resource};
    double began = cpu_us();
    int rc = fsm_do_cmd(w, c, &body);
    double took = cpu_us() - began;
    fsm_must(w, rc);
    buf_fini(&ask);
    return took;
}

/* Reads all pages of a query. Without a kind, it reads those of `rap ls` for the first user. */
static double list_once(struct fsm_world *w, const char *kind, const char *id, size_t *ret_count)
{
    char cursor[256] = "";
    struct buf doc;
    *ret_count = 0;
    double began = cpu_us();
    do {
        struct mp_writer out;
        struct errmsg em = ERRMSG_INIT;
        struct mp_reader r;
        const struct query_args args = {.id = id,
                                        .limit = PAGE_MAX,
                                        .now_ms = w->now_ms,
                                        .cursor = cursor[0] == '\0' ? NULL : cursor};
        buf_init(&doc, 1u << 24);
        mp_writer_init(&out, &doc);
        if ((kind != NULL
                 ? query_run(w->fsm, kind, &args, &out, &em)
                 : query_of_device(w->fsm, blob_of(people[0].public_key, PKI_KEY_BYTES), "",
                                   blob_str(cursor), w->now_ms, NULL, &out, &em)) != 0) {
            fatal("listing for %s: %s", id, em.text);
        }
        mp_reader_init(&r, mp_find(buf_blob(&doc), kind != NULL ? "items" : "resources"));
        *ret_count += mp_get_array(&r, UINT32_MAX);
        mp_find_str(buf_blob(&doc), kind != NULL ? "next_cursor" : "resources_cursor", cursor,
                    sizeof cursor);
        buf_fini(&doc);
    } while (cursor[0] != '\0');
    return cpu_us() - began;
}

static int by_size(const void *a, const void *b)
{
    const double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

struct company {
    const char *how;
    void (*grant)(struct fsm_world *w);
    struct fsm_world w;
    struct admin people[PEOPLE_MAX];
    struct uuid node;
    double leases[LEASES_MAX];
};

static void found(struct company *c)
{
    people = c->people;
    fsm_world_init(&c->w);
    fsm_world_raise(&c->w);
    c->node = fsm_make_node(&c->w, 31, "laptop");
    make_people(&c->w, fsm_make_node(&c->w, 32, "dmz"));
    c->grant(&c->w);
}

static void report_listings(struct company *c)
{
    static const struct {
        const char *title, *kind, *id;
    } listings[] = {
        {"who may", "who", "t7-7"}, {"whoami", NULL, "p0"}, {"user show", "user_access", "p0"}};
    people = c->people;
    for (size_t i = 0; i < ARRAY_SIZE(listings); i++) {
        double times[LISTINGS_MAX];
        size_t count = 0;
        for (uint32_t k = 0; k < LISTINGS; k++) {
            times[k] = list_once(&c->w, listings[i].kind, listings[i].id, &count);
        }
        qsort(times, LISTINGS, sizeof times[0], by_size);
        (void)printf("   %s: %4zu rows in %6.2f ms", listings[i].title, count,
                     times[LISTINGS / 2] / 1000);
    }
    (void)printf("\n");
}

/* Returns the median time of a lease. */
static double report(struct company *c)
{
    qsort(c->leases, LEASES, sizeof c->leases[0], by_size);
    (void)printf("%-12s a lease %6.0f us", c->how, c->leases[LEASES / 2]);
    report_listings(c);
    return c->leases[LEASES / 2];
}

static void report_team_of_all(struct company *c)
{
    people = c->people;
    make_team(&c->w, TEAMS, "all", "*");
    for (uint32_t i = 0; i < PEOPLE; i++) {
        join(&c->w, TEAMS, i);
    }
    (void)printf("%-12s %17s", "and for all", "");
    report_listings(c);
}

int main(int argc, char **argv)
{
    (void)bench_read_size(argc, argv); /* there are no other arguments */
    static struct company all[] = {{.how = "one by one", .grant = grant_one_by_one},
                                   {.how = "by teams", .grant = grant_by_teams},
                                   {.how = "by patterns", .grant = grant_by_patterns}};
    const uint32_t count = ARRAY_SIZE(all);
    for (uint32_t i = 0; i < count; i++) {
        found(&all[i]);
    }
    for (uint32_t i = 0; i < count * LEASES; i++) { /* in turns: a machine's speed changes */
        struct company *c = &all[i % count];
        people = c->people;
        c->leases[i / count] = lease(&c->w, c->node, i / count);
    }
    const double one_by_one = report(&all[0]);
    const double by_teams = report(&all[1]);
    report_team_of_all(&all[1]);
    (void)report(&all[2]);
    (void)printf("ratio lease_by_teams_vs_one_by_one %.2f target 1.10\n", by_teams / one_by_one);
    for (size_t k = 0; k < count; k++) {
        for (uint32_t i = 0; i < PEOPLE; i++) {
            pki_key_free(all[k].people[i].key);
        }
        fsm_world_fini(&all[k].w);
    }
    return 0;
}
