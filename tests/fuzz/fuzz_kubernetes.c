#include "fuzz/fuzz.h"
#include "lib/kubernetes_exchange.h"

/* The first byte chooses the recording. Each piece then follows a byte with its length and, in the lowest bit, its sender. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kubernetes_exchange x;
    if (size == 0 || size > HTTP1_HEAD_MAX) {
        return 0;
    }
    kubernetes_exchange_begin(&x, (enum access_record)(data[0] % (RECORD_MUST + 1)));
    for (size_t at = 1; at < size;) {
        const uint8_t head = data[at++];
        const size_t len = (size_t)(head >> 1) < size - at ? (size_t)(head >> 1) : size - at;
        ((head & 1) != 0 ? kubernetes_client_sends
                         : kubernetes_server_sends)(&x, blob_of(data + at, len));
        at += len;
        CHECK(kubernetes_exchange_is_safe(&x));
    }
    fuzz_observe_bytes("client", buf_blob(&x.talk.to_client));
    fuzz_observe_bytes("recorded", buf_blob(&x.log.lines));
    fuzz_observe_bytes("output", buf_blob(&x.log.output));
    kubernetes_exchange_end(&x);
    return 0;
}
