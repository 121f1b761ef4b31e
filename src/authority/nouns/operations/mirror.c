/* Where PostgreSQL is and whether it is to be believed. The connection string was checked by
 * the leader that proposed it: parsing it is libpq's business, which is not part of the state. */
#include "authority/state/command.h"
#include "authority/nouns/operations/mirror.h"

#define SQL_MIRROR                                                                            \
    "SELECT cluster_id, mode, dsn, max_lag_ms, rebuilds, alarm, alarm_detail, alarm_at,"      \
    " updated_at FROM mirror_settings WHERE cluster_id = ?"

struct settings {
    bool there, enabled, alarmed;
    char mode[16];
    char dsn[MIRROR_DSN_MAX + 1];
};

static int load(struct fsm_ctx *x, struct settings *ret)
{
    struct db_stmt *st = db_prepare(x->db, SQL_MIRROR);
    db_bind_text(st, x->cluster_id);
    int rc = db_step(st);
    *ret = (struct settings){.there = rc == 1};
    if (rc == 1) {
        (void)snprintf(ret->mode, sizeof ret->mode, "%s", db_col_text(st, "mode"));
        (void)snprintf(ret->dsn, sizeof ret->dsn, "%s", db_col_text(st, "dsn"));
        ret->enabled = strcmp(ret->mode, "disabled") != 0;
        ret->alarmed = !db_col_is_null(st, "alarm");
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static bool is_word(struct blob b, const char *word)
{
    return blob_equal(b, blob_str(word));
}

static int audit_set(struct fsm_ctx *x, const struct mirror_set *b, bool disable)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_str(&j, "mode", b->mode);
    if (!disable) {
        fsm_json_str(&j, "dsn", b->dsn);
        fsm_json_int(&j, "max_lag_ms", (int64_t)b->max_lag_ms);
    }
    const struct fsm_audit a = {.event = disable ? "mirror_disabled" : "mirror_enabled",
                                .subject_type = "mirror",
                                .subject_id = x->cluster_id};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}
#define WORDS_MAX 32

struct words {
    struct buf text; /* names and values, each with a NUL */
    size_t count;
    struct {
        size_t name, value; /* where they begin */
    } at[WORDS_MAX];
    bool bad;
};

static const char *word_at(const struct words *w, size_t at)
{
    return (const char *)w->text.data + at;
}

/* The last one of a name counts. */
static void put_word(struct words *w, struct blob name, struct blob value)
{
    size_t i = 0;
    while (i < w->count && !blob_equal(blob_str(word_at(w, w->at[i].name)), name)) {
        i++;
    }
    w->bad = w->bad || i == WORDS_MAX;
    if (w->bad) {
        return;
    }
    w->at[i].name = w->text.len;
    buf_add(&w->text, name.data, name.len);
    buf_add(&w->text, "", 1);
    w->at[i].value = w->text.len;
    buf_add(&w->text, value.data, value.len);
    buf_add(&w->text, "", 1);
    w->count = i == w->count ? i + 1 : w->count;
    w->bad = w->text.err != 0;
}

static bool is_space(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* name = value, name='it\'s' */
static void read_words(struct words *w, const char *c)
{
    struct buf value;
    buf_init(&value, 2 * MIRROR_DSN_MAX);
    while (!w->bad) {
        while (is_space(*c)) {
            c++;
        }
        if (*c == '\0') {
            break;
        }
        const char *name = c;
        while (*c != '\0' && *c != '=' && !is_space(*c)) {
            c++;
        }
        const struct blob named = blob_of(name, (size_t)(c - name));
        while (is_space(*c)) {
            c++;
        }
        w->bad = *c != '=' || named.len == 0;
        c += !w->bad;
        while (!w->bad && is_space(*c)) {
            c++;
        }
        bool quoted = *c == '\'';
        c += quoted;
        buf_clear(&value);
        while (!w->bad && *c != '\0' && (quoted ? *c != '\'' : !is_space(*c))) {
            c += *c == '\\' && c[1] != '\0';
            buf_add(&value, c++, 1);
        }
        w->bad = w->bad || (quoted && *c != '\'');
        c += !w->bad && quoted;
        put_word(w, named, buf_blob(&value));
    }
    buf_fini(&value);
}

static void put_decoded(struct words *w, const char *name, struct blob encoded)
{
    struct buf value;
    buf_init(&value, 2 * MIRROR_DSN_MAX);
    w->bad = w->bad || !said_decoded(encoded, &value);
    if (value.len > 0) {
        put_word(w, blob_str(name), buf_blob(&value));
    }
    buf_fini(&value);
}

/* HOST:PORT,[::1]:PORT: libpq has hosts in one list, and ports in another. */
static void read_hosts(struct words *w, struct blob text)
{
    struct buf hosts, ports;
    bool any_port = false;
    buf_init(&hosts, MIRROR_DSN_MAX);
    buf_init(&ports, MIRROR_DSN_MAX);
    const char *c = (const char *)text.data, *end = c + text.len;
    while (c <= end && text.len > 0) {
        const char *comma = memchr(c, ',', (size_t)(end - c));
        const char *stop = comma == NULL ? end : comma, *host = c;
        const char *bracket = c < stop && *c == '[' ? memchr(c, ']', (size_t)(stop - c)) : NULL;
        const char *from = bracket == NULL ? c : bracket;
        const char *colon = memchr(from, ':', (size_t)(stop - from));
        const char *host_end = bracket != NULL ? bracket : colon != NULL ? colon : stop;
        host += bracket != NULL;
        buf_add(&hosts, host, (size_t)(host_end - host));
        if (colon != NULL) {
            any_port = any_port || colon + 1 < stop;
            buf_add(&ports, colon + 1, (size_t)(stop - colon - 1));
        }
        if (comma == NULL) {
            break;
        }
        buf_add(&hosts, ",", 1);
        buf_add(&ports, ",", 1);
        any_port = true;
        c = comma + 1;
    }
    put_decoded(w, "host", buf_blob(&hosts));
    if (any_port) {
        put_decoded(w, "port", buf_blob(&ports));
    }
    buf_fini(&hosts);
    buf_fini(&ports);
}

/* postgresql://USER@HOST:PORT/DBNAME?NAME=VALUE&... */
static void read_uri(struct words *w, const char *c)
{
    const char *stop = c + strcspn(c, "/?"), *at = memchr(c, '@', (size_t)(stop - c));
    if (at != NULL) {
        w->bad = memchr(c, ':', (size_t)(at - c)) != NULL; /* a password: it would be in the log */
        put_decoded(w, "user", blob_of(c, (size_t)(at - c)));
        c = at + 1;
    }
    read_hosts(w, blob_of(c, (size_t)(stop - c)));
    c = stop;
    if (*c == '/') {
        stop = c + 1 + strcspn(c + 1, "?");
        put_decoded(w, "dbname", blob_of(c + 1, (size_t)(stop - c - 1)));
        c = stop;
    }
    while (*c == '?' || *c == '&') {
        c++;
        size_t len = strcspn(c, "&");
        const char *is = memchr(c, '=', len);
        char name[64];
        w->bad = w->bad || is == NULL || (size_t)(is - c) >= sizeof name;
        if (w->bad) {
            return;
        }
        text_copy(name, sizeof name, blob_of(c, (size_t)(is - c)));
        put_decoded(w, name, blob_of(is + 1, len - (size_t)(is - c) - 1));
        c += len;
    }
    w->bad = w->bad || *c != '\0';
}

static bool said_by_dsn(struct said *s, const void *body)
{
    static const char *const schemes[] = {"postgresql://", "postgres://"};
    char text[MIRROR_DSN_MAX + 1], is[MIRROR_DSN_MAX + 1];
    struct words said = {.count = 0}, set = {.count = 0};
    bool uri = false;
    if (!said_member_text(s, "dsn", text, sizeof text)) {
        return false;
    }
    text_copy(is, sizeof is, ((const struct mirror_set *)body)->dsn);
    buf_init(&said.text, 4 * MIRROR_DSN_MAX);
    buf_init(&set.text, 4 * MIRROR_DSN_MAX);
    for (size_t i = 0; i < ARRAY_SIZE(schemes) && !uri; i++) {
        uri = strncmp(text, schemes[i], strlen(schemes[i])) == 0;
        if (uri) {
            read_uri(&said, text + strlen(schemes[i]));
        }
    }
    if (!uri) {
        read_words(&said, text);
    }
    read_words(&set, is);
    bool same = !said.bad && !set.bad && said.count == set.count && set.count > 0;
    for (size_t i = 0; same && i < set.count; i++) {
        size_t k = 0;
        while (k < said.count &&
               strcmp(word_at(&said, said.at[k].name), word_at(&set, set.at[i].name)) != 0) {
            k++;
        }
        same = k < said.count &&
               strcmp(word_at(&said, said.at[k].value), word_at(&set, set.at[i].value)) == 0;
    }
    buf_fini(&said.text);
    buf_fini(&set.text);
    return same;
}

COMMAND(mirror_set, IN_CLUSTER, WIDENS, .way_out = true,
        .asked = {ASKED(mirror_set, mirror, enable, TEXT(mode, "mode", .word = "async"),
                        BY(dsn, dsn),
                        TIME(max_lag_ms, "max_lag", .otherwise = MIRROR_LAG_MS_DEFAULT)),
                  ASKED(mirror_set, mirror, disable, IS_TEXT(mode, "disabled"), IS_TEXT(dsn, ""),
                        IS(max_lag_ms, 0))});

int fsm_mirror_set(struct fsm_ctx *x, const struct mirror_set *b)
{
    struct settings now;
    bool disable = is_word(b->mode, "disabled");
    if (!disable && !is_word(b->mode, "async") && !is_word(b->mode, "required")) {
        return fsm_refuse(x, -ERR_INVALID, WHY(mirror_mode_invalid),
                          "the mirror mode must be async or required");
    }
    if (!disable && (b->dsn.len == 0 || b->max_lag_ms < MIRROR_LAG_MS_MIN ||
                     b->max_lag_ms > MIRROR_LAG_MS_MAX)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(mirror_settings_invalid),
            "a mirror requires a connection string and a maximum lag between 1s and 1h");
    }
    int rc = load(x, &now);
    if (rc != 0) {
        return rc;
    }
    if (disable && !now.enabled) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(mirror_not_found), "no mirror is enabled");
    }
    /* An alarm is about one database: it goes when another one is named, or by a rebuild. */
    struct db_stmt *st = db_prepare(
        x->db,
        "INSERT INTO mirror_settings (cluster_id, mode, dsn, max_lag_ms, rebuilds, updated_at)"
        " VALUES (?1, ?2, ?3, ?4, 0, ?5) ON CONFLICT (cluster_id) DO UPDATE SET mode = ?2,"
        " dsn = iif(?2 = 'disabled', dsn, ?3),"
        " max_lag_ms = iif(?2 = 'disabled', max_lag_ms, ?4),"
        " alarm = iif(?2 = 'disabled' OR dsn = ?3, alarm, NULL),"
        " alarm_detail = iif(?2 = 'disabled' OR dsn = ?3, alarm_detail, NULL),"
        " alarm_at = iif(?2 = 'disabled' OR dsn = ?3, alarm_at, NULL), updated_at = ?5");
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)b->mode.data, b->mode.len);
    db_bind_textn(st, b->dsn.len == 0 ? "" : (const char *)b->dsn.data, b->dsn.len);
    db_bind_int(st, (int64_t)b->max_lag_ms);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc == 0) {
        rc = audit_set(x, b, disable);
    }
    return rc != 0 ? rc : fsm_doc_put(x, SQL_MIRROR, x->cluster_id);
}

