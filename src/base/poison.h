/* AddressSanitizer does not notice a read past the end of a message while it stays inside a larger buffer. The build
 * for fuzzing therefore marks the unused part of such buffers. In other builds, these macros do nothing. */
#ifndef RAP_BASE_POISON_H
#define RAP_BASE_POISON_H

#ifdef RAP_POISON_BUFFERS
#include <sanitizer/asan_interface.h>
#define POISON(start, len) ASAN_POISON_MEMORY_REGION(start, len)
#define UNPOISON(start, len) ASAN_UNPOISON_MEMORY_REGION(start, len)
#else
#define POISON(start, len) ((void)0)
#define UNPOISON(start, len) ((void)0)
#endif

#endif
