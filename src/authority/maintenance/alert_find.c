/* What is wrong in a cluster, or waits for somebody, each with the command that helps. From the state, and from what only the
 * leader hears: authorities, disks, clocks, doors. */
#include "authority/maintenance/alerts.h"

#include "authority/mirror/mirror.h"
#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/operations/alert.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/nouns/operations/fault.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/request.h"
#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/trust/trust.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/access/session.h"
#include "authority/nouns/membership/revoked_subject.h"
#include "base/clock.h"

#define MIRROR_BEHIND_MS 60000
#define MIRROR_BEGINS_MS 30000 /* a new leader has to find it first */

struct finding *findings_add(struct findings *f, const char *kind, const char *subject_id,
                             const char *name, const char *severity)
{
    static struct finding spare; /* beyond the limit nothing is said */
    struct finding *ret = f->count < FINDINGS_MAX ? &f->all[f->count++] : &spare;
    *ret = (struct finding){.severity = severity};
    (void)snprintf(ret->kind, sizeof ret->kind, "%s", kind);
    (void)snprintf(ret->subject_id, sizeof ret->subject_id, "%s", subject_id);
    (void)snprintf(ret->subject_name, sizeof ret->subject_name, "%s", name);
    return ret;
}

static void say(char text[ALERT_TEXT_MAX_BYTES + 1], const char *fmt, ...) PRINTF_LIKE(2, 3);
static void say(char text[ALERT_TEXT_MAX_BYTES + 1], const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, ALERT_TEXT_MAX_BYTES + 1, fmt, ap);
    va_end(ap);
}

/* --- authorities --- */

static void find_authorities(struct authority *a, struct findings *f)
{
    struct core_status s;
    core_status(a->core, &s);
    for (size_t i = 0; i < s.members_count; i++) {
        const struct core_member *m = &s.members[i];
        char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1];
        const struct uuid *node_id = raft_net_node(a, m->id);
        if (node_id == NULL || m->in_contact) {
            continue;
        }
        uuid_format(node_id, id);
        (void)snprintf(name, sizeof name, "%s", id);
        (void)fsm_node_name(state_db(a), id, name);
        struct finding *one = findings_add(f, "authority_silent", id, name,
                                           m->contact == CORE_CONTACT_UNKNOWN ? NULL : "bad");
        one->hold_ms = 5000;
        say(one->title, "Authority %s is offline", name);
        say(one->detail, "%u of %u authorities are reachable. A quorum requires %u.", s.seen,
            s.voters, s.needed);
        say(one->next, "rap authority list");
    }
}

/* --- nodes --- */

static const struct {
    const char *health, *kind, *is;
} unwell[] = {{"stale", "node_silent", "offline"},
              {"unhealthy", "node_unwell", "unhealthy"},
              {"degraded", "node_degraded", "degraded"}};

/* health: in the state; kind: of the alert. Many at once have one reason, and are told of once. */
static void find_nodes(struct authority *a, struct findings *f, const char *health,
                       const char *kind, const char *is)
{
    const bool silent = strcmp(health, "stale") == 0;
    const int64_t count = nodes_unwell_count(state_db(a), health);
    if (count == 0) {
        return;
    }
    if (count > FINDINGS_NAMED_MAX) {
        struct finding *all = findings_add(f, kind, "", "", silent ? "bad" : "warn");
        say(all->title, "%lld nodes are %s", (long long)count, is);
        say(all->detail, "Check whether these nodes share a network or a relay.");
        say(all->next, "rap node list --health %s", health);
        return;
    }
    struct db_stmt *st = nodes_unwell(state_db(a), health);
    while (db_step(st) == 1) {
        const char *name = db_col_text(st, "name");
        struct finding *one = findings_add(f, kind, db_col_text(st, "id"), name,
                                           silent ? "bad" : "warn");
        say(one->title, "Node %s is %s", name, is);
        if (db_col_int(st, "more") > 0 && silent) {
            say(one->detail, "%s and %lld more are unreachable through this node.",
                db_col_text(st, "leads"), (long long)db_col_int(st, "more"));
        } else if (!db_col_is_null(st, "leads") && silent) {
            say(one->detail, "%s is unreachable through this node.", db_col_text(st, "leads"));
        } else if (!silent) {
            say(one->detail, "Run `rap doctor` on the node's host to find the cause.");
        }
        say(one->next, "rap node show %s", name);
    }
    db_done(st);
}

