/* What the files of this folder need from each other. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_QUIC_PARTS_H
#define RAP_TESTS_FUZZ_SUPPORT_QUIC_PARTS_H

#include "fabric/fabric_impl.h"
#include "fuzz/support/clock/clock.h"
#include "fuzz/support/quic/steps.h"
#include "fuzz/support/wrap.h"

/* exact_copies.c */
void exact_copies_enable(struct host *h);

/* inline_thread.c: does the work that waits for the handshake thread of this fabric. */
void inline_thread_run(struct fabric *f);

/* packets.c */
void packets_reset(void);
step_fn step_udp, step_tamper, step_quic_frames, step_datagram, step_close_session;

/* streams.c */
void streams_serve(struct host *h);
step_fn step_open, step_open_raw, step_send, step_control, step_call, step_answer;

#endif
