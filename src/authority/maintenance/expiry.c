/* What runs out. Once in a while the leader looks at roots, CAs and the certificates of active
 * nodes; a threshold that was crossed becomes a command, and so an audit row, once ("Certificate
 * expiry" in docs/operate/certificates.md). */
#include "authority/authority_impl.h"
#include "authority/nouns/trust/severity.h"
#include "authority/nouns/trust/trust.h"
#include "authority/maintenance/upkeep.h"

#define LOOK_EVERY_MS 10000
/* The rest with the next look. */
#define ALARMS_AT_ONCE 64

struct look {
    struct authority *a;
    int64_t now_ms;
    unsigned proposed;
};

static void tell(struct look *l, const char *kind, const char *id, const char *severity,
                 const char *standing, int64_t not_after_ms)
{
    const struct cert_alarm body = {
        .subject_kind = blob_str(kind),
        .subject_id = blob_str(id),
        .severity = blob_str(severity),
        .not_after_ms = not_after_ms,
    };
    if (strcmp(severity, standing[0] == '\0' ? "ok" : standing) == 0 ||
        l->proposed == ALARMS_AT_ONCE) {
        return;
    }
    l->proposed++;
    call_system(l->a, "certificate.alarm", &cert_alarm_desc, &body, call_ignore, NULL);
}

static void look_at_ders(struct look *l, const char *kind, struct db_stmt *st)
{
    while (db_step(st) == 1) {
        struct pki_cert c;
        if (pki_cert_parse(db_col_blob(st, "der"), &c, NULL) == 0) {
            tell(l, kind, db_col_text(st, "id"),
                 expiry_severity(c.kind, c.not_before_ms, c.not_after_ms, l->now_ms),
                 db_col_text(st, "severity"), c.not_after_ms);
        }
    }
    db_done(st);
}

/* Those with little left, and those with an alarm that may be over. */
static void look_at_nodes(struct look *l)
{
    struct db_stmt *st = fsm_leaves_ending(l->a->fsm, l->now_ms);
    while (db_step(st) == 1) {
        int64_t not_after = db_col_int(st, "certificate_not_after");
        tell(l, "node", db_col_text(st, "id"),
             expiry_severity(PKI_LEAF, db_col_int(st, "certificate_not_before"), not_after,
                             l->now_ms),
             db_col_text(st, "severity"), not_after);
    }
    db_done(st);
}

/* Alarms about what is gone: a revoked node, a removed authority. */
static void look_at_the_gone(struct look *l)
{
    struct db_stmt *st = trust_alarms_of_the_gone(state_db(l->a));
    while (db_step(st) == 1) {
        tell(l, db_col_text(st, "subject_kind"), db_col_text(st, "subject_id"), "ok",
             db_col_text(st, "severity"), db_col_int(st, "not_after"));
    }
    db_done(st);
}

void expiry_tick(struct authority *a)
{
    uint64_t now = authority_mono_ms();
    if (a->upkeep->last_expiry_look_ms != 0 &&
        now - a->upkeep->last_expiry_look_ms < LOOK_EVERY_MS) {
        return;
    }
    a->upkeep->last_expiry_look_ms = now;
    struct look l = {.a = a, .now_ms = authority_now_ms(a)};
    look_at_ders(&l, "root", trust_roots_watched(state_db(a)));
    look_at_ders(&l, "issuer", trust_issuers_watched(state_db(a)));
    look_at_nodes(&l);
    look_at_the_gone(&l);
}
