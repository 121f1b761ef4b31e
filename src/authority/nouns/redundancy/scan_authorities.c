/* Single points of failure in the control plane: the quorum, the signatures, and what only some authorities are set up to do. */
#include "authority/nouns/redundancy/scan.h"

#include "base/text.h"
#include "pki/witness.h"
#include "wire/messages/authority_facts.h"

#define ADVICE_MAX_BYTES 256

static const struct scanned_node *find_standby(const struct redundancy_scan *s)
{
    for (size_t i = 0; i < s->authorities_count; i++) {
        if (!s->authorities[i]->observed.votes && s->authorities[i]->presence == PRESENCE_ONLINE) {
            return s->authorities[i];
        }
    }
    return NULL;
}

static void find_needed_voters(struct redundancy_scan *s)
{
    struct providers voters = {.working = 0};
    unsigned count = 0;
    for (size_t i = 0; i < s->authorities_count; i++) {
        if (s->authorities[i]->observed.votes) {
            providers_add(&voters, s->authorities[i], NULL);
            count++;
        }
    }
    if (voters.working != count / 2 + 1) {
        return;
    }
    const struct scanned_node *standby = find_standby(s);
    for (size_t i = 0; i < s->authorities_count; i++) {
        struct scanned_node *n = s->authorities[i];
        if (!n->observed.votes || n->presence != PRESENCE_ONLINE) {
            continue;
        }
        struct single_point *point = single_point_at(n, SINGLE_QUORUM);
        single_point_advise_repair(point, &voters);
        if (standby != NULL) {
            single_point_remark(point, "%s does not vote", standby->name);
            single_point_advise(point, "", "rap authority promote %s", standby->name);
        }
        single_point_advise(point, "", "rap authority add NODE --owner-dir DIR");
    }
}

/* Nodes trust the authority set, which can lag behind the voters. */
static void find_needed_signers(struct redundancy_scan *s)
{
    const struct witness_set *set = fsm_authority_set(s->fsm);
    struct providers signers = {.working = 0};
    for (size_t i = 0; i < s->authorities_count; i++) {
        if (witness_set_find(set, &s->authorities[i]->uuid) != NULL) {
            providers_add(&signers, s->authorities[i], NULL);
        }
    }
    if (signers.working != witness_majority(set)) {
        return;
    }
    for (size_t i = 0; i < s->authorities_count; i++) {
        struct scanned_node *n = s->authorities[i];
        if (n->presence == PRESENCE_ONLINE && n->points[SINGLE_QUORUM] == NULL &&
            witness_set_find(set, &n->uuid) != NULL) {
            struct single_point *point = single_point_at(n, SINGLE_SIGNING);
            single_point_advise_repair(point, &signers);
            single_point_advise(point, "", "rap authority anchor --owner-dir DIR");
        }
    }
}

/* --- settings and files that are not replicated --- */

/* What each authority reports in AUTHORITY_DUTIES_FACT, in the order of s->authorities. */
struct duty_reports {
    char of[AUTHORITIES_MAX][AUTHORITY_DUTIES_MAX_BYTES + 1];
};

struct duty {
    enum single_point_kind kind;
    const char *prefix, *name;
};

static void advise_duty(struct single_point *point, const struct duty *duty, const char *lacking)
{
    char advice[ADVICE_MAX_BYTES];
    if (duty->kind == SINGLE_SSO) {
        single_point_remark(point, "%s lacks the client secret", lacking);
        (void)snprintf(advice, sizeof advice, "on %s, run", lacking);
        single_point_advise(point, advice, "sudo rap sso set %s --secret-file FILE", duty->name);
    } else if (duty->kind == SINGLE_ALERT_DELIVERY) {
        single_point_remark(point, "%s can become the leader, and lacks the setting", lacking);
        (void)snprintf(advice, sizeof advice, "on %s, add alert-%s to rap.yaml, and run", lacking,
                       duty->name);
        single_point_advise(point, advice, "sudo systemctl restart rap");
    } else {
        const bool mirror = duty->kind == SINGLE_MIRROR;
        single_point_remark(point, "%s can become the leader, and cannot read a file", lacking);
        (void)snprintf(advice, sizeof advice, "on %s, install the files %s, and check with",
                       lacking, mirror ? "of the connection string" : "of the feed in secrets-dir");
        single_point_advise(point, advice, "sudo rap doctor");
    }
}

/* Any authority can receive a login, and any voter can become the leader. If one of them cannot perform a duty, the loss of an
 * authority that can may therefore end it. */
static void find_uneven_duty(struct redundancy_scan *s, const struct duty_reports *reports,
                             const struct duty *duty)
{
    const char *lacking = NULL;
    bool performs[AUTHORITIES_MAX] = {false};
    for (size_t i = 0; i < s->authorities_count; i++) {
        const struct scanned_node *n = s->authorities[i];
        if (n->presence != PRESENCE_ONLINE || (duty->kind != SINGLE_SSO && !n->observed.votes)) {
            continue;
        }
        performs[i] = authority_duties_contain(reports->of[i], duty->prefix, duty->name);
        if (!performs[i] && lacking == NULL) {
            lacking = n->name;
        }
    }
    for (size_t i = 0; lacking != NULL && i < s->authorities_count; i++) {
        if (!performs[i]) {
            continue;
        }
        struct single_point *point = single_point_at(s->authorities[i], duty->kind);
        if (duty->name[0] != '\0') {
            single_point_add_subject(point, duty->name);
        }
        advise_duty(point, duty, lacking);
    }
}

struct db_stmt *duties_with_files(struct db *db)
{
    return db_prepare(db, "SELECT '" DUTY_SSO "' AS duty, name, id AS ref, '' AS token FROM idps"
                          " WHERE client_id <> ''"
                          " UNION ALL SELECT '" DUTY_FEED
                          "', name, credential_ref, token_ref FROM audit_feeds"
                          " UNION ALL SELECT '" DUTY_MIRROR "', '', dsn, '' FROM mirror_settings"
                          " WHERE mode <> 'disabled' ORDER BY 1, 2");
}

static enum single_point_kind kind_of_duty(const char *prefix)
{
    if (strcmp(prefix, DUTY_SSO) == 0) {
        return SINGLE_SSO;
    }
    return strcmp(prefix, DUTY_FEED) == 0 ? SINGLE_AUDIT_FEED : SINGLE_MIRROR;
}

static void find_uneven_duties(struct redundancy_scan *s)
{
    static const char *const channels[] = {"mail", "webhook", "program"};
    struct duty_reports reports;
    for (size_t i = 0; i < s->authorities_count; i++) {
        scan_fact(s, s->authorities[i], AUTHORITY_DUTIES_FACT, reports.of[i], sizeof reports.of[i]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(channels); i++) {
        const struct duty duty = {
            .kind = SINGLE_ALERT_DELIVERY, .prefix = DUTY_ALERT, .name = channels[i]};
        find_uneven_duty(s, &reports, &duty);
    }
    struct db_stmt *st = duties_with_files(s->db);
    while (scan_step(s, st)) {
        const char *prefix = db_col_text(st, "duty");
        const struct duty duty = {
            .kind = kind_of_duty(prefix), .prefix = prefix, .name = db_col_text(st, "name")};
        find_uneven_duty(s, &reports, &duty);
    }
    db_done(st);
}

void scan_authorities(struct redundancy_scan *s)
{
    find_needed_voters(s);
    find_needed_signers(s);
    find_uneven_duties(s);
}