COMMAND(mirror_rebuild, IN_CLUSTER, NEUTRAL, .way_out = true,
        .asked = {ASKED(mirror_rebuild, mirror, rebuild, TEXT(reason, "reason"))});

int fsm_mirror_rebuild(struct fsm_ctx *x, const struct mirror_rebuild *b)
{
    struct settings now;
    int rc = load(x, &now);
    if (rc != 0) {
        return rc;
    }
    if (!now.enabled) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(mirror_not_enabled),
                          "no mirror is enabled; run `rap mirror enable --dsn DSN`");
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE mirror_settings SET rebuilds = rebuilds + 1, alarm = NULL,"
               " alarm_detail = NULL, alarm_at = NULL, updated_at = ?2 WHERE cluster_id = ?1");
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc == 0) {
        rc = fsm_audit_simple(x, "mirror_rebuild", "mirror", x->cluster_id,
                              b->reason.len == 0 ? NULL : "reason", b->reason);
    }
    return rc != 0 ? rc : fsm_doc_put(x, SQL_MIRROR, x->cluster_id);
}

COMMAND_OF_NOBODY(mirror_event);

/* What the leader found out about PostgreSQL. */
int fsm_mirror_event(struct fsm_ctx *x, const struct mirror_event *b)
{
    struct settings now;
    bool alarm = is_word(b->event, "mirror_alarm");
    if (!alarm && !is_word(b->event, "mirror_rewound")) {
        return fsm_refuse(x, -ERR_INVALID, WHY(mirror_event_invalid),
                          "invalid mirror event: the leader reported an unknown type of event for "
                          "the PostgreSQL mirror");
    }
    int rc = load(x, &now);
    if (rc != 0) {
        return rc;
    }
    if (!now.enabled || (alarm && now.alarmed)) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(mirror_alarm_not_applicable),
                          "the PostgreSQL mirror's alarm is not recorded: the mirror is disabled "
                          "or already has an alarm");
    }
    if (alarm) {
        struct db_stmt *st = db_prepare(
            x->db, "UPDATE mirror_settings SET alarm = ?2, alarm_detail = ?3, alarm_at = ?4,"
                   " updated_at = ?4 WHERE cluster_id = ?1");
        db_bind_text(st, x->cluster_id);
        db_bind_textn(st, (const char *)b->kind.data, b->kind.len);
        db_bind_textn(st, b->detail.len == 0 ? "" : (const char *)b->detail.data, b->detail.len);
        db_bind_int(st, x->now_ms);
        rc = db_run(st);
    }
    if (rc != 0) {
        return rc;
    }
    struct fsm_json j;
    fsm_json_begin(&j);
    if (b->kind.len > 0) {
        fsm_json_str(&j, "alarm", b->kind);
    }
    fsm_json_str(&j, "detail", b->detail);
    const struct fsm_audit a = {.event = alarm ? "mirror_alarm" : "mirror_rewound",
                                .subject_type = "mirror",
                                .subject_id = x->cluster_id};
    rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc != 0 ? rc : fsm_doc_put(x, SQL_MIRROR, x->cluster_id);
}

bool mirror_is_new(struct fsm *f, const struct mirror_set *want)
{
    struct db_stmt *st = db_prepare(fsm_db(f), "SELECT mode, dsn FROM mirror_settings");
    bool same = false;
    if (db_step(st) == 1) {
        bool strict = blob_equal(want->mode, blob_str("required"));
        const char *mode = db_col_text(st, "mode");
        same = strcmp(mode, "disabled") != 0 && (!strict || strcmp(mode, "required") == 0) &&
               blob_equal(want->dsn, blob_str(db_col_text(st, "dsn")));
    }
    db_done(st);
    return !same;
}