/* --- what nodes tell with their heartbeats, and nobody else knows --- */

struct hearing {
    struct authority *a;
    int64_t now_ms;   /* by the clocks of a majority of the authorities */
    int64_t ahead_ms; /* of that is the time which this leader notes for a heartbeat */
    int64_t own_ms;   /* ... and its own clock, which its heartbeats do not tell as it is */
};

/* A leader whose own clock is wrong must not blame all the others. */
static struct hearing hearing_of(struct authority *a)
{
    int64_t own_ms = 0;
    if (a->core == NULL || !core_clock_ahead_ms(a->core, &own_ms)) {
        return (struct hearing){.a = a, .now_ms = authority_now_ms(a)};
    }
    const int64_t now_ms = clock_wall_ms() - own_ms;
    return (struct hearing){
        .a = a, .now_ms = now_ms, .ahead_ms = authority_now_ms(a) - now_ms, .own_ms = own_ms};
}

static bool is_disk_low(const struct hearing *h, const struct live_node *n)
{
    (void)h;
    return n->disk == DISK_ROOM_LOW || n->disk == DISK_ROOM_NONE;
}

static void say_disk(const struct hearing *h, const struct live_node *n, struct finding *one)
{
    const bool full = n->disk == DISK_ROOM_NONE;
    (void)h;
    one->severity = full ? "bad" : "warn";
    say(one->title, "The disk of %s is %s", one->subject_name, full ? "full" : "nearly full");
    say(one->detail, "%llu MiB are free on the file system of the data directory.",
        (unsigned long long)n->disk_left_mib);
}

static int64_t clock_ahead_ms(const struct hearing *h, const struct live_node *n)
{
    if (uuid_equal(&n->node_id, &h->a->cfg.node_id)) {
        return h->own_ms;
    }
    return n->observed_ms - n->heard_ms + h->ahead_ms;
}

static bool is_clock_wrong(const struct hearing *h, const struct live_node *n)
{
    return llabs(clock_ahead_ms(h, n)) >= CLOCK_AHEAD_WARN_MS;
}

static void say_clock(const struct hearing *h, const struct live_node *n, struct finding *one)
{
    const int64_t ahead_ms = clock_ahead_ms(h, n);
    say(one->title, "The clock of %s is %lld s %s", one->subject_name,
        (llabs(ahead_ms) + 500) / 1000, ahead_ms > 0 ? "ahead" : "behind");
    say(one->detail, "The node may reject valid certificates or accept expired ones.");
}

static bool is_door_closed(const struct hearing *h, const struct live_node *n)
{
    (void)h;
    return n->door[0] != '\0';
}

static void say_door(const struct hearing *h, const struct live_node *n, struct finding *one)
{
    (void)h;
    one->severity = "bad";
    say(one->title, "A listener on %s is down", one->subject_name);
    say(one->detail, "%s", n->door);
}

/* Once it has ended the door is closed, too; this alert stays until there is a new one. */
static bool is_page_ending(const struct hearing *h, const struct live_node *n)
{
    return n->page_ends_ms != 0 && n->page_ends_ms < h->now_ms + PAGE_WARN_MS;
}

static void say_page(const struct hearing *h, const struct live_node *n, struct finding *one)
{
    char when[CLOCK_TEXT_MAX];
    const bool over = n->page_ends_ms <= h->now_ms;
    clock_format(n->page_ends_ms, when);
    one->severity = over ? "bad" : "warn";
    say(one->title, "The HTTPS certificate of %s %s", one->subject_name,
        over ? "has expired" : "expires soon");
    say(one->detail,
        "%s %s. Replace the api-cert file on the node. The node reloads the file automatically.",
        over ? "The certificate expired at" : "The certificate expires at", when);
}

static bool is_delivery_failing(const struct hearing *h, const struct live_node *n)
{
    (void)h;
    return n->services.failing_channels[0] != '\0';
}

static void say_delivery(const struct hearing *h, const struct live_node *n, struct finding *one)
{
    (void)h;
    say(one->title, "Alert notifications from %s are failing", one->subject_name);
    say(one->detail, "These channels fail: %s. The authority keeps retrying. Cause: %s",
        n->services.failing_channels,
        n->services.delivery_error != NULL ? n->services.delivery_error : "see its log");
}

static bool is_recording_storage_low(const struct hearing *h, const struct live_node *n)
{
    enum { WARN_PERCENT = 90 };
    (void)h;
    return n->services.recording_storage_percent >= WARN_PERCENT;
}

