/* Translates between a duct and its local socket, as TLS does. The duct keeps, counts and resumes the translated bytes, so the filter
 * does not notice when the way to the peer changes. */
#ifndef RAP_STREAM_DUCT_FILTER_H
#define RAP_STREAM_DUCT_FILTER_H

#include "stream/duct.h"

#define TLS_RECORD_HEADER_BYTES 5
#define TLS_PLAINTEXT_MAX 16384u
#define TLS_RECORD_MAX (TLS_RECORD_HEADER_BYTES + TLS_PLAINTEXT_MAX + 256)

/* Of one direction of TLS 1.3 with AES-128-GCM. */
struct tls_traffic_key {
    uint8_t key[16], iv[12];
};
struct tls_traffic_keys {
    struct tls_traffic_key read, write;
};
/* The numbers of the next records. */
struct tls_sequences {
    uint64_t read, write;
};

/* Each callback appends to the two buffers, which the duct empties. An error ends the stream, after to_local has been written. */
struct duct_filter {
    int (*from_local)(struct duct_filter *f, struct blob bytes, struct errmsg *em);
    int (*from_peer)(struct duct_filter *f, struct blob bytes, struct errmsg *em);
    /* The peer sends no more. */
    void (*finish)(struct duct_filter *f);
    /* For a loan (loan.h), while is_lendable. */
    void (*export_keys)(struct duct_filter *f, struct tls_traffic_keys *ret_keys,
                        struct tls_sequences *ret_sequences);
    void (*resume)(struct duct_filter *f, struct tls_sequences sequences);
    struct buf to_peer, to_local;
    bool is_lendable;    /* it uses tls_traffic_keys, and holds no part of a record */
    bool local_ended;    /* the filter has read the end of the local side's data */
    bool is_transparent; /* all further bytes pass unchanged, so the duct drops the filter */
    /* Private: `finish` has written something that the local side need not read. */
    bool has_trailer;
};

/* --- for duct.c and loan_lend.c --- */
/* Takes and returns the result of a read, which is a count of bytes or a libuv error. */
ssize_t duct_filter_read(struct duct *d, ssize_t result, const char *bytes);
void duct_filter_write(struct duct *d, struct blob bytes);
/* Writes the trailer once the peer has ended. This function and the next also work without a filter. */
void duct_filter_finish(struct duct *d);
/* Whether a reset counts as a proper end. A client that closes its socket with the trailer unread causes one. */
bool duct_filter_may_reset(const struct duct *d);

/* --- in duct.c --- */
/* Writes bytes that stand for `counted` bytes of the peer. */
void duct_write_local(struct duct *d, struct blob b, size_t counted);

#endif
