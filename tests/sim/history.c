/* What the clients of a run are told, as a history for `rap fault check` (docs/operate/fault-injection.md): things that they make are sets,
 * uses of a token a counter, requests to join decisions, the audit a log. With it the run's own checks of safety
 * say nothing: what clients cannot see is no part of this trial. */
#include "sim.h"

#define NEWEST 3 /* tokens, requests and roles that a read asks about */

/* Something that an attempt would make, by its id. */
struct thing {
    struct uuid id;
    uint64_t op; /* that wants it; all its attempts want one thing */
    enum ask ask;
    uint32_t max_uses;
    uint8_t key[32];
    char about[UUID_TEXT_MAX]; /* request_about */
};
struct asked {
    size_t token[NEWEST], join[NEWEST], role[NEWEST]; /* numbers of things + 1 */
    uint64_t seq; /* the last row of the audit that this client knows */
    char about[UUID_TEXT_MAX];
};
struct history_file {
    struct world *w;
    FILE *out;
    struct thing *things;
    size_t count, cap;
    struct uuid *expelled; /* members that somebody wanted out: their roles go with them */
    size_t expelled_count;
    struct asked asked[SIM_CLIENTS + 1];
};

void history_new(struct world *w, const char *path)
{
    w->history = xcalloc(1, sizeof *w->history);
    w->history->w = w;
    w->history->out = fopen(path, "we");
    if (w->history->out == NULL) {
        fatal("cannot write %s", path);
    }
}

void history_free(struct world *w)
{
    if (w->history != NULL) {
        (void)fclose(w->history->out);
        free(w->history->things);
        free(w->history->expelled);
        free(w->history);
    }
}

/* value: JSON, or empty. */
static void say(struct history_file *h, int client, const char *part, const char *type,
                const char *f, const char *key, const char *value)
{
    const unsigned long long now_ns = h->w->now_us * 1000;
    (void)fprintf(
        h->out,
        "{\"t_ns\":%llu,\"process\":\"c%d%s\",\"type\":\"%s\",\"f\":\"%s\",\"key\":\"%s\"%s%s}\n",
        now_ns, client, part, type, f, key, value[0] == '\0' ? "" : ",\"value\":", value);
}

static const struct thing *find(const struct history_file *h, const char *id)
{
    struct uuid u;
    if (id == NULL || uuid_parse(id, &u) != 0) {
        return NULL;
    }
    for (size_t i = h->count; i > 0; i--) {
        if (uuid_equal(&h->things[i - 1].id, &u)) {
            return &h->things[i - 1];
        }
    }
    return NULL;
}

void history_made(struct world *w, uint64_t op, const struct request *q)
{
    struct history_file *h = w->history;
    if (h == NULL || q->made_count == 0) {
        return;
    }
    if (h->count == h->cap) {
        h->cap = h->cap == 0 ? 1024 : 2 * h->cap;
        h->things = xrealloc(h->things, h->cap * sizeof *h->things);
    }
    struct thing *t = &h->things[h->count++];
    *t = (struct thing){
        .id = q->made[q->made_count - 1].id, .op = op, .ask = q->ask, .max_uses = q->max_uses};
    memcpy(t->key, q->key, sizeof t->key);
    struct uuid about;
    request_about(w, q, &about);
    uuid_format(&about, t->about);
}

/* --- changes --- */

static const char *set_of(enum ask ask)
{
    return ask == ASK_TOKEN ? "tokens" : ask == ASK_JOIN ? "requests" : NULL;
}

/* Each change may be several operations: what it makes, what it uses, its row in the audit. */
static void say_change(struct history_file *h, int client, uint64_t op, const struct request *q,
                       const char *type, bool refused)
{
    bool begins = strcmp(type, "invoke") == 0;
    const char *answer = begins ? "" : refused ? "false" : "true";
    const char *about = h->asked[client].about;
    const char *makes_type = refused ? "fail" : type;
    char element[32];
    char uses[16];
    const struct thing *token = find(h, about);
    (void)snprintf(element, sizeof element, "\"%llu\"", (unsigned long long)op);
    (void)snprintf(uses, sizeof uses, "%u", token == NULL ? 0 : token->max_uses);
    if (set_of(q->ask) != NULL) {
        say(h, client, ".makes", makes_type, "add", set_of(q->ask), begins ? element : "");
    } else if (q->ask == ASK_ASSIGN) {
        say(h, client, ".makes", makes_type, "add", about, begins ? element : "");
    }
    if (q->ask == ASK_TOKEN) {
        say(h, client, ".audit", makes_type, "append", "audit", begins ? element : "");
    } else if (q->ask == ASK_JOIN && token != NULL) {
        say(h, client, ".uses", type, "take", about, begins ? uses : answer);
    } else if (q->ask == ASK_APPROVE || q->ask == ASK_REJECT) {
        say(h, client, ".decides", type, "decide", about,
            !begins                 ? answer
            : q->ask == ASK_APPROVE ? "\"approved\""
                                    : "\"rejected\"");
    }
}