static void say_recording_storage(const struct hearing *h, const struct live_node *n,
                                  struct finding *one)
{
    const char *login = n->services.recording_top_login;
    (void)h;
    say(one->title, "The recording storage of %s is nearly full", one->subject_name);
    say(one->detail,
        "Session recordings use %llu%% of the limit. At the limit, sessions that require recording "
        "are refused. Raise the limit or shorten the retention period.%s%s",
        (unsigned long long)n->services.recording_storage_percent,
        login == NULL ? "" : " The largest share belongs to ", login == NULL ? "" : login);
}

static bool has_held_recordings(const struct hearing *h, const struct live_node *n)
{
    (void)h;
    return n->services.recordings_held > 0;
}

static void say_held_recordings(const struct hearing *h, const struct live_node *n,
                                struct finding *one)
{
    (void)h;
    say(one->title, "The deletion of session recordings on %s is postponed", one->subject_name);
    say(one->detail,
        "The cluster's time jumped ahead, after an outage, a restore or a clock change. Check the "
        "clock and the retention period. Recordings to be deleted within 14 days: %llu.",
        (unsigned long long)n->services.recordings_held);
}

static bool has_programs_behind(const struct hearing *h, const struct live_node *n)
{
    (void)h;
    return n->release.programs[0] != '\0';
}

static void say_programs_behind(const struct hearing *h, const struct live_node *n,
                                struct finding *one)
{
    (void)h;
    say(one->title, "The helper programs of %s do not match its release", one->subject_name);
    say(one->detail, "Only the daemon is updated: %s.", n->release.programs);
}

static bool lacks_ssh_anchor(const struct hearing *h, const struct live_node *n)
{
    (void)h;
    return strcmp(n->keyless_ssh, "unverified") == 0 || strcmp(n->keyless_ssh, "outdated") == 0 ||
           strcmp(n->keyless_ssh, "broken") == 0;
}

static void say_ssh_anchor(const struct hearing *h, const struct live_node *n, struct finding *one)
{
    const bool broken = strcmp(n->keyless_ssh, "broken") == 0;
    (void)h;
    one->severity = broken ? "bad" : "warn";
    say(one->title, "Keyless SSH on %s is %s", one->subject_name, n->keyless_ssh);
    say(one->detail, "The host has no current SSH trust anchor, so %s. %s `%s` on that host.",
        broken                                    ? "it refuses keyless logins"
        : strcmp(n->keyless_ssh, "outdated") == 0 ? "it trusts former authorities or roots"
                                                  : "a compromised daemon can open any account",
        n->release.programs[0] != '\0' ? "Install the current package, and run" : "Run", one->next);
}

static bool has_account_problem(const struct hearing *h, const struct live_node *n)
{
    (void)h;
    return n->account_problem[0] != '\0';
}

static void say_account_problem(const struct hearing *h, const struct live_node *n,
                                struct finding *one)
{
    (void)h;
    say(one->title, "%s on %s", n->account_problem, one->subject_name);
    say(one->detail, "The host's personal accounts may differ from the grants. `rap access explain "
                     "USER RESOURCE` shows the fix for a user.");
}

static const struct trouble {
    const char *kind;
    bool (*has)(const struct hearing *h, const struct live_node *n);
    void (*say)(const struct hearing *h, const struct live_node *n, struct finding *one);
    const char *many_have, *next; /* next: on that host */
    uint32_t hold_ms;
    bool twice; /* a second heartbeat has to say so, too */
} troubles[] = {
    {"disk", is_disk_low, say_disk, "a nearly full disk", "du -xh /var/lib/rap", 0, false},
    {"clock", is_clock_wrong, say_clock, "an incorrect clock", "timedatectl", 30000, false},
    {"door", is_door_closed, say_door, "a listener that is down", "rap doctor", 3000, true},
    {"alert_delivery", is_delivery_failing, say_delivery, "failing alert notifications",
     "sudo rap alert send", 60000, false},
    {"recording_storage", is_recording_storage_low, say_recording_storage,
     "nearly full recording storage", "sudo rap cluster update --recording-storage-mib N", 0,
     false},
    {"recording_retention", has_held_recordings, say_held_recordings,
     "postponed deletions of recordings", "rap cluster show", 0, false},
    {"programs_behind", has_programs_behind, say_programs_behind,
     "helper programs that do not match their release", "rap doctor", 60000, false},
    {"keyless_ssh", lacks_ssh_anchor, say_ssh_anchor, "keyless SSH without a current trust anchor",
     "sudo rap ssh-server on", 10000, true},
    {"personal_accounts", has_account_problem, say_account_problem,
     "a problem with personal accounts", "sudo journalctl -u rap-accounts", 3000, true},
    {"page_certificate", is_page_ending, say_page, "an expiring HTTPS certificate", "rap doctor", 0,
     false}};

