/* Commands about PostgreSQL, and which others wait for it. */
#include "authority/mirror/mirror.h"
#include "authority/api/ops_impl.h"
#include "authority/mirror/pg_link.h"
#include "authority/state/command.h"

static void put(struct prepare *p, enum cmd_kind kind, const void *body)
{
    p->out->kind = kind;
    msg_encode(cmd_body_desc(kind), body, &p->out->body);
}

/* Merged into the answer. */
static void put_not_tried(struct prepare *p)
{
    struct mp_writer w;
    struct mp_doc d;
    char names[512];
    mp_find_str(p->args, "not_tried", names, sizeof names);
    if (names[0] != '\0') {
        mp_writer_init(&w, &p->out->extra);
        mp_doc_begin(&w, &d);
        mp_doc_str(&w, &d, "not_tried", names);
        mp_doc_end(&w, &d);
    }
}

int op_mirror_enable(struct prepare *p)
{
    char given[MIRROR_DSN_MAX + 1];
    char mode[16];
    struct buf dsn;
    mp_find_str(p->args, "dsn", given, sizeof given);
    mp_find_str(p->args, "mode", mode, sizeof mode);
    if (strlen(given) == MIRROR_DSN_MAX) {
        return errmsg_set(p->em, -ERR_TOO_LARGE,
                          "the connection string must be shorter than %d bytes", MIRROR_DSN_MAX);
    }
    int64_t lag_ms = mp_find_int(p->args, "max_lag_ms");
    struct mirror_set body = {
        .mode = blob_str(mode[0] == '\0' ? "async" : mode),
        .max_lag_ms = lag_ms == 0 ? MIRROR_LAG_MS_DEFAULT : (uint64_t)lag_ms,
    };
    if (strcmp((const char *)body.mode.data, "async") != 0 &&
        strcmp((const char *)body.mode.data, "required") != 0) {
        return errmsg_set(p->em, -ERR_INVALID, "--mode must be async or required");
    }
    if (body.max_lag_ms < MIRROR_LAG_MS_MIN || body.max_lag_ms > MIRROR_LAG_MS_MAX) {
        return errmsg_set(p->em, -ERR_INVALID, "--max-lag must be between 1s and 1h");
    }
    buf_init(&dsn, 2 * MIRROR_DSN_MAX);
    int rc = pg_dsn_check(given, mp_find_int(p->args, "allow_insecure") != 0, &dsn, p->em);
    if (rc == 0) {
        body.dsn = buf_blob(&dsn);
        put(p, CMD_MIRROR_SET, &body);
        put_not_tried(p);
    }
    buf_fini(&dsn);
    return rc;
}

/* Whether it can only take rights away, from a host or a person. */
static bool takes_away(const struct prepare *p)
{
    const struct msg_desc *d = cmd_body_desc(p->out->kind);
    void *body = xcalloc(1, d->size);
    bool takes = msg_decode(d, MSG_STRICT, buf_blob(&p->out->body), body) == 0 &&
                 command_when(&command_of(p->out->kind)->takes_away, p->out->kind, body);
    free(body);
    return takes;
}

int mirror_allows(struct prepare *p)
{
    /* What the leader does by itself finishes what was decided. */
    bool exempt = command_of(p->out->kind)->way_out || strcmp(p->in->actor_kind, ACTOR_SYSTEM) == 0;
    return exempt || !cmd_kind_high_risk(p->out->kind)
               ? 0
               : mirror_check_available(p->a->mirror, takes_away(p), p->em);
}
