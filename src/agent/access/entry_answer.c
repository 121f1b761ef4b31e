/* The serving node's first answer, as the entry node corrects it for the client. */
#include "agent/access/entry_impl.h"

#include "stream/loan.h"

#define OFFER_MAX 64

void entry_put_first_answer(const struct client *c, struct blob frame, struct buf *out)
{
    struct access_answer m;
    if (msg_decode(&access_answer_desc, MSG_LENIENT, frame, &m) != 0) {
        buf_add(out, frame.data, frame.len);
        return;
    }
    m.resource = blob_str(c->resource);
    if ((c->needs_features && m.error == ERR_NO_GRANT) ||
        (c->needs_recording && m.error == 0 && !m.recorded)) {
        m.error = ERR_TARGET_REFUSED;
        m.detail = blob_str(
            "the serving node's version lacks a feature that this resource "
            "requires, such as session recording, roles or identity headers: ask an "
            "administrator to upgrade the node");
    }
    struct split_dns_parts dns;
    entry_network_dns(c, &dns);
    lease_correct_answer(&m, c->network, blob_str(c->leased_network), blob_str(c->leased_network6),
                         &dns);
    if (m.error == ERR_DENIED && blob_equal(m.reason, blob_str(ACCESS_REASON_UNCONFIRMED))) {
        m.error = ERR_NO_GRANT;
    }
    AUTO_BUF(offer, OFFER_MAX);
    struct mp_writer w;
    struct mp_doc d;
    mp_writer_init(&w, &offer);
    mp_doc_begin(&w, &d);
    mp_doc_bool(&w, &d, DUCT_RELINK_KEY, true);
    if (OS_HAS_LOANS && entry_loan_is_offered(c)) {
        mp_doc_int(&w, &d, LOAN_KEY, LOAN_VERSION);
    }
    mp_doc_end(&w, &d);
    m.doc = c->connection ? buf_blob(&offer) : m.doc;
    entry_encode_answer(c, &m, out);
}
