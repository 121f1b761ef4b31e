/* For mocks that replace a function at link time. The target's link.cmake lists each such function. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_WRAP_H
#define RAP_TESTS_FUZZ_SUPPORT_WRAP_H

/* Declares the two names that the linker's --wrap gives a function. */
#define WRAPPED(function) __typeof__(function) __wrap_##function, __real_##function

#endif