void history_asked(struct world *w, int client, uint64_t op, const struct request *q)
{
    struct uuid about;
    struct history_file *h = w->history;
    if (h == NULL) {
        return;
    }
    request_about(w, q, &about);
    uuid_format(&about, h->asked[client].about);
    say_change(h, client, op, q, "invoke", false);
    if (q->ask == ASK_EXPEL) {
        h->expelled = xrealloc(h->expelled, (h->expelled_count + 1) * sizeof *h->expelled);
        h->expelled[h->expelled_count++] = about;
    }
}

void history_answered(struct world *w, int client, uint64_t op, const struct request *q,
                      const struct fsm_result *r)
{
    char id[UUID_TEXT_MAX];
    struct history_file *h = w->history;
    if (h == NULL) {
        return;
    }
    mp_find_str(r->doc, "id", id, sizeof id);
    const struct thing *t = r->rc == 0 && q->ask == ASK_JOIN ? find(h, id) : NULL;
    /* A host that asks again while its request waits is told of that one, and uses nothing. */
    bool again = t != NULL && t->op != op && memcmp(t->key, q->key, sizeof t->key) == 0;
    bool refused = r->rc == -ERR_TOKEN_USED || r->rc == -ERR_DECIDED;
    say_change(h, client, op, q, (r->rc != 0 && !refused) || again ? "fail" : "ok", refused);
}

void history_given_up(struct world *w, int client, uint64_t op, const struct request *q)
{
    if (w->history != NULL) {
        say_change(w->history, client, op, q, "info", false);
    }
}

/* --- reads: of everything that clients make, and of the newest tokens and requests --- */

static void newest(const struct history_file *h, enum ask ask, size_t out[NEWEST])
{
    size_t n = 0;
    for (size_t i = h->count; i > 0 && n < NEWEST; i--) {
        if (h->things[i - 1].ask == ask) {
            out[n++] = i;
        }
    }
    while (n < NEWEST) {
        out[n++] = 0;
    }
}

static void say_begin(struct history_file *h, int client, const char *part, const char *f,
                      const size_t which[NEWEST])
{
    for (size_t i = 0; i < NEWEST; i++) {
        if (which[i] != 0) {
            char id[UUID_TEXT_MAX];
            char process[16];
            (void)snprintf(process, sizeof process, ".%s%zu", part, i);
            uuid_format(&h->things[which[i] - 1].id, id);
            say(h, client, process, "invoke", f,
                strcmp(f, "list") == 0 ? h->things[which[i] - 1].about : id, "");
        }
    }
}

void history_reads(struct world *w, int client)
{
    struct history_file *h = w->history;
    if (h == NULL) {
        return;
    }
    struct asked *a = &h->asked[client];
    newest(h, ASK_TOKEN, a->token);
    newest(h, ASK_JOIN, a->join);
    newest(h, ASK_ASSIGN, a->role);
    say(h, client, ".tokens", "invoke", "list", "tokens", "");
    say(h, client, ".requests", "invoke", "list", "requests", "");
    say(h, client, ".rows", "invoke", "rows", "audit", "");
    say_begin(h, client, "taken", "taken", a->token);
    say_begin(h, client, "decided", "decided", a->join);
    say_begin(h, client, "roles", "list", a->role);
}

/* sql may ask for what belongs to key. */
static void read_set(struct history_file *h, int client, const char *part, const char *key,
                     const char *sql, struct node *n)
{
    struct buf value;
    buf_init(&value, SIZE_MAX);
    struct db_stmt *st = n == NULL ? NULL : db_prepare(fsm_db(n->fsm), sql);
    if (st != NULL && strchr(sql, '?') != NULL) {
        db_bind_text(st, key);
    }
    while (st != NULL && db_step(st) == 1) {
        const struct thing *t = find(h, db_col_text(st, "id"));
        if (t != NULL) {
            buf_addf(&value, "%s\"%llu\"", value.len == 0 ? "[" : ",", (unsigned long long)t->op);
        }
    }
    if (st != NULL) {
        db_done(st);
    }
    buf_add_str(&value, value.len == 0 ? "[]" : "]");
    say(h, client, part, n == NULL ? "fail" : "ok", "list", key, n == NULL ? "" : buf_cstr(&value));
    buf_fini(&value);
}

