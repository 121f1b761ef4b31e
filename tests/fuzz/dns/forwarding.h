/* The real DNS forwarder between mock clients and mock servers. */
#ifndef RAP_TESTS_FUZZ_DNS_FORWARDING_H
#define RAP_TESTS_FUZZ_DNS_FORWARDING_H

#include "base/base.h"

void forwarding_run(struct blob script);

#endif
