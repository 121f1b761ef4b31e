/* Why a personal account, its sudo rule or one of its groups cannot work on the serving node. */
#include "authority/nouns/access/explain/explain_impl.h"

#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/grants/summary.h"
#include "wire/own_sshd.h"

/* Tenants receive no `command`, so the sentence has it. $1 is the resource, $2 the user, $3 the account and $4 its group. */
#define BY_ROOT(options) " Root on that host can run `sudo rap ssh-server on " options "`."
#define RENUMBER " A cluster administrator can run `rap user renumber $2`."
#define SEE_HELPER_LOG " Root on that host can find the cause with `sudo journalctl -u rap-accounts`."
/* clang-format off */
static const struct { const char *reason, *text; } account_obstacles[] = {
    {"personal_unavailable", "Names such as +me apply only to this cluster's users, on an SSH resource whose target is localhost and that is not self-service."},
    {"personal_not_granted", "$3 applies only to the personal account. An administrator can run `rap grant create --user $2 --resource $1 --login +me`."},
    {"personal_not_allowed", "$3 applies only to the personal account, which $2 cannot open now. `rap access explain $2 +me@$1` shows why."},
    {"account_reserved", "$1 opens $3 only as its user's personal account. An administrator can grant +me instead."},
    {"accounts_off", "$1 does not allow personal accounts." BY_ROOT("--accounts on")},
    {"not_own_sshd", "Names such as +me do not work on $1, because its target is not its host's own sshd. If that sshd has moved, root on the host can run `sudo rap ssh-server on`."},
    {"helper_down", "rap-accounts is not running on $1. Root on that host can run `sudo systemctl start rap-accounts`."},
    {"uid_unassigned", "The cluster has no free UID. A cluster administrator can run `rap cluster update --unix-uids A-B`."},
    {"uid_outside_limits", "$1 does not allow the UID of the personal account." BY_ROOT("--uids A-B")},
    {"name_taken", "Another account or group on $1 has the name of the personal account." RENUMBER},
    {"uid_taken", "Another account or group on $1 has the UID of the personal account." RENUMBER},
    {"home_taken", "The home directory of the personal account on $1 has another owner." RENUMBER},
    {"account_failed", "$1 could not create or unlock the personal account." SEE_HELPER_LOG},
    {"sudo_off", "$1 does not allow sudo." BY_ROOT("--sudo on")},
    {"sudo_failed", "$1 could not write the sudo rule." SEE_HELPER_LOG},
    {"group_not_allowed", "$1 does not allow the group $4. Root on that host can add it to the list in `sudo rap ssh-server on --groups LIST`."},
    {"group_missing", "$1 has no group $4. Root on that host can run `sudo groupadd $4`."},
};
#define HOST_LIMIT(name) "iif(json_valid(n.facts), n.facts ->> 'personal_" name "', NULL) AS " name
#define HOST_OF_ACCOUNT \
    "SELECT " HOST_LIMIT("accounts") ", " HOST_LIMIT("sudo") ", " HOST_LIMIT("groups") ", " HOST_LIMIT("uids") ", " HOST_LIMIT("sshd") "," \
    " (SELECT target_ref FROM organization_resources WHERE id = ?3) AS target, h.is_open, h.refusal, h.unix_groups" \
    " FROM nodes n LEFT JOIN host_accounts h ON h.node_id = n.id AND h.uid = ?2 WHERE n.id = ?1"
/* clang-format on */

static void put_account_obstacle(struct obstacle_list *l, const char *reason, const char *name)
{
    const char *const words[] = {l->e->resource, l->e->subject, name, name + strlen("+")};
    AUTO_BUF(detail, EXPLAIN_COMMAND_MAX);
    for (size_t i = 0; i < ARRAY_SIZE(account_obstacles); i++) {
        if (strcmp(account_obstacles[i].reason, reason) != 0) {
            continue;
        }
        for (const char *p = account_obstacles[i].text; *p != '\0'; p++) {
            const struct blob part = *p == '$' ? blob_str(words[*++p - '1']) : blob_of(p, 1);
            buf_add(&detail, part.data, part.len);
        }
        explain_add_obstacle(l, reason, buf_cstr(&detail));
    }
}

static bool column_is(struct db_stmt *st, const char *column, const char *value)
{
    return strcmp(db_col_text(st, column), value) == 0;
}

