/* A client lends the TCP socket of a busy duct to its node, which then reads and writes the socket itself.
 *
 *   client                              node
 *   LOAN_ASK                      ──>   stops relaying
 *                                 <──   LOAN_READY or LOAN_REFUSED
 *   LOAN_GIVEN or LOAN_REFUSED    ──>   borrows the socket (loan_borrow), or relays again
 *                                 <──   LOAN_RETURNED, then the 'D' frames that the node has not written
 *
 * Each of these frames is one byte. LOAN_GIVEN carries two descriptors: the socket and the shared memory. The node
 * handles only the frames 'D' and 'A', and returns the socket for any other event. The shared memory is valid at every
 * moment, so the client also takes the socket back when its connection to the node closes.
 *
 * If the duct's filter is TLS, the node also gets the traffic keys. It handles only records with application data, and returns the
 * socket for any other record. */
#ifndef RAP_STREAM_LOAN_H
#define RAP_STREAM_LOAN_H

#include "stream/duct_filter.h"

/* Identifies the frames and the layout of the memory. The node announces it under LOAN_KEY in its answer's document. */
#define LOAN_VERSION 3
#define LOAN_KEY "loan_version"

enum loan_frame {
    LOAN_ASK = '?',
    LOAN_READY = '!',
    LOAN_GIVEN = 'L',
    LOAN_REFUSED = 'N',
    LOAN_RETURNED = 'R'
};

static inline bool loan_frame_is(struct blob frame, enum loan_frame kind)
{
    return frame.len == 1 && frame.data[0] == (uint8_t)kind;
}

enum loan_call {
    LOAN_CALL_NONE,
    LOAN_CALL_READ,
    LOAN_CALL_WRITE,
    LOAN_CALL_READ_RECORDS,
    LOAN_CALL_WRITE_RECORDS
};

#define LOAN_RECORDS_BYTES (4 * TLS_RECORD_MAX)
/* The part of a buffer of TLS records that is still to be decrypted, or to be written. */
struct loan_span {
    uint32_t begin, end;
};

/* Stream positions, as in struct duct. The ring holds position p at (p - base) % ring_bytes. */
struct loan_state {
    uint64_t base, confirmed, sent, read, allowed; /* from the socket */
    uint64_t written, granted;                     /* to the socket */
    uint32_t ring_bytes; /* the part of the ring that is in use; it doubles when it is full */
    uint32_t call;       /* enum loan_call: loan_memory.result is still to be counted */
    struct tls_sequences sequences;
    /* `read` lacks the former, and `written` includes the latter. */
    struct loan_span records_in, records_out;
    uint8_t in_ended, failed;
};

/* Counts the bytes that the state's call has transferred. */
static inline void loan_end_call(struct loan_state *s, uint32_t bytes)
{
    s->read += s->call == LOAN_CALL_READ ? bytes : 0;
    s->written += s->call == LOAN_CALL_WRITE ? bytes : 0;
    s->records_in.end += s->call == LOAN_CALL_READ_RECORDS ? bytes : 0;
    s->records_out.begin += s->call == LOAN_CALL_WRITE_RECORDS ? bytes : 0;
    s->call = LOAN_CALL_NONE;
}

static inline bool loan_ring_is_valid(const struct loan_state *s)
{
    return s->ring_bytes > 0 && s->ring_bytes <= DUCT_WINDOW &&
           s->read - s->confirmed <= s->ring_bytes;
}

struct loan_memory {
    uint32_t
        result; /* the kernel stores the byte count of a call here, before a signal can kill the node */
    uint32_t
        current; /* the valid element of `states`; the node writes the other one, and then switches */
    struct loan_state states[2];
    struct duct_window window; /* as of the last handover */
    uint8_t uses_tls;
    struct tls_traffic_keys keys;
    uint8_t records_in[LOAN_RECORDS_BYTES], records_out[LOAN_RECORDS_BYTES];
    uint8_t ring[DUCT_WINDOW];
};

/* --- the client (loan_lend.c) --- */

/* Whether the duct has a TCP socket, memory to spare, no pending write, and no end or error in progress. */
bool loan_is_possible(const struct duct *d);
/* Copies the duct's state into new shared memory, and stops reading the socket. The caller closes *ret_fd. Until
 * loan_take_back, the duct must get no frame, and its send callback must return -ERR_BUSY. NULL: nothing changed. */
struct loan_memory *loan_lend(struct duct *d, int *ret_fd);
/* Loads the state into the duct unless the duct has ended, and unmaps the memory. `returned` is false if the node did
 * not send LOAN_RETURNED. duct_writable has to follow. */
void loan_take_back(struct duct *d, struct loan_memory *memory, bool returned);
/* The position up to which the node has written the socket. It serves statistics only. */
uint64_t loan_written(const struct loan_memory *memory);

/* --- the node (loan_borrow.c) --- */

/* The protection of TLS records, for which this module has no library. */
struct loan_cipher {
    /* Returns NULL on failure. */
    void *(*open)(const struct tls_traffic_key *key);
    void (*close)(void *cipher); /* NULL-safe */
    /* Makes a record of at most TLS_PLAINTEXT_MAX bytes, and returns its size. */
    size_t (*encrypt)(void *cipher, uint64_t sequence, struct blob plain,
                      uint8_t out[TLS_RECORD_MAX]);
    /* Takes a record with its header. Returns the size of its data, or -1 unless it has valid application data. */
    ssize_t (*decrypt)(void *cipher, uint64_t sequence, struct blob record,
                       uint8_t out[TLS_RECORD_MAX]);
};

struct loan;
struct loan_config {
    uv_loop_t *loop;
    void *data;
    int (*to_peer)(void *data, struct blob frame);                        /* as duct_config.send */
    int (*offer_to_peer)(void *data, struct blob head, struct blob body); /* as duct_config.offer */
    void (*to_client)(void *data, struct blob frame);
    /* The loan cannot continue, and the callback must call loan_return. It runs only from the loop. */
    void (*stopped)(void *data);
    struct duct_account *account;     /* must last until loan_return; may be NULL */
    const struct loan_cipher *cipher; /* NULL: a socket with TLS is not borrowed */
};

/* Takes both descriptors. Returns NULL if they are not a TCP socket and sealed memory with a plausible state. */
struct loan *loan_borrow(const struct loan_config *cfg, int socket_fd, int memory_fd);
/* Handles a frame of the peer. False: the caller must call loan_return, and then relay the frame. */
bool loan_handle_frame(struct loan *l, struct blob frame);
/* Call it when to_peer accepts frames again. */
void loan_writable(struct loan *l);
/* The time since the socket was last read or written. */
uint64_t loan_idle_ms(const struct loan *l);
/* Closes the node's descriptor, sends LOAN_RETURNED and the unwritten data to the client, and frees the loan. */
void loan_return(struct loan *l);

#endif
