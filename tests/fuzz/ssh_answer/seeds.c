/* No seed may contain another lease that a quorum has signed, or another signed ask. The target would report a forgery. */
#include "fuzz/fuzz.h"
#include "fuzz/ssh_answer/input.h"

#define ADMITTED "admitted alice, record 0"

static void seed_part(const char *name, enum answer_part part, uint8_t flags, struct blob bytes,
                      const char *expected)
{
    AUTO_BUF(script, ACCESS_ANSWER_MAX);
    script_add(&script, (uint8_t)part, flags, bytes);
    fuzz_seed(name, buf_blob(&script), expected);
}

static void seed_valid_parts(const struct valid_answer *v)
{
    static const struct {
        const char *name;
        enum answer_part part;
        uint8_t flags;
        const char *expected;
    } seeds[] = {
        {"answer", PART_ANSWER, 0, ADMITTED},
        {"other-account", PART_ANSWER, OTHER_ACCOUNT, "does not allow this account"},
        {"other-key", PART_ANSWER, OTHER_KEY, "has not signed this key"},
        {"after-lease", PART_ANSWER, AFTER_LEASE, "no current lease"},
        {"proof", PART_PROOF, OLD_ANCHOR, ADMITTED},
        {"log", PART_LOG, OLD_ANCHOR, ADMITTED},
        {"config", PART_CONFIG, 0, ADMITTED},
        {"doc", PART_DOC, 0, ADMITTED},
        {"restricted-key", PART_DOC, RESTRICTED_KEY | OTHER_ACCOUNT, ADMITTED},
        {"lease", PART_LEASE, 0, ADMITTED},
        {"ask", PART_ASK, 0, ADMITTED},
    };
    for (size_t i = 0; i < ARRAY_SIZE(seeds); i++) {
        seed_part(seeds[i].name, seeds[i].part, seeds[i].flags, buf_blob(&v->parts[seeds[i].part]),
                  seeds[i].expected);
    }
    seed_part("no-proof", PART_PROOF, 0, blob_str(""), "no signed configuration");
    seed_part("no-log", PART_LOG, OLD_ANCHOR, blob_str(""), "configuration signer");
    seed_part("truncated-log", PART_LOG, 0, blob_of(v->scene->log.data, 100), ADMITTED);
    seed_part("no-request", PART_ASK, 0, blob_str(""), "has not sent the user's signed request");
}

/* An attacker who has one authority adds the other account, and signs the configuration alone. */
static void seed_without_quorum(const struct valid_answer *v, const char *name, unsigned witnesses,
                                const char *expected)
{
    struct ssh_scene s = *v->scene;
    AUTO_BUF(lease, CONFIG_MAX_BYTES);
    AUTO_BUF(config, CONFIG_SIGNED_MAX);
    s.witness.who = witnesses;
    s.lease.ssh_logins = blob_str("root");
    msg_encode(&config_lease_desc, &s.lease, &lease);
    ssh_scene_put_config(&s, buf_blob(&lease), &config);
    seed_part(name, PART_CONFIG, OTHER_ACCOUNT, buf_blob(&config), expected);
}

static void seed_connections(const struct valid_answer *v)
{
    static const struct {
        const char *name, *from, *record;
        const char *expected;
    } seeds[] = {
        {"recorded", SSH_SCENE_RECORDED_FROM, "must", "admitted alice|record 2"},
        {"wildcard", "*", NULL, "answer is malformed"},
    };
    struct ssh_scene s = *v->scene;
    s.login = "a\n\"b\" c";
    s.session = "77777777-7777-7777-7777-777777777777";
    for (size_t i = 0; i < ARRAY_SIZE(seeds); i++) {
        AUTO_BUF(doc, RPC_FRAME_MAX);
        s.from = seeds[i].from;
        s.record = seeds[i].record;
        ssh_scene_put_doc(&s, buf_blob(&v->parts[PART_ASK]), &doc);
        seed_part(seeds[i].name, PART_DOC, 0, buf_blob(&doc), seeds[i].expected);
    }
}

/* Has the target sign the lease and the ask, for the other account and the other key. */
static void seed_signed(const char *name, const struct ssh_scene *s, const char *expected)
{
    AUTO_BUF(lease, CONFIG_MAX_BYTES);
    AUTO_BUF(ask, ACCESS_ASK_MAX);
    AUTO_BUF(script, ACCESS_ANSWER_MAX);
    msg_encode(&config_lease_desc, &s->lease, &lease);
    msg_encode(&access_ask_desc, &s->ask, &ask);
    script_add(&script, PART_LEASE, 0, buf_blob(&lease));
    script_add(&script, PART_ASK, OTHER_ACCOUNT | OTHER_KEY, buf_blob(&ask));
    fuzz_seed(name, buf_blob(&script), expected);
}

/* Each seed keeps the changes of the one before. */
static void seed_leases(const struct valid_answer *v)
{
    struct ssh_scene s = *v->scene;
    buf_init(&s.grants, CONFIG_MAX_BYTES);
    s.ask.ssh_key = blob_str(SSH_SCENE_OTHER_KEY);
    s.lease.ssh_logins_ms = FAKE_NOW_MS;
    s.lease.ssh_logins_after = blob_str("dev");
    s.lease.ssh_login_ends = blob_str("ops=1,root=1790000000001");
    seed_signed("expiring-accounts", &s, ADMITTED);
    s.lease.target = blob_str("[::1]:2222");
    seed_signed("remote-target", &s, "not for SSH on this host");
    s.lease.local_allowed = true;
    seed_signed("other-server", &s, "not for SSH on this host");
    s.lease.target = blob_str(SSH_SCENE_HOST_NAME ":22");
    seed_signed("local-target", &s, ADMITTED);
    config_lease_require(&s.lease, false, LEASE_FEATURE_SSH_RECORDING);
    ssh_scene_add_grant(
        &s, &(struct lease_grant){.ssh_logins = blob_str("root"), .ssh_record = RECORD_MUST});
    seed_signed("unrecorded", &s, "requires recording");
    ssh_scene_add_grant(&s, &(struct lease_grant){.ssh_logins = blob_str("dev,root"),
                                                  .expires_at_ms = FAKE_NOW_MS + 1,
                                                  .max_session_ms = 1000,
                                                  .hours = blob_str("mon-fri 08:00-18:00 +01:00"),
                                                  .ssh_record = RECORD_TRY});
    seed_signed("schedule", &s, "admitted alice|record 1");
    s.ask.resource = blob_str("acme/web1");
    seed_signed("other-resource", &s, "is for another lease");
    buf_fini(&s.grants);
}

void fuzz_generate_seeds(void)
{
    const struct valid_answer *v = valid_answer();
    seed_valid_parts(v);
    seed_without_quorum(v, "no-witness", 0, "no other authority has co-signed");
    seed_without_quorum(v, "one-witness", 1, "signed by 1 of the 3");
    seed_connections(v);
    seed_leases(v);
}
