/* Replaces the fabric below the authority. It delivers calls and frames to the services, and reaches no other node. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_AUTHORITY_MOCK_FABRIC_H
#define RAP_TESTS_FUZZ_SUPPORT_AUTHORITY_MOCK_FABRIC_H

#include "fabric/fabric.h"

/* Receives an answer, a frame, or the error that ends a stream. */
typedef void mock_reply_fn(const struct fabric_peer *to, const char *service, int rc,
                           struct blob body);

struct mock_stream {
    const struct fabric_peer *peer;
    mock_reply_fn *reply;
    bool is_full; /* the peer does not read */
    const struct fabric_service *service;
    const struct fabric_stream_vtab *vtab; /* NULL: the stream is closed */
    void *data;
};

void mock_call(const struct fabric_peer *from, const char *service, struct blob body,
               mock_reply_fn *reply);
void mock_stream_open(struct mock_stream *s, const struct fabric_peer *from, const char *service,
                      mock_reply_fn *reply);
/* These two ignore a closed stream. */
void mock_stream_send(struct mock_stream *s, struct blob frame);
void mock_stream_close(struct mock_stream *s);

/* Forgets the services, which must have answered all calls. */
void mock_fabric_close(void);

#endif