static struct finding *add_trouble(const struct hearing *h, struct findings *f,
                                   const struct trouble *t, const struct live_node *n)
{
    char id[UUID_TEXT_MAX] = "", name[NAME_MAX_BYTES + 1] = "";
    if (n != NULL) {
        uuid_format(&n->node_id, id);
        (void)snprintf(name, sizeof name, "%s", id);
        (void)fsm_node_name(state_db(h->a), id, name);
    }
    struct finding *ret = findings_add(f, t->kind, id, name, "warn");
    ret->hold_ms = t->hold_ms + (t->twice ? health_interval_ms(h->a) : 0);
    say(ret->next, "%s", t->next);
    return ret;
}

static void find_by_heartbeats(const struct hearing *h, struct findings *f, const struct trouble *t)
{
    const struct live_node *first = NULL;
    size_t count = 0, awaited = 0;
    for (const struct live_node *n = h->a->serve->live; n != NULL; n = n->hh.next) {
        if (!n->heard) {
            awaited += strcmp(n->committed, "stale") != 0;
        } else if (t->has(h, n) && count++ == 0) {
            first = n;
        }
    }
    if (count > FINDINGS_NAMED_MAX) {
        char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1] = "";
        struct finding *all = add_trouble(h, f, t, NULL);
        uuid_format(&first->node_id, id);
        (void)fsm_node_name(state_db(h->a), id, name);
        say(all->title, "%zu nodes have %s", count, t->many_have);
        say(all->detail, "The affected nodes include %s.", name);
    } else if (count + awaited > FINDINGS_NAMED_MAX &&
               alert_is_open_for_many(state_db(h->a), t->kind)) {
        (void)findings_add(f, t->kind, "", "",
                           NULL); /* a new leader has not heard all of them yet */
    } else {
        for (const struct live_node *n = first; n != NULL; n = n->hh.next) {
            if (n->heard && t->has(h, n)) {
                t->say(h, n, add_trouble(h, f, t, n));
            }
        }
    }
}

/* --- what the state says --- */

static void find_certificates(struct authority *a, struct findings *f)
{
    const int64_t of_nodes = trust_alarms_of_nodes(state_db(a));
    if (of_nodes > FINDINGS_NAMED_MAX) {
        struct finding *all = findings_add(f, "certificate", "", "", "bad");
        say(all->title, "The certificates of %lld nodes are expiring", (long long)of_nodes);
        say(all->detail, "Automatic certificate renewal failed on these nodes.");
        say(all->next, "rap trust show");
    }
    struct db_stmt *st = trust_alarms_first(state_db(a), of_nodes <= FINDINGS_NAMED_MAX);
    while (db_step(st) == 1) {
        char when[32];
        const char *of = db_col_text(st, "subject_kind"), *name = db_col_text(st, "name");
        const char *severity = db_col_text(st, "severity");
        const bool over = strcmp(severity, "expired") == 0;
        /* An authority has a CA, and as a node a certificate. */
        struct finding *one = findings_add(f, strcmp(of, "node") == 0 ? "certificate" : "ca",
                                           db_col_text(st, "subject_id"), name,
                                           strcmp(severity, "warning") == 0 ? "warn" : "bad");
        clock_format(db_col_int(st, "not_after"), when);
        if (strcmp(of, "root") == 0) {
            say(one->title, "The root CA certificate %s", over ? "has expired" : "expires soon");
            say(one->next, "rap trust rotate prepare --owner-dir DIR");
        } else if (strcmp(of, "issuer") == 0) {
            say(one->title, "The issuing CA of %s %s", name, over ? "has expired" : "expires soon");
            say(one->next, "rap authority renew %s --owner-dir DIR", name);
        } else {
            say(one->title, "The certificate of %s %s", name,
                over ? "has expired" : "expires soon");
            say(one->next, over ? "rap node revoke %s --reason again" : "rap node show %s", name);
        }
        say(one->detail, "%s %s.%s",
            over ? "The certificate expired at" : "The certificate expires at", when,
            strcmp(of, "node") != 0 ? ""
            : over ? " Automatic renewal failed. To restore the node under the same name, revoke "
                     "and remove it, then run `rap join TOKEN --again` on its host."
                   : " Automatic renewal failed on this node.");
    }
    db_done(st);
}

