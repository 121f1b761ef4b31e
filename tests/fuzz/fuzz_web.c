#include "fuzz/fuzz.h"

#include "client/proxy/web.h"
#include "wire/http/health_check.h"

/* What a site is sent is a request that reads the same, by a proxy between it and us too. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct web_request rq, again;
    struct health_request check;
    struct buf out;
    const bool is_complete = health_request_read(blob_of(data, size), &check);
    if (web_read_head(blob_of(data, size), &rq) != 1) {
        return 0;
    }
    CHECK(rq.head.len <= size);
    /* The `health` listener sees the end of every valid head, and finds no check that the full parser would not. */
    CHECK(is_complete &&
          (check.path == NULL || check.path == health_check_path(rq.head.method, rq.head.target)));
    /* Only a load balancer's health check may name no host. */
    CHECK(rq.host[0] != '\0' ? rq.port != 0
                             : rq.own && health_check_path(blob_str("GET"), rq.path) != NULL);
    if (!rq.connect && !rq.own) {
        buf_init(&out, 2 * HTTP1_HEAD_MAX + size);
        web_put_head(&rq, &out);
        CHECK(web_read_head(buf_blob(&out), &again) == 1);
        CHECK(again.own && again.head.len == out.len && again.port == rq.port &&
              strcmp(again.host, rq.host) == 0 && blob_equal(again.head.method, rq.head.method));
        buf_fini(&out);
    }
    return 0;
}
