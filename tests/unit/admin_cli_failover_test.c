/* Which failures let an API request go to another address. */
#include "lib/cli_fixture.h"

#include "admin/cli/client.h"
#include "admin/cli/failover.h"

struct reply {
    enum remote_delivery delivery;
    int rc;
    const char *outcome;
};

static struct reply replies[2];
static size_t sent;

static int fake_send(struct cli *c, const struct api_request *request, struct buf *doc)
{
    struct mp_writer w;
    struct mp_doc d;
    (void)request;
    assert_string_equal(c->remote->via, sent == 0 ? "a1:443" : "a2:443");
    const struct reply *reply = &replies[sent++];
    buf_clear(doc);
    if (reply->outcome != NULL) {
        mp_writer_init(&w, doc);
        mp_doc_begin(&w, &d);
        mp_doc_str(&w, &d, "outcome", reply->outcome);
        mp_doc_end(&w, &d);
    }
    c->remote->delivery = reply->delivery;
    return reply->rc;
}

static void test_only_safe_requests_go_to_the_next_address(void **state)
{
    const struct reply ok = {DELIVERY_ANSWERED, 0, NULL};
    const struct reply down = {DELIVERY_NOT_SENT, -ERR_UNREACHABLE, NULL};
    const struct reply lost = {DELIVERY_UNKNOWN, -ERR_UNREACHABLE, NULL};
    const struct reply undecided = {DELIVERY_ANSWERED, -ERR_NO_QUORUM, "unknown"};
    const struct reply minority = {DELIVERY_ANSWERED, -ERR_NO_QUORUM, NULL};
    const struct {
        const char *method, *key;
        struct reply first, second;
        size_t sent;
        int rc;
    } cases[] = {
        {"POST", NULL, down, ok, 2, 0},
        {"POST", NULL, minority, ok, 2, 0},
        {"POST", NULL, {DELIVERY_ANSWERED, -ERR_NOT_AUTHORITY, NULL}, ok, 2, 0},
        {"POST", NULL, lost, ok, 1, -ERR_UNREACHABLE},
        {"POST", NULL, undecided, ok, 1, -ERR_NO_QUORUM},
        {"POST", "key", lost, ok, 2, 0},
        {"POST", "key", undecided, ok, 2, 0},
        {"POST", "key", {DELIVERY_UNKNOWN, -ERR_CLOSED, NULL}, minority, 2, -ERR_CLOSED},
        {"GET", NULL, lost, ok, 2, 0},
        {"GET", NULL, {DELIVERY_ANSWERED, -ERR_DENIED, NULL}, ok, 1, -ERR_DENIED},
        {"GET", NULL, down, {DELIVERY_UNVERIFIED, -ERR_BAD_CERT, NULL}, 2, -ERR_UNREACHABLE},
        {"GET", NULL, down, minority, 2, -ERR_NO_QUORUM},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct remote remote = {.at = {.address = "a1:443,a2:443"}};
        struct cli c = {.remote = &remote};
        const struct api_request request = {
            .method = cases[i].method, .path = "/v1/x", .key = cases[i].key, .timeout_ms = 60000};
        struct buf doc;
        buf_init(&doc, CLIENT_DOC_MAX);
        replies[0] = cases[i].first;
        replies[1] = cases[i].second;
        sent = 0;
        const int rc = failover_request(&c, &request, fake_send, &doc);
        buf_fini(&doc);
        if (rc != cases[i].rc || sent != cases[i].sent) {
            fail_msg("case %zu: rc %d after %zu requests", i, rc, sent);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_safe_requests_go_to_the_next_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