static void find_waiting(struct authority *a, struct findings *f)
{
    const int64_t count = requests_pending_count(state_db(a));
    if (count > FINDINGS_NAMED_MAX) {
        struct finding *all = findings_add(f, "host_waits", "", "", "warn");
        all->hold_ms = 5000;
        say(all->title, "%lld hosts are waiting to join", (long long)count);
        say(all->detail, "Verify their fingerprints, then approve or reject the join requests.");
        say(all->next, "rap node pending");
        return;
    }
    struct db_stmt *st = requests_pending(state_db(a));
    while (db_step(st) == 1) {
        const char *name = db_col_text(st, "node_name"), *from = db_col_text(st, "source_address");
        struct finding *one = findings_add(f, "host_waits", db_col_text(st, "id"), name, "warn");
        one->hold_ms = 5000; /* a token may admit it at once */
        say(one->title, "Host %s is waiting to join", name);
        say(one->detail,
            "A join request%s%s is pending. Verify the fingerprint, then approve or reject the "
            "request.",
            from[0] == '\0' ? "" : " from ", from);
        char revoked[NAME_MAX_BYTES + 1];
        if (request_is_held(a->fsm, one->subject_id, revoked)) {
            say(one->detail,
                "The host has the OIDC subject of the revoked node %s. Approve the request only if "
                "that node can no longer get OIDC tokens.",
                revoked);
        }
        say(one->next, "rap node pending");
    }
    db_done(st);
}

static void find_recorded_sessions(struct authority *a, struct findings *f)
{
    const int64_t count = sessions_recorded_count(state_db(a));
    if (count < (int64_t)RECORDED_SESSIONS_MAX / 10 * 9) {
        return;
    }
    struct finding *one = findings_add(f, "recording_sessions", "", "",
                                       count > RECORDED_SESSIONS_MAX ? "bad" : "warn");
    say(one->title, "The cluster is near its limit of recorded sessions");
    say(one->detail,
        "%lld of %d sessions are recorded. At the limit, sessions that require recording are "
        "refused. Shorten the retention period.",
        (long long)count, RECORDED_SESSIONS_MAX);
    say(one->next, "rap session list --all");
}

/* A recovery skips UIDs, so it can use up a small range. */
void alert_find_unix_uids(struct fsm *fsm, struct findings *f)
{
    struct uid_range free_uids;
    if (unix_uids_find_free(fsm_db(fsm), &free_uids) != 0) {
        return;
    }
    struct finding *one = findings_add(f, "unix_uids", "", "", "warn");
    say(one->title, "No UID is free for personal accounts");
    say(one->detail, "Users who have no personal account yet cannot log in with +me. Extend the "
                     "range in the cluster and on its hosts.");
    say(one->next, "rap cluster update --unix-uids A-B");
}

static void find_faults(struct authority *a, struct findings *f)
{
    struct db_stmt *st = faults_open(state_db(a));
    while (db_step(st) == 1) {
        struct finding *one = findings_add(f, "fault", db_col_text(st, "id"),
                                           db_col_text(st, "kind"), "warn");
        say(one->title, "An injected fault is active: %s", db_col_text(st, "kind"));
        say(one->detail,
            "An administrator injected this fault for testing. The fault expires automatically.");
        say(one->next, "rap fault clear %s", db_col_text(st, "id"));
    }
    db_done(st);
}

static void find_rollouts(struct authority *a, struct findings *f)
{
    struct db_stmt *st = rollouts_halted(a->fsm);
    while (db_step(st) == 1) {
        const char *workload = db_col_text(st, "workload");
        const char *failure = db_col_text(st, "failure");
        const bool release = workload[0] == '\0';
        struct finding *one = findings_add(f, "rollout", db_col_text(st, "id"), workload, "warn");
        say(one->title, "The rollout of %s is halted", release ? "a release" : workload);
        say(one->detail,
            "No more nodes are updated until an administrator resumes the rollout or "
            "rolls it back.%s%s",
            failure[0] == '\0' ? "" : " It failed on node ", failure);
        say(one->next, "rap rollout show%s%s", release ? "" : " ", workload);
    }
    db_done(st);
}