/* Why the host cannot open the personal account, or "". Before the first lease, the next free UID counts. */
static const char *find_account_problem(const struct explanation *e, struct db_stmt *host)
{
    struct uid_range uids = {.first = e->unix_uid};
    if (!column_is(host, "accounts", "on")) {
        return column_is(host, "accounts", "helper_down") ? "helper_down" : "accounts_off";
    }
    const struct blob listeners = blob_str(db_col_text(host, "sshd"));
    if (listeners.len > 0 &&
        !own_sshd_is_target(listeners, blob_str(db_col_text(host, "target")))) {
        return "not_own_sshd";
    }
    if (e->unix_uid == 0 && unix_uids_find_free(e->db, &uids) == 0) {
        return "uid_unassigned";
    }
    if (!uid_range_has(blob_str(db_col_text(host, "uids")), uids.first)) {
        return "uid_outside_limits";
    }
    return db_col_int(host, "is_open") == 0 ? db_col_text(host, "refusal") : "";
}

static bool is_allowed_now(const struct access_decision *d, const char *name)
{
    struct access_accounts all;
    access_sum_accounts(d, &all);
    return accounts_include(all.allowed, name);
}

static bool has_grant_for_me(const struct access_decision *d)
{
    for (size_t i = 0; i < d->count; i++) {
        if (accounts_include(d->parts[i].accounts, PERSONAL_ME)) {
            return true;
        }
    }
    return false;
}

/* Why this name of a grant does not work on the host, or "". */
static const char *find_name_problem(const struct explanation *e, struct db_stmt *host,
                                     const char *name)
{
    const enum personal_term term = personal_term_of(blob_str(name));
    if (term == PERSONAL_TERM_NONE) {
        const bool has_opted_in = !db_col_is_null(host, "accounts");
        return has_opted_in && personal_name_is_valid(blob_str(name)) ? "account_reserved" : "";
    }
    const char *problem = find_account_problem(e, host);
    if (term == PERSONAL_TERM_ME) {
        return problem;
    }
    const struct access_decision *d = &e->result.decision;
    if (!has_grant_for_me(d)) {
        return "personal_not_granted";
    }
    if (is_allowed_now(d, name) && !is_allowed_now(d, PERSONAL_ME)) {
        return "personal_not_allowed";
    }
    if (problem[0] != '\0') {
        return e->account[0] != '\0' ? problem : ""; /* +me has the obstacle */
    }
    if (term == PERSONAL_TERM_SUDO) {
        const char *failure = column_is(host, "refusal", "sudo_failed") ? "sudo_failed" : "";
        return column_is(host, "sudo", "on") ? failure : "sudo_off";
    }
    if (!accounts_include(db_col_text(host, "groups"), name + strlen("+"))) {
        return "group_not_allowed";
    }
    const bool is_member = accounts_include(db_col_text(host, "unix_groups"), name + strlen("+"));
    return !is_member && column_is(host, "refusal", "group_missing") ? "group_missing" : "";
}

/* Checks the account of the question, or else all names of the grants. A login also works without its sudo rule and its groups. */
static void check_account_names(struct obstacle_list *l, struct db_stmt *host)
{
    const struct explanation *e = l->e;
    struct access_accounts all;
    size_t logins = 0, refused = 0;
    access_sum_accounts(&e->result.decision, &all);
    accounts_add(all.allowed, ACCOUNTS_LISTED_MAX_BYTES, all.requestable);
    for (struct blob rest = blob_str(e->account[0] != '\0' ? e->account : all.allowed), item;
         account_list_next(&rest, &item);) {
        char name[SSH_LOGIN_MAX_BYTES + 1];
        text_copy(name, sizeof name, item);
        const char *problem = find_name_problem(e, host, name);
        const bool is_me = strcmp(name, PERSONAL_ME) == 0;
        put_account_obstacle(l, problem, name);
        if (is_me) {
            l->checks.personal_account_works = problem[0] == '\0';
        }
        if (e->account[0] != '\0' || is_me || name[0] != '+') {
            logins++;
            refused += problem[0] != '\0';
        }
    }
    if (refused > 0 && l->worst != PROBE_FAILED) {
        l->worst = refused < logins ? PROBE_WARNING : PROBE_FAILED;
    }
}

int explain_check_accounts(struct obstacle_list *l)
{
    const struct explanation *e = l->e;
    const struct access_case *c = &e->result.facts;
    if (c->resource.kind != RESOURCE_SSH) {
        return 0;
    }
    if (!c->subject.is_local_user || !resource_has_personal_accounts(&c->resource)) {
        put_account_obstacle(l, explain_concerns_personal_account(e) ? "personal_unavailable" : "",
                             "+");
        return 0;
    }
    struct db_stmt *host = fsm_select(e->db, HOST_OF_ACCOUNT, l->checks.node_id);
    db_bind_int(host, e->unix_uid);
    db_bind_text(host, c->resource.id);
    const int rc = db_step(host);
    if (rc == 1) {
        check_account_names(l, host);
    }
    db_done(host);
    return rc;
}
