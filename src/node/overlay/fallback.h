/* The HTTPS fallback of a node: its settings, and the part that runs it (fallback.c). */
#ifndef RAP_NODE_OVERLAY_FALLBACK_H
#define RAP_NODE_OVERLAY_FALLBACK_H

#include "agent/config.h"
#include "agent/member.h"
#include "client/https/carrier.h"
#include "wire/token.h"

#include <uv.h>

struct fallback_settings {
    enum fallback_mode mode;
    char listed[FALLBACK_LIST_BYTES];
    struct https_proxy_saved proxy;
};

/* Reads what `rap join` has saved. `option` is the value of https-fallback, which takes precedence; NULL: not given. */
void fallback_settings_load(struct member *m, const char *option, struct fallback_settings *ret);
/* Saves the option and the proxy of this process. A proxy with a password is saved only if `used_proxy` is set. */
int fallback_settings_save(struct member *m, const char *option, bool used_proxy,
                           struct errmsg *em);

/* These return false if there is no address to try. The first applies `off` or listed addresses to a finished plan. */
bool fallback_plan_override(const struct fallback_settings *s, struct carrier_plan *plan);
bool fallback_plan_of_token(const struct fallback_settings *s, const struct join_token *token,
                            struct carrier_plan *ret);
bool fallback_plan_of_config(const struct fallback_settings *s, const struct config *cfg,
                             const struct pki_trust *trust, struct carrier_plan *ret);

/* A file that makes the next start try HTTPS at once, beside UDP. */
void fallback_mark_needed(const char *data_dir);
bool fallback_take_mark(const char *data_dir);

struct node;
/* Waits for the carrier's thread, after the fabric was closed. */
void fallback_free(struct node *n);

#endif