static void find_mirror(struct authority *a, struct findings *f)
{
    struct mirror_stats m;
    if (a->mirror == NULL) {
        return;
    }
    mirror_stats(a->mirror, &m);
    if (!m.enabled) {
        return;
    }
    const bool begins = authority_mono_ms() - a->leader_since_ms < MIRROR_BEGINS_MS;
    const bool stops = m.alarmed || (m.required && !m.available);
    if (!stops && m.position_known && m.lag_ms < MIRROR_BEHIND_MS) {
        return;
    }
    struct finding *one = findings_add(f, "mirror", "", "", begins ? NULL : stops ? "bad" : "warn");
    say(one->title, m.alarmed ? "The PostgreSQL mirror differs from the cluster state"
                              : "The PostgreSQL mirror is behind");
    say(one->detail, m.required && !m.available
                         ? "Security-sensitive changes are refused until the mirror is up to date."
                         : "The cluster continues to commit changes without the mirror.");
    say(one->next, "rap mirror status");
}

void alert_find(struct authority *a, struct findings *ret)
{
    ret->count = 0;
    if (a->core != NULL) {
        find_authorities(a, ret);
    }
    find_certificates(a, ret);
    alert_find_acme(a->fsm, authority_now_ms(a), ret);
    find_mirror(a, ret);
    alert_find_enforcement(a->fsm, ret);
    alert_find_outdated(a->fsm, ret);
    alert_find_observed(a, ret);
    alert_find_devices(a->fsm, authority_now_ms(a), ret);
    alert_find_peers(a, ret);
    alert_find_feeds(a->fsm, authority_now_ms(a), ret);
    alert_find_scim(a->fsm, authority_now_ms(a), ret);
    find_recorded_sessions(a, ret);
    alert_find_recording_shares(a, ret);
    alert_find_unix_uids(a->fsm, ret);
    find_faults(a, ret);
    find_rollouts(a, ret);
    alert_find_workload_data(a->fsm, ret);
    alert_find_time_zones(a->fsm, authority_now_ms(a), ret);
    release_alerts_find(a, ret);
    find_waiting(a, ret);
    alert_find_shares(a, ret);
    for (size_t i = 0; i < ARRAY_SIZE(unwell); i++) {
        find_nodes(a, ret, unwell[i].health, unwell[i].kind, unwell[i].is);
    }
    const struct hearing h = hearing_of(a);
    for (size_t i = 0; i < ARRAY_SIZE(troubles); i++) {
        find_by_heartbeats(&h, ret, &troubles[i]);
    }
}

/* --- what was not found --- */

static bool heartbeat_lasts(struct authority *a, const char *subject_id, const struct trouble *t)
{
    struct uuid id;
    const struct live_node *n = NULL;
    const struct hearing h = hearing_of(a);
    if (uuid_parse(subject_id, &id) == 0) {
        HASH_FIND(hh, a->serve->live, &id, sizeof id, n);
    }
    return n == NULL ? !a->serve->members_known : !n->heard || t->has(&h, n);
}

bool alert_lasts(struct authority *a, const char *kind, const char *subject_id)
{
    /* Lists that find no more than so many. */
    static const struct {
        const char *kind;
        bool (*lasts)(struct db *db, const char *subject_id);
    } rows[] = {{"certificate", trust_has_alarm},
                {"ca", trust_has_alarm},
                {"host_waits", request_is_pending},
                {"fault", fault_is_open},
                {"rollout", rollout_is_halted}};
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (strcmp(rows[i].kind, kind) == 0) {
            return rows[i].lasts(state_db(a), subject_id);
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(unwell); i++) {
        if (strcmp(unwell[i].kind, kind) == 0) {
            return node_is_unwell(state_db(a), unwell[i].health, subject_id);
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(troubles); i++) {
        if (strcmp(troubles[i].kind, kind) == 0) {
            return heartbeat_lasts(a, subject_id, &troubles[i]);
        }
    }
    struct uuid node_id;
    if (strcmp(kind, ALERT_NODE_OUTDATED) == 0 && uuid_parse(subject_id, &node_id) == 0) {
        return member_is_watched(a->fsm, &node_id) && node_is_outdated(state_db(a), &node_id);
    }
    return alert_recording_share_lasts(a, kind) || alert_share_lasts(a, kind, subject_id) ||
           alert_grant_lasts(a, kind) || alert_observed_lasts(a, kind, subject_id);
}
