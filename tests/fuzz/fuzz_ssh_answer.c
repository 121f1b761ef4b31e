/* The answer of a compromised daemon to sshd's key command. */
#include "fuzz/fuzz.h"
#include "fuzz/ssh_answer/input.h"
#include "fuzz/support/authority/parts.h"

#include "agent/access/ssh_verify.h"
#include "wire/messages/recording_msg.h"
#include "wire/protocol.h"

#include <arpa/inet.h>

#define PART_MAX (32U << 10) /* With this limit, each part fits into the one that contains it. */
#define PART_BIT(part) (1U << (part))

struct attempt {
    struct buf own[PART_COUNT];
    unsigned replaced; /* bits: the parts in `own` */
    unsigned flags;
    struct sshd_question question;
};

static struct valid_answer valid;

static struct blob part_of(const struct attempt *a, enum answer_part part)
{
    return buf_blob((a->replaced & PART_BIT(part)) != 0 ? &a->own[part] : &valid.parts[part]);
}

static void encode_part(const struct attempt *a, enum answer_part part, struct buf *out)
{
    struct ssh_scene *s = valid.scene;
    switch (part) {
        case PART_LEASE:
            msg_encode(&config_lease_desc, &s->lease, out);
            break;
        case PART_ASK:
            msg_encode(&access_ask_desc, &s->ask, out);
            break;
        case PART_LOG:
            buf_add(out, s->log.data, s->log.len);
            break;
        case PART_CONFIG:
            ssh_scene_put_config(s, part_of(a, PART_LEASE), out);
            break;
        case PART_DOC:
            ssh_scene_put_doc(s, part_of(a, PART_ASK), out);
            break;
        case PART_PROOF:
            ssh_scene_put_proof(s, part_of(a, PART_CONFIG), part_of(a, PART_LOG), out);
            break;
        case PART_ANSWER:
            msg_encode(&access_answer_desc,
                       &(struct access_answer){.doc = part_of(a, PART_DOC),
                                               .ssh_proof = part_of(a, PART_PROOF)},
                       out);
            break;
        case PART_COUNT:
            break;
    }
}

static void init_anchor(struct buf *out, bool with_set)
{
    struct ssh_anchor anchor = ssh_scene_anchor(valid.scene);
    anchor.set.len = with_set ? anchor.set.len : 0;
    buf_init(out, SSH_ANCHOR_MAX);
    msg_encode(&ssh_anchor_desc, &anchor, out);
}

const struct valid_answer *valid_answer(void)
{
    if (valid.scene != NULL) {
        return &valid;
    }
    fixed_random_restart(1);
    valid.scene = ssh_scene_new();
    init_anchor(&valid.old_anchor, false);
    ssh_scene_rotate_root(valid.scene);
    ssh_scene_recover(valid.scene);
    ssh_scene_replace_authority(valid.scene, 1, SSH_SCENE_QUORUM);
    init_anchor(&valid.anchor, true);
    for (enum answer_part part = PART_LEASE; part < PART_COUNT; part++) {
        buf_init(&valid.parts[part], PART_MAX);
        encode_part(&(struct attempt){.replaced = 0}, part, &valid.parts[part]);
    }
    return &valid;
}

/* --- from the script to the answer --- */

static struct buf *replace_part(struct attempt *a, enum answer_part part)
{
    a->replaced |= PART_BIT(part);
    buf_fini(&a->own[part]);
    buf_init(&a->own[part], ACCESS_ANSWER_MAX);
    return &a->own[part];
}

static void take_step(void *data, const struct script_step *step)
{
    struct attempt *a = data;
    a->flags = step->argument;
    if (step->payload.len <= (step->action == PART_ASK ? ACCESS_ASK_MAX : PART_MAX)) {
        buf_add(replace_part(a, step->action), step->payload.data, step->payload.len);
    }
}

