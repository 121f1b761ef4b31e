#include "fabric/https/https_hello.h"
#include "fuzz/fuzz.h"

/* However a hello arrives, it asks for the same name, once it is whole. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char all[256], name[256];
    int rc = https_hello_name(blob_of(data, size), all);
    CHECK((rc == 0 || rc == 1) && strlen(all) < sizeof all);
    for (size_t cut = 0; cut < size && cut < 4096; cut++) {
        uint8_t *own = xmalloc(cut + 1); /* of its size: what is read behind it is noticed */
        memcpy(own, data, cut);
        own = xrealloc(own, cut == 0 ? 1 : cut);
        int now = https_hello_name(blob_of(own, cut), name);
        free(own);
        CHECK(now == 0 || (rc == 1 && strcmp(name, all) == 0));
    }
    return 0;
}
