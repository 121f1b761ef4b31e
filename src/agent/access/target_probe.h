/* Tries the steps of a user's connection to a resource, for `rap access explain`, health checks and faults (decision 0317).
 *
 *   SSH:       connect ──> version line ──> keyless SSH ──> each Unix account
 *   database:  for each role: secret ──> connect ──> login
 *   HTTP:      secret ──> request without it ──> if the application asks for one, request with it
 *
 * A probe only reports. Nothing that it finds refuses a user's connection. */
#ifndef RAP_AGENT_ACCESS_TARGET_PROBE_H
#define RAP_AGENT_ACCESS_TARGET_PROBE_H

#include "agent/config.h"
#include "wire/messages/probe_msg.h"

struct access;
struct target_probe;

struct probe_report {
    struct probe_finding findings[PROBE_FINDINGS_MAX];
    size_t count;
    const char *secret_path; /* NULL: the credential is not a file */
};
typedef void (*target_probe_cb)(void *data, const struct probe_report *report);

/* The numbers are stored in node.db. */
enum probe_depth {
    PROBE_TO_SECRET = 0, /* reads a secret file, but runs no secrets program */
    PROBE_TO_TARGET = 1, /* also connects, but does not log in */
    PROBE_TO_LOGIN = 2,
};
/* A user's login that the target has just rejected. */
struct login_rejection {
    uint8_t secret_hash[PKI_HASH_BYTES]; /* SHA-256 of the secret, or of the role's line in it */
    char detail[HEALTH_DETAIL_MAX + 1];
};
struct probe_options {
    enum probe_depth depth;
    bool periodic;       /* no user waits for the result, so it rarely logs in (login_history.h) */
    bool stops_at_fault; /* it does not connect if the secret or the last login has failed */
    /* May be NULL. It stands in for the probe's login if the probe gets the same secret. */
    const struct login_rejection *rejection;
};

/* Copies the arguments. Calls cb once, within ask->timeout_ms and never inside this call. The caller limits the number of probes. */
struct target_probe *target_probe_start(struct access *a, const struct probe_ask *ask,
                                        const struct probe_options *options, target_probe_cb cb,
                                        void *data);
/* Prevents the call of cb. Not after that call. */
void target_probe_cancel(struct target_probe *p);

/* Replaces all but printable ASCII in a text that may quote the service or a secrets program. */
void probe_detail_clean(char *text);

/* Finds the resource's row in a signed configuration, which may be NULL. */
bool target_probe_find_row(const struct config *c, const struct uuid *resource_id,
                           struct config_probe *ret);

#endif
