/* The alerts about SCIM: refused requests, mass deactivation, a spared last owner, and users whom SCIM cannot match. */
#include "authority/maintenance/alerts.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/operations/alert.h"

#define SCIM_MASS_USERS 50      /* or else: */
#define SCIM_MASS_USERS_MIN 5   /* at least this many, who are */
#define SCIM_MASS_PERCENT 10    /* this share of the provider's users */
#define SCIM_DAY_MS (24LL * 3600 * 1000)
/* The search for unmatched users reads every account, so it runs only at the start of each period. */
#define SCIM_SEARCH_PERIOD_MS (5LL * 60 * 1000)
#define SCIM_SEARCH_MS 5000

#define SET_TEXT(field, ...) (void)snprintf(field, sizeof(field), __VA_ARGS__)

static struct finding *add_scim_finding(struct findings *f, struct db_stmt *directory,
                                        const char *kind, const char *severity)
{
    struct finding *ret = findings_add(f, kind, db_col_text(directory, "id"),
                                       db_col_text(directory, "name"), severity);
    SET_TEXT(ret->next, "rap sso list %s", ret->subject_name);
    return ret;
}

static void find_mass_deactivation(struct db *db, struct db_stmt *directory, struct findings *f)
{
    const int64_t count = db_col_int(directory, "recently_blocked");
    if (count < SCIM_MASS_USERS_MIN ||
        (count < SCIM_MASS_USERS &&
         100 * count < SCIM_MASS_PERCENT * scim_count_accounts(db, db_col_text(directory, "id")))) {
        return;
    }
    struct finding *one = add_scim_finding(f, directory, "scim_mass_deactivation", "bad");
    SET_TEXT(one->title, "Identity provider %s deactivated many users", one->subject_name);
    SET_TEXT(one->detail,
             "SCIM disabled at least %lld users within an hour. If that is wrong, correct the "
             "provider's "
             "settings or replace the SCIM token, and run `rap sso unblock %s --since 2h`.",
             (long long)count, one->subject_name);
}

static void find_refused_request(struct fsm *fsm, struct db_stmt *directory, struct findings *f)
{
    struct scim_open_refusal r;
    if (!scim_find_refusal(fsm, db_col_text(directory, "id"), &r)) {
        return;
    }
    struct finding *one = add_scim_finding(f, directory, "scim_requests_refused", "bad");
    SET_TEXT(one->title, "A SCIM request of identity provider %s%s%s was refused",
             one->subject_name, r.resource[0] == '\0' ? "" : " for ", r.resource);
    SET_TEXT(one->detail,
             "A deactivated user may still have access. Correct the cause, and have the provider "
             "repeat its failed requests. Cause: %s",
             r.cause);
}

static struct finding *add_owner_finding(struct findings *f, struct db_stmt *provider,
                                         const char *login)
{
    struct finding *ret = add_scim_finding(f, provider, "scim_last_owner", "bad");
    SET_TEXT(ret->title, "Identity provider %s tried to deactivate the last owner, %s",
             ret->subject_name, login);
    SET_TEXT(ret->next, "rap user role add USER owner");
    return ret;
}

static bool find_spared_owner(struct db *db, struct findings *f)
{
    struct db_stmt *st = scim_spared_owner(db);
    const bool found = db_step(st) == 1;
    if (found) {
        struct finding *one = add_owner_finding(f, st, db_col_text(st, "login"));
        SET_TEXT(one->detail,
                 "The user keeps all access, and is disabled as soon as another owner can log in. "
                 "If the deactivation is wrong, reactivate the user at the provider.");
    }
    db_done(st);
    return found;
}

/* Level 31 recorded the attempt but no reactivation, so only time can end an alert from before the upgrade. */
static void find_spared_owner_31(struct db_stmt *directory, int64_t now_ms, struct findings *f)
{
    const char *login = db_col_text(directory, "spared_login");
    if (login[0] == '\0' || now_ms - db_col_int(directory, "spared_at") > SCIM_DAY_MS) {
        return;
    }
    struct finding *one = add_owner_finding(f, directory, login);
    SET_TEXT(one->detail,
             "The user keeps all access. If the deactivation is correct, make another user an "
             "owner, and run `rap user disable %s`.",
             login);
}

/* A new user can log in before the provider's next synchronization, and so counts only after a day. */
static void find_unmatched_users(struct db *db, struct db_stmt *directory, int64_t now_ms,
                                 struct findings *f)
{
    const char *id = db_col_text(directory, "id"), *kind = "scim_unmatched_users";
    if (db_col_int(directory, "is_on") == 0 ||
        now_ms - db_col_int(directory, "enabled_at") < SCIM_DAY_MS) {
        return;
    }
    const bool is_due = now_ms % SCIM_SEARCH_PERIOD_MS < SCIM_SEARCH_MS ||
                        alert_is_open(db, kind, id);
    if (!is_due || scim_count_unmatched_logins(db, id, now_ms - SCIM_DAY_MS, now_ms) == 0) {
        return;
    }
    struct finding *one = add_scim_finding(f, directory, kind, "warn");
    SET_TEXT(one->title, "SCIM cannot match some users of identity provider %s", one->subject_name);
    SET_TEXT(one->detail,
             "Their deactivation would have no effect. Assign them to the SCIM application, and "
             "check that externalId is the claim sub, or oid for Entra ID.");
}

void alert_find_scim(struct fsm *fsm, int64_t now_ms, struct findings *f)
{
    const bool spares_owner = find_spared_owner(fsm_db(fsm), f);
    struct db_stmt *st = scim_directories(fsm, now_ms);
    while (db_step(st) == 1) {
        find_mass_deactivation(fsm_db(fsm), st, f);
        find_refused_request(fsm, st, f);
        if (!spares_owner) {
            find_spared_owner_31(st, now_ms, f);
        }
        find_unmatched_users(fsm_db(fsm), st, now_ms, f);
    }
    db_done(st);
}
