/* The check of `rap doctor` for the HTTPS fallback. */
#ifndef RAP_ADMIN_CLI_DOCTOR_FALLBACK_H
#define RAP_ADMIN_CLI_DOCTOR_FALLBACK_H

#include "admin/cli/cli.h"

#define FALLBACK_TEXT_MAX 480

/* The process whose proxy variables count. */
enum fallback_user { FALLBACK_OF_JOIN, FALLBACK_OF_HOST, FALLBACK_OF_CLIENT };

/* What to do about a failure. code: of carrier_failure_code. */
const char *doctor_fallback_advice(const char *code, enum fallback_user user);

/* Returns whether the status document shows an active fallback, and then describes its address and proxy. */
bool doctor_fallback_describe(struct blob status, char ret[FALLBACK_TEXT_MAX]);

/* Rewrites a failed path check after the fallback has met a foreign certificate or a redirect. A TCP response then says nothing about
 * the authority or its firewall. */
void doctor_fallback_blame_portal(struct cli_check *path);
/* Calls c->ops->doctor, and rewrites its path checks if the running node reports that case. */
void doctor_fallback_probe(struct cli *c, const struct cli_doctor *options);

/* Asks the running node. Reports nothing while UDP works. `earlier` holds the documents of the checks so far. */
void doctor_fallback_check(struct cli *c, struct blob earlier,
                           void (*found)(void *data, const struct cli_check *check), void *data);

/* Whether a node's status reports heavy loss on the transport that is in use. */
bool doctor_has_heavy_loss(struct blob status);
/* Describes heavy loss, throttled UDP or a forced fallback. Returns false if the status reports none of them. */
bool doctor_transport_check(struct blob status, struct cli_check *ret);
/* Prints that description as a note, if the user may read the local node's status. */
void doctor_note_transport(struct cli *c);
/* Whether a check blames something else for packets that UDP has lost. `earlier_status` is from before the check. */
bool doctor_loss_explains(struct cli *c, struct blob earlier_status, const struct cli_check *check);

#endif
