/* A connection of somebody here that goes on at another node, whole or not at all:
 *
 *   here ── uv stream ── piped ══ fabric: a service ══ piped ── uv stream ── there
 *
 * It ends with its session: who opened it has somebody else to turn to. */
#ifndef RAP_FABRIC_PIPED_H
#define RAP_FABRIC_PIPED_H

#include "stream/duct.h"
#include "fabric/fabric.h"

#define PIPED_HELLO_MAX 4096
#define PIPED_FRAME_MAX (DUCT_FRAME_MAX + 2048) /* of the service */

struct piped;
struct piped_config {
    uv_loop_t *loop;
    void *data;
    /* The other node is there. Once, and piped_attach or piped_close follows, now or later. */
    void (*opened)(void *data, struct piped *p);
    /* Once, but not after piped_close before piped_attach; p is gone. rc 0: both ends said all they had to say. */
    void (*ended)(void *data, int rc);
};

/* hello: what the other end hears first. 0, or why nobody is asked; then `ended` is not called. */
int piped_open(struct fabric *f, const struct uuid *to, const char *service, struct blob hello,
               const struct piped_config *cfg, struct piped **ret);
/* Takes a stream that came for such a service: hello says what was said first, and is over when it returns; then `opened`. */
void piped_accept(struct fabric_stream *s, const struct piped_config *cfg,
                  int (*hello)(void *data, struct blob hello));
/* Open, with nobody reading. Taken: closed and freed here. */
void piped_attach(struct piped *p, uv_stream_t *own);
/* Ends it, whatever it is at. */
void piped_close(struct piped *p);

#endif