/* Encodes and signs each part that contains a replaced one. */
static void rebuild_answer(struct attempt *a)
{
    static const unsigned contents[PART_COUNT] = {
        [PART_CONFIG] = PART_BIT(PART_LEASE),
        [PART_DOC] = PART_BIT(PART_ASK),
        [PART_PROOF] = PART_BIT(PART_CONFIG) | PART_BIT(PART_LOG),
        [PART_ANSWER] = PART_BIT(PART_DOC) | PART_BIT(PART_PROOF),
    };
    for (enum answer_part part = PART_LEASE; part < PART_COUNT; part++) {
        if ((a->replaced & contents[part]) != 0) {
            encode_part(a, part, replace_part(a, part));
        }
    }
}

/* --- what may be admitted --- */

/* Unless the script has had a lease or an ask signed, these are the valid ones, so no other key or account passes. */
static void check_signed_parts_allow(const struct attempt *a, const struct sshd_login *login)
{
    const struct sshd_question *q = &a->question;
    const struct blob encoded = part_of(a, PART_LEASE);
    struct config_lease lease;
    struct access_ask ask;
    CHECK(msg_decode(&config_lease_desc, MSG_LENIENT, encoded, &lease) == 0);
    CHECK(msg_decode(&access_ask_desc, MSG_LENIENT, part_of(a, PART_ASK), &ask) == 0);
    if (q->key.len > 0) {
        CHECK(blob_equal(q->key, ask.ssh_key));
        CHECK(memmem(encoded.data, encoded.len, q->account.data, q->account.len) != NULL);
    }
    CHECK(q->now_ms < lease.expires_at_ms);
    CHECK(blob_equal(lease.protocol, blob_str("ssh")));
    CHECK(protocol_service_port(lease.protocol, lease.target) == SSH_SCENE_SSHD_PORT);
    CHECK(login->record != RECORD_MUST ||
          (ntohl(login->from) & ~SSHD_RECORDED_HOSTS) == SSHD_RECORDED_ADDRESS);
}

/* The name is the only text that the key command prints as it is. */
static void check_fields_are_plain(const struct sshd_login *login)
{
    CHECK(memchr(login->user, '\0', sizeof login->user) != NULL);
    CHECK(login->record <= RECORD_MUST);
    for (const char *at = login->user; *at != '\0'; at++) {
        CHECK(*at > ' ' && *at <= '~');
    }
}

static int check_login(const void *data, const struct sshd_login *login, struct errmsg *em)
{
    const struct attempt *a = data;
    (void)em;
    check_fields_are_plain(login);
    check_signed_parts_allow(a, login);
    fuzz_observe("admitted %s, record %d", login->user, (int)login->record);
    return 0;
}

static void verify_attempt(struct attempt *a)
{
    struct access_answer answer;
    struct errmsg em = ERRMSG_INIT;
    const char *key = (a->flags & OTHER_KEY) != 0 ? SSH_SCENE_OTHER_KEY : SSH_SCENE_KEY;
    a->question = (struct sshd_question){
        .anchor = buf_blob((a->flags & OLD_ANCHOR) != 0 ? &valid.old_anchor : &valid.anchor),
        .account = blob_str((a->flags & OTHER_ACCOUNT) != 0 ? "root" : SSH_SCENE_ACCOUNT),
        .key = blob_str((a->flags & RESTRICTED_KEY) != 0 ? "" : key),
        .now_ms = (a->flags & AFTER_LEASE) != 0 ? SSH_SCENE_LEASE_ENDS_MS : FAKE_NOW_MS,
        .find_listener = ssh_scene_find_listener,
        .resolves_to = ssh_scene_resolves_to,
        .admit = check_login,
        .data = a,
    };
    if (msg_decode(&access_answer_desc, MSG_LENIENT, part_of(a, PART_ANSWER), &answer) == 0 &&
        ssh_verify_answer(&a->question, &answer, &em) < 0) {
        CHECK(em.text[0] != '\0');
        fuzz_observe("%s", em.text);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct attempt a = {.replaced = 0};
    (void)valid_answer();
    script_run(blob_of(data, size), PART_COUNT, take_step, &a);
    rebuild_answer(&a);
    verify_attempt(&a);
    for (size_t i = 0; i < PART_COUNT; i++) {
        buf_fini(&a.own[i]);
    }
    return 0;
}
