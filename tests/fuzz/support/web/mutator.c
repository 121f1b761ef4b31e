/* A parser of text usually fails at the end of a field. libFuzzer's own mutations rarely change that end and leave the
 * rest of a request valid, so half of all mutations do exactly that. */
#include "base/rng.h"

#define CUT_MAX 16
#define GROWTH_BITS 12

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed);
/* A program that only replays inputs has no libFuzzer. */
__attribute__((weak)) size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size);

static bool is_delimiter(uint8_t c)
{
    return c <= ' ' || c >= 0x80 || c == '"' || c == '&' || c == ',' || c == ';';
}

/* Returns the offset after a random field, or 0. The name of a header does not count. */
static size_t pick_field_end(const uint8_t *data, size_t size, struct prng *random)
{
    size_t picked = 0, count = 0;
    for (size_t at = 1; at < size; at++) {
        if (is_delimiter(data[at]) && !is_delimiter(data[at - 1]) && data[at - 1] != ':' &&
            prng_below(random, ++count) == 0) {
            picked = at;
        }
    }
    return picked;
}

static size_t shorten_field(uint8_t *data, size_t size, size_t end, size_t cut_max)
{
    size_t cut = 1;
    while (cut < cut_max && cut < end && !is_delimiter(data[end - cut - 1])) {
        cut++;
    }
    memmove(data + end - cut, data + end, size - end);
    return size - cut;
}

static size_t extend_field(uint8_t *data, size_t size, size_t end, uint8_t with, size_t count)
{
    memmove(data + end + count, data + end, size - end);
    memset(data + end, with, count);
    return size + count;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    static const uint8_t punctuation[] = "%&,-./:;=?[\\\"";
    struct prng random;
    prng_seed(&random, seed);
    const size_t end = prng_below(&random, 2) == 0 ? pick_field_end(data, size, &random) : 0;
    const size_t growth = 1 + prng_below(&random, 2u << prng_below(&random, GROWTH_BITS));
    if (end == 0 || size + growth > max_size) {
        return LLVMFuzzerMutate(data, size, max_size);
    }
    switch (prng_below(&random, 3)) {
        case 0:
            return shorten_field(data, size, end, 1 + prng_below(&random, CUT_MAX));
        case 1:
            return extend_field(data, size, end, data[end - 1], growth);
        default:
            return extend_field(data, size, end,
                                punctuation[prng_below(&random, sizeof punctuation)], 1);
    }
}
