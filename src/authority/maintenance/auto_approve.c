/* Hosts that a token admits by itself. The token's limits were checked when the request was recorded. The leader then
 * approves it as a person would: the same call, the same command, and an actor that names the token. */
#include "authority/authority_impl.h"
#include "authority/nouns/membership/request.h"
#include "authority/maintenance/upkeep.h"

#include "base/log.h"

/* The rest when these are decided. */
#define AT_ONCE 64

static void approved(void *data, int rc, struct blob doc)
{
    struct authority *a = data;
    char detail[REASON_MAX_BYTES + 1];
    a->upkeep->auto_approving--;
    if (rc != 0 && rc != -ERR_DECIDED && rc != -ERR_CANCELED) {
        static struct log_limit limit;
        a->upkeep->auto_failed = true;
        mp_find_str(doc, "detail", detail, sizeof detail);
        if (log_allow(&limit, 5)) {
            log_warn(LOG_AUTHORITY, "automatic approval of a join request failed",
                     "error=%s why=\"%s\"", err_slug(rc), detail);
        }
    }
    if (a->upkeep->auto_approving == 0 && !a->upkeep->auto_failed) {
        auto_approve(a);
    }
}

static void approve(struct authority *a, const char *id, const char *fingerprint, const char *token)
{
    struct buf args;
    struct mp_writer w;
    struct mp_doc d;
    char *actor = xasprintf(ACTOR_TOKEN "%s", token);
    buf_init(&args, 1024);
    mp_writer_init(&w, &args);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "id", id);
    mp_doc_str(&w, &d, "fingerprint", fingerprint);
    mp_doc_end(&w, &d);
    a->upkeep->auto_approving++;
    call_internal(a, "request.approve", buf_blob(&args), NULL, ACTOR_ADMIN, actor, approved, a);
    buf_fini(&args);
    free(actor);
}

/* Returns false if no request is left after the skipped ones. */
static bool approve_batch(struct authority *a)
{
    bool any = false;
    struct db_stmt *st = requests_to_admit(a->fsm, authority_now_ms(a), a->upkeep->auto_skipped,
                                           AT_ONCE);
    for (; db_step(st) == 1; any = true) {
        approve(a, db_col_text(st, "id"), db_col_text(st, "node_fingerprint"),
                db_col_text(st, "join_token_id"));
    }
    db_done(st);
    return any;
}

void auto_approve(struct authority *a)
{
    if (a->closing || a->leaving || a->leader_since_ms == 0 || a->upkeep->auto_approving > 0) {
        return;
    }
    /* Requests that keep failing stay at the front, so the later ones get a turn after a failure. */
    a->upkeep->auto_skipped += a->upkeep->auto_failed ? AT_ONCE : 0;
    a->upkeep->auto_failed = false;
    if (!approve_batch(a) && a->upkeep->auto_skipped > 0) {
        a->upkeep->auto_skipped = 0;
        (void)approve_batch(a); /* none may be pending */
    }
}
