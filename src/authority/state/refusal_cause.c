#include "authority/state/refusal_cause.h"

#include "base/err.h"

#include <ctype.h>

/* console/src/why/causes.ts has the remedy for each reason. */
static const struct refusal_cause causes[] = {
    /* An authority refused the lease. */
    {"grant_required", REFUSED_BY_GRANTS, "No grant allowed the connection."},
    {"grant_outside_schedule", REFUSED_BY_GRANTS, "The grant was outside its schedule."},
    {"user_disabled", REFUSED_BY_GRANTS, "The user was disabled."},
    {"recording_impossible", REFUSED_FOR_CLIENT,
     "The grant required a session recording, which was impossible for this connection."},
    {"recording_requires_console", REFUSED_FOR_CLIENT,
     "The session had to be recorded, which works only in the web console."},
    {"clipboard_requires_console", REFUSED_FOR_CLIENT,
     "The grant restricted the clipboard, which works only in the web console."},
    {"confirmation_required", REFUSED_BY_GRANTS, "The grant required a confirmation."},
    {"cannot_confirm", REFUSED_FOR_CLIENT,
     "The grant required a confirmation, which this login could not give."},
    {"device_unapproved", REFUSED_BY_GRANTS, "The grant required an approved device."},
    {"login_expired", REFUSED_FOR_CLIENT, "The login on the user's device had expired."},
    {"device_revoked", REFUSED_FOR_CLIENT, "The user's device had been revoked."},
    {"device_limited_to_organization", REFUSED_FOR_CLIENT,
     "The user's device was limited to another organization."},
    /* The serving node refused the connection. */
    {"ssh_login_denied", REFUSED_BY_GRANTS, "No grant allowed this account for keyless SSH."},
    {"sshd_refused", REFUSED_FOR_CLIENT,
     "RAP allowed the account, but the host's sshd refused the login."},
    {"keyless_off", REFUSED_FOR_CLIENT,
     "Keyless SSH was off on the host, and sshd accepted no key or password."},
    {"account_missing", REFUSED_FOR_CLIENT, "The account did not exist on the host."},
    {"shell_missing", REFUSED_FOR_CLIENT,
     "The account's login shell was not installed on the host."},
    {"accounts_off", REFUSED_FOR_CLIENT, "Personal accounts were off on the host."},
    {"helper_down", REFUSED_FOR_CLIENT, "rap-accounts did not run or answer on the host."},
    {"uid_unassigned", REFUSED_FOR_CLIENT, "The user had no UID for a personal account."},
    {"uid_outside_limits", REFUSED_FOR_CLIENT, "The host did not allow the user's UID."},
    {"account_collision", REFUSED_FOR_CLIENT, "The account's name, UID or home was in use."},
    {"account_failed", REFUSED_FOR_CLIENT, "The host could not create or unlock the account."},
    {"recorded", REFUSED_FOR_CLIENT,
     "The session had to be recorded, but the serving node could not record it."},
    {"target_refused", REFUSED_AT_TARGET,
     "The serving node refused the target, because it was the node's own address or otherwise not "
     "allowed."},
    {"target_unreachable", REFUSED_AT_TARGET, "The serving node could not connect to the target."},
    {"secret_unusable", REFUSED_AT_TARGET,
     "The serving node could not read or use the resource's secret."},
    {"tls_failed", REFUSED_AT_TARGET,
     "The serving node could not make a verified TLS connection to the target."},
    {"credential_rejected", REFUSED_AT_TARGET, "The target rejected the resource's credential."},
    {"login_failed", REFUSED_AT_TARGET,
     "The target did not respond to the login as its protocol requires."},
    {"database_refused", REFUSED_FOR_CLIENT,
     "The database server refused the connection, for example for an unknown database."},
    {"role_denied", REFUSED_FOR_CLIENT, "No grant allowed the database role."},
    {"busy", REFUSED_AT_TARGET, "The serving node was handling too many requests."},
};

const struct refusal_cause *refusal_cause_find(const char *reason)
{
    for (size_t i = 0; i < ARRAY_SIZE(causes); i++) {
        if (strcmp(causes[i].reason, reason) == 0) {
            return &causes[i];
        }
    }
    return NULL;
}

void refusal_cause_describe(const char *code, char ret[REFUSAL_TEXT_MAX])
{
    const struct refusal_cause *cause = refusal_cause_find(code);
    const int rc = err_from_slug(code);
    if (cause != NULL || code[0] == '\0') {
        (void)snprintf(ret, REFUSAL_TEXT_MAX, "%s", cause != NULL ? cause->text : "");
    } else if (strcmp(err_slug(rc), code) == 0) {
        (void)snprintf(ret, REFUSAL_TEXT_MAX, "%s.", err_text(rc));
        ret[0] = (char)toupper((unsigned char)ret[0]);
    } else {
        (void)snprintf(ret, REFUSAL_TEXT_MAX, "This release does not know the reported cause.");
    }
}
