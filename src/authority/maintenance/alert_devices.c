/* The alerts about device keys that were used on a second computer, and about users who cannot confirm. */
#include "authority/maintenance/alerts.h"
#include "authority/nouns/identity/copied_key.h"
#include "authority/nouns/identity/mfa.h"

#define COPIED_KEY_ALERT "device_key_copied"

static void add_copied_key(struct db_stmt *device, struct findings *f)
{
    struct finding *one = findings_add(f, COPIED_KEY_ALERT, db_col_text(device, "id"),
                                       db_col_text(device, "login"), "bad");
    (void)snprintf(one->title, sizeof one->title,
                   "The key of device %s/%s was used on a second computer",
                   db_col_text(device, "login"), db_col_text(device, "name"));
    (void)snprintf(one->detail, sizeof one->detail,
                   "Every copy of the key has the user's access until the device is revoked. If "
                   "the user did not copy it, also run `rap user reset %s`.",
                   db_col_text(device, "login"));
    (void)snprintf(one->next, sizeof one->next, "rap device revoke %s", db_col_text(device, "id"));
}

static void find_unenrolled_users(struct fsm *fsm, struct findings *f)
{
    char text[MFA_UNENROLLED_TEXT_MAX];
    if (mfa_describe_unenrolled(fsm_db(fsm), "", text) != 1) {
        return;
    }
    struct finding *all = findings_add(f, "confirm_without_factor", "", "", "warn");
    text_copy(all->title, sizeof all->title,
              blob_str("Some users have no factor for their grants with --confirm"));
    text_copy(all->detail, sizeof all->detail, blob_str(text));
    text_copy(all->next, sizeof all->next, blob_str("rap user code NAME"));
}

void alert_find_devices(struct fsm *fsm, int64_t now_ms, struct findings *f)
{
    find_unenrolled_users(fsm, f);
    unsigned count = 0;
    struct db_stmt *st = devices_with_copied_key(fsm_db(fsm), now_ms);
    while (db_step(st) == 1) {
        if (++count <= FINDINGS_NAMED_MAX) {
            add_copied_key(st, f);
        }
    }
    db_done(st);
    if (count > FINDINGS_NAMED_MAX) {
        struct finding *all = findings_add(f, COPIED_KEY_ALERT, "", "", "bad");
        (void)snprintf(all->title, sizeof all->title,
                       "The keys of %u devices were used on a second computer", count);
        (void)snprintf(all->detail, sizeof all->detail,
                       "Only the first %d have their own alert. Revoke each device.",
                       FINDINGS_NAMED_MAX);
        (void)snprintf(all->next, sizeof all->next,
                       "rap audit list --event-type device_key_copied");
    }
}
