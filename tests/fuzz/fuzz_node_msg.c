/* One message of the catalogue, chosen by the first two bytes. */
#include "fuzz/fuzz.h"
#include "fuzz/support/samples.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) {
        return 0;
    }
    const struct msg_catalog_entry
        *e = &msg_catalog[((size_t)data[0] << 8 | data[1]) % msg_catalog_count];
    fuzz_round_trip(e->desc, MSG_LENIENT, blob_of(data + 2, size - 2));
    return 0;
}

void fuzz_generate_seeds(void)
{
    for (size_t i = 0; i < msg_catalog_count; i++) {
        const struct msg_desc *desc = msg_catalog[i].desc;
        AUTO_BUF(input, SAMPLE_MAX);
        buf_add(&input, (const uint8_t[]){(uint8_t)(i >> 8), (uint8_t)i}, 2);
        sample_encode(desc, &input);
        fuzz_seed(desc->name, buf_blob(&input), desc->name);
    }
}
