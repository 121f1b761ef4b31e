/* The variants of a message share the handshakes of their input. */
#include "fuzz/support/quic/steps.h"
#include "fuzz/support/variants.h"

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    return script_mutate(data, size, max_size, seed, DO_OPEN);
}
