#include "admin/cli/policy/policy_accounts.h"

#include "admin/cli/policy/policy_value.h"
#include "base/text.h"

struct account_check {
    const struct policy_source *source;
    const struct policy_objects *current;
    const struct policy_options *options;
    struct policy_diff *diff;
    /* By the index in current: the user is known to the policy, or is already reported. */
    bool *settled;
};

static bool has_chosen_name(const struct policy_object *user)
{
    return user->sso != NULL || user->implicit || user->name_reused;
}

static const char *describe_origin(const struct policy_object *user)
{
    return user->origin != NULL ? user->origin : "an SSO account";
}

static bool has_account(const struct policy_object *user, const char *account)
{
    struct blob item;
    for (const char *rest = user->sso; policy_set_next(&rest, &item);) {
        if (blob_equal(item, blob_str(account))) {
            return true;
        }
    }
    return false;
}

static bool was_accepted(const struct account_check *k, const struct policy_object *user)
{
    const bool released = user->former_owner != NULL &&
                          strcmp(user->former_owner, k->source->policy) == 0;
    return released || (user->owner != NULL && !user->name_reused);
}

static const struct policy_object *find_named_user(const struct account_check *k, struct blob login)
{
    char name[POLICY_NAME_MAX_BYTES + 1];
    text_copy(name, sizeof name, login);
    return policy_objects_find(k->current, POLICY_USER, name);
}

/* `entry` is the user's own entry, or a team or grant that names the user. */
static void report_unidentified(struct account_check *k, const struct policy_object *entry,
                                const struct policy_object *user)
{
    if (k->options->adopt) {
        buf_addf(&k->diff->accounts, "user %s is %s\n", user->name, describe_origin(user));
        return;
    }
    char *subject = entry->kind == POLICY_USER ? xstrdup("is")
                                               : xasprintf("names user %s, who is", user->name);
    char *key = user->sso == NULL ? xstrdup("")
                                  : xasprintf("write `%s: {sso: \"%.*s\"}` under users, or ",
                                              user->name, (int)strcspn(user->sso, "\n"), user->sso);
    policy_diff_add_conflict(k->diff, entry, "%s %s; if you mean that user, %sadd --adopt", subject,
                             describe_origin(user), key);
    free(key);
    free(subject);
}

/* No option overrides this, and a plan cannot create the user of an account. */
static void report_mismatch(struct account_check *k, const struct policy_object *entry,
                            const struct policy_object *user)
{
    for (size_t i = 0; i < k->current->count; i++) {
        if (has_account(&k->current->items[i], entry->sso)) {
            policy_diff_add_conflict(
                k->diff, entry, "specifies the SSO account %s, which is user %s; use that name",
                entry->sso, k->current->items[i].name);
            return;
        }
    }
    if (user == NULL || user->deleted) {
        policy_diff_add_conflict(k->diff, entry,
                                 "does not exist, because the SSO account %s has not logged in yet "
                                 "or its user was removed; remove the entry until the user exists",
                                 entry->sso);
    } else {
        policy_diff_add_conflict(k->diff, entry, "is %s, but the file specifies the SSO account %s",
                                 has_chosen_name(user) || user->origin != NULL
                                     ? describe_origin(user)
                                     : "a user whom no SSO login created",
                                 entry->sso);
    }
}

static void check_user_entry(struct account_check *k, const struct policy_object *entry,
                             const struct policy_object *user)
{
    if (entry->sso != NULL && (user == NULL || !has_account(user, entry->sso))) {
        report_mismatch(k, entry, user);
    } else if (entry->sso == NULL && user != NULL && has_chosen_name(user) &&
               !was_accepted(k, user)) {
        report_unidentified(k, entry, user);
    }
    if (user != NULL) {
        k->settled[user - k->current->items] = true;
    }
}

/* The removal of a user changes the teams and deletes the grants that name the user. An object that is as the policy applied it
 * therefore names no later holder of a name. */
static void settle_applied_users(struct account_check *k, const struct policy_object *o)
{
    struct blob login;
    if (policy_named_users(o)[0] == '\0' || o->owner == NULL ||
        strcmp(o->owner, k->source->policy) != 0 || policy_was_changed_manually(o)) {
        return;
    }
    for (const char *rest = policy_named_users(o); policy_set_next(&rest, &login);) {
        const struct policy_object *user = find_named_user(k, login);
        if (user != NULL) {
            k->settled[user - k->current->items] = true;
        }
    }
}

static void check_added_users(struct account_check *k, const struct policy_object *entry,
                              const struct policy_object *existing)
{
    const char *wanted = policy_named_users(entry);
    const char *present = existing == NULL ? NULL : policy_named_users(existing);
    struct blob login;
    while (policy_set_next_missing(&wanted, &present, &login)) {
        const struct policy_object *user = find_named_user(k, login);
        if (user != NULL && !k->settled[user - k->current->items] && has_chosen_name(user) &&
            !was_accepted(k, user)) {
            k->settled[user - k->current->items] = true;
            report_unidentified(k, entry, user);
        }
    }
}

void policy_accounts_check(const struct policy_source *source, const struct policy_objects *current,
                           const struct policy_object *const *matches,
                           const struct policy_options *options, struct policy_diff *diff)
{
    struct account_check k = {.source = source,
                              .current = current,
                              .options = options,
                              .diff = diff,
                              .settled = xcalloc(current->count + 1, sizeof *k.settled)};
    for (size_t i = 0; i < current->count; i++) {
        settle_applied_users(&k, &current->items[i]);
    }
    for (size_t i = 0; i < source->objects.count; i++) { /* Users are the first kind. */
        const struct policy_object *entry = &source->objects.items[i];
        if (entry->kind == POLICY_USER) {
            check_user_entry(&k, entry, matches[i]);
        } else if (!policy_has_expired(entry, options->now_ms)) {
            check_added_users(&k, entry, matches[i]);
        }
    }
    free(k.settled);
}