static void read_rows(struct history_file *h, int client, struct node *n)
{
    struct buf value;
    struct asked *a = &h->asked[client];
    if (n == NULL) {
        say(h, client, ".rows", "fail", "rows", "audit", "");
        return;
    }
    buf_init(&value, SIZE_MAX);
    struct db_stmt *st = db_prepare(
        fsm_db(n->fsm),
        "SELECT seq, hash, prev_hash, event_type, subject_id FROM cluster_audit_events"
        " WHERE seq >= ? ORDER BY seq");
    db_bind_int(st, (int64_t)a->seq);
    while (db_step(st) == 1) {
        const char *event = db_col_text(st, "event_type");
        bool ours = event != NULL && strcmp(event, "token_created") == 0;
        const struct thing *t = ours ? find(h, db_col_text(st, "subject_id")) : NULL;
        a->seq = (uint64_t)db_col_int(st, "seq");
        buf_addf(&value, "%s[%llu,\"%.16s\"", value.len == 0 ? "[" : ",",
                 (unsigned long long)a->seq, db_col_text(st, "hash"));
        buf_addf(&value, ",\"%.16s\",", db_col_text(st, "prev_hash"));
        if (t == NULL) {
            buf_add_str(&value, "null]");
        } else {
            buf_addf(&value, "\"%llu\"]", (unsigned long long)t->op);
        }
    }
    db_done(st);
    buf_add_str(&value, value.len == 0 ? "[]" : "]");
    say(h, client, ".rows", "ok", "rows", "audit", buf_cstr(&value));
    buf_fini(&value);
}

/* sql: one column "v" of the thing with this id. */
static void read_things(struct history_file *h, int client, const char *part, const char *f,
                        const size_t which[NEWEST], const char *sql, struct node *n)
{
    for (size_t i = 0; i < NEWEST; i++) {
        char id[UUID_TEXT_MAX];
        char process[16];
        char value[32] = "";
        if (which[i] == 0) {
            continue;
        }
        (void)snprintf(process, sizeof process, ".%s%zu", part, i);
        uuid_format(&h->things[which[i] - 1].id, id);
        struct db_stmt *st = n == NULL ? NULL : db_prepare(fsm_db(n->fsm), sql);
        if (st != NULL) {
            db_bind_text(st, id);
            if (db_step(st) == 1) {
                (void)snprintf(value, sizeof value, "%s", db_col_text(st, "v"));
            }
            db_done(st);
        }
        say(h, client, process, value[0] == '\0' ? "fail" : "ok", f, id, value);
    }
}

static bool is_expelled(const struct history_file *h, const char *member)
{
    struct uuid id;
    size_t i = 0;
    CHECK(uuid_parse(member, &id) == 0);
    while (i < h->expelled_count && !uuid_equal(&h->expelled[i], &id)) {
        i++;
    }
    return i < h->expelled_count;
}

static void read_roles(struct history_file *h, int client, struct node *n)
{
    for (size_t i = 0; i < NEWEST; i++) {
        size_t at = h->asked[client].role[i];
        if (at != 0) {
            char process[16];
            char member[UUID_TEXT_MAX];
            memcpy(member, h->things[at - 1].about, sizeof member);
            (void)snprintf(process, sizeof process, ".roles%zu", i);
            read_set(h, client, process, member,
                     "SELECT id FROM node_role_assignments WHERE node_id = ?",
                     is_expelled(h, member) ? NULL : n);
        }
    }
}

void history_read(struct world *w, int client, struct node *n)
{
    struct history_file *h = w->history;
    if (h == NULL) {
        return;
    }
    const struct asked *a = &h->asked[client];
    read_set(h, client, ".tokens", "tokens", "SELECT id FROM node_join_tokens", n);
    read_set(h, client, ".requests", "requests", "SELECT id FROM node_join_requests", n);
    read_rows(h, client, n);
    read_things(h, client, "taken", "taken", a->token,
                "SELECT CAST(used_count AS TEXT) AS v FROM node_join_tokens WHERE id = ?", n);
    read_things(h, client, "decided", "decided", a->join,
                "SELECT CASE status WHEN 'pending' THEN 'null' ELSE '\"' || status || '\"' END AS v"
                " FROM node_join_requests WHERE id = ?",
                n);
    read_roles(h, client, n);
}

void history_end(struct world *w)
{
    struct node *leader = w->history == NULL ? NULL : members_leader(w);
    if (leader != NULL) {
        history_reads(w, SIM_CLIENTS);
        history_read(w, SIM_CLIENTS, leader);
    }
}
