/* The reads of `rap access`. Every user may call them, and the answer depends on the caller. */
#include "authority/api/call_impl.h"
#include "authority/nouns/access/confirmation.h"
#include "authority/nouns/access/requests/access_request.h"

typedef int (*access_query)(struct db *db, const struct access_viewer *viewer,
                            const struct query_args *args, const struct access_filter *filter,
                            struct mp_writer *w, struct errmsg *em);

static int run_query(struct pending_call *pc, access_query query, struct buf *out,
                     struct errmsg *em)
{
    const struct blob given = buf_blob(&pc->args);
    char resource[RESOURCE_TEXT_MAX + 2], relation[32];
    struct call_texts texts;
    struct query_args args;
    struct mp_writer w;
    /* Without a user, the viewer would be root on the local socket. */
    if (pc->person.len > 0 && pc->who.user[0] == '\0') {
        return errmsg_set(em, -ERR_NOT_LOGGED_IN, "this device is not logged in; run `rap login`");
    }
    int rc = call_read_args(pc->a, given, &texts, &args, em);
    if (rc != 0) {
        return rc;
    }
    mp_find_str(given, "resource", resource, sizeof resource);
    mp_find_str(given, "relation", relation, sizeof relation);
    const struct access_filter filter = {.resource = resource[0] == '\0' ? NULL : resource,
                                         .relation = relation[0] == '\0' ? NULL : relation};
    mp_writer_init(&w, out);
    rc = query(state_db(pc->a),
               &(struct access_viewer){pc->who.user, pc->who.reach, fsm_level(pc->a->fsm)}, &args,
               &filter, &w, em);
    return rc != 0 ? rc : out->err;
}

static void answer(struct pending_call *pc, access_query query)
{
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(body, CALL_DOC_MAX);
    const int rc = run_query(pc, query, &body, &em);
    call_answer_state(pc, rc, buf_blob(&body), &em);
}

void call_access_list(struct pending_call *pc)
{
    answer(pc, access_requests_query);
}

void call_access_show(struct pending_call *pc)
{
    answer(pc, access_requests_query);
}

void call_access_eligible(struct pending_call *pc)
{
    answer(pc, access_eligible_query);
}

void call_access_confirmations(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_writer w;
    AUTO_BUF(body, CALL_DOC_MAX);
    mp_writer_init(&w, &body);
    const int rc = confirmations_query(state_db(pc->a), pc->who.user, pc->who.reach,
                                       authority_now_ms(pc->a), &w);
    call_answer_state(pc, rc, buf_blob(&body), &em);
}
