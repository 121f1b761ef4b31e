/* Sends a message through RAP's proxies, and checks that llhttp frames the forwarded bytes as RAP framed the original. */
#ifndef RAP_TESTS_HTTP_DIFFERENTIAL_H
#define RAP_TESTS_HTTP_DIFFERENTIAL_H

#include "base/base.h"

enum http_comparison {
    HTTP_NOT_FORWARDED, /* the message is refused or incomplete, and llhttp sees no complete message either */
    HTTP_SAME,
    HTTP_DIFFERENT, /* the details are on standard error */
};

/* False if the build did not find llhttp. The other functions must not be called then. */
bool http_differential_is_available(void);
/* Uses credential injection and the reverse proxy. */
enum http_comparison http_compare_request(struct blob request);
/* Uses the reverse proxy. The request has the method HEAD or GET, and the version 1.0 or 1.1. */
enum http_comparison http_compare_response(struct blob response, bool to_head, bool to_http10);

#endif
