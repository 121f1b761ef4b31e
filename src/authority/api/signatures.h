/* Signatures of people's devices that came lately, so that each counts once at the authority that it was sent to. Each device has a
 * share of its own: what it sends takes nothing from others. Pure: time comes from the caller. */
#ifndef RAP_AUTHORITY_SIGNATURES_H
#define RAP_AUTHORITY_SIGNATURES_H

#include "base/base.h"

#define SIGNATURES_OF_DEVICE 256
#define SIGNATURES_AHEAD_MS 60000 /* signed for later than that, at most half of them: */
#define SIGNATURES_AHEAD_MAX (SIGNATURES_OF_DEVICE / 2)

enum signature_is {
    SIGNATURE_NEW,
    SIGNATURE_SEEN, /* it came before, or may have: this device sent many that were signed later */
    SIGNATURE_AHEAD, /* the device's clock is ahead, and it asks often: nothing of it is remembered */
};

struct signatures;
struct signatures *signatures_new(void);
void signatures_free(struct signatures *s); /* NULL-safe */
/* Only of devices that people have: there is a share for each that asked in the last 20 minutes. device: 32 bytes or more;
 * time_ms is not farther than ASK_AGE_MAX_MS from now. */
enum signature_is signatures_take(struct signatures *s, struct blob device, struct blob signature,
                                  int64_t time_ms, int64_t now_ms);
size_t signatures_devices(const struct signatures *s);

#endif
