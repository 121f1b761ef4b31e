/* `rap init`: makes a cluster out of an empty directory. The root key is made here and signs one issuing CA. After
 * that only the owner's commands use it. */
#include "node/node.h"

#include "agent/address.h"
#include "agent/agent.h"
#include "agent/member.h"
#include "agent/trust_log.h"
#include "authority/state/step_up.h"
#include "authority/consensus/core.h"
#include "authority/consensus/raft_log.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/rng.h"
#include "base/text.h"
#include "pki/key_store.h"
#include "pki/witness.h"
#include "wire/cmd.h"

struct birth {
    const struct cli_init *o;
    int64_t now_ms;
    struct uuid cluster_id, node_id;
    char *owner_dir;
    char node_name[NAME_MAX_BYTES + 1];
    char address[ADDRESS_MAX_BYTES + 1]; /* the address that others are told */
    struct pki_key *root_key, *issuer_key, *node_key;
    struct pki_cert root, issuer, leaf;
    struct buf root_der, issuer_der, leaf_der, entry;
    struct member *member;
    char invite_code[LOGIN_CODE_TEXT_MAX];
};

static int issue(struct birth *b, struct pki_cert *spec, enum pki_cert_kind kind, int64_t life_ms,
                 const struct pki_key *subject, const struct pki_key *signer, struct blob issuer,
                 struct buf *out, struct errmsg *em)
{
    spec->kind = kind;
    spec->cluster_id = b->cluster_id;
    if (kind != PKI_ROOT) {
        spec->node_id = b->node_id;
    }
    spec->authority = kind == PKI_LEAF;
    spec->not_before_ms = (b->now_ms - PKI_BACKDATE_MS) / 1000 * 1000;
    spec->not_after_ms = (b->now_ms + life_ms) / 1000 * 1000;
    pki_serial_new(spec->serial);
    pki_key_public(subject, spec->public_key);
    return pki_cert_issue(spec, signer, issuer, out, em);
}

static int make_certificates(struct birth *b, struct errmsg *em)
{
    b->root_key = b->root_key != NULL ? b->root_key : pki_key_generate();
    b->issuer_key = pki_key_generate();
    int rc = member_key(b->member, &b->node_key, em);
    if (rc == 0) {
        rc = issue(b, &b->root, PKI_ROOT, PKI_ROOT_LIFE_MS, b->root_key, b->root_key,
                   blob_of(NULL, 0), &b->root_der, em);
    }
    if (rc == 0) {
        rc = issue(b, &b->issuer, PKI_ISSUER, PKI_ISSUER_LIFE_MS, b->issuer_key, b->root_key,
                   buf_blob(&b->root_der), &b->issuer_der, em);
    }
    if (rc == 0) {
        rc = issue(b, &b->leaf, PKI_LEAF, PKI_LEAF_LIFE_MS, b->node_key, b->issuer_key,
                   buf_blob(&b->issuer_der), &b->leaf_der, em);
    }
    return rc;
}

static int write_owner(struct birth *b, struct errmsg *em)
{
    char *key_path = path_join(b->owner_dir, "root.key");
    int rc = file_mkdirs(b->owner_dir, em);
    if (rc == 0 && file_exists(key_path)) {
        rc = errmsg_set(em, -ERR_EXISTS,
                        "%s already exists and is the root key of another cluster or of an "
                        "interrupted `rap init`",
                        key_path);
    }
    if (rc == 0) {
        rc = pki_pair_save(b->root_key, b->o->passphrase, buf_blob(&b->root_der), b->owner_dir,
                           "root", em);
    }
    free(key_path);
    return rc;
}

static void put_command(struct birth *b, uint64_t kind, const char *actor, const void *body,
                        struct mp_writer *list)
{
    struct buf bytes;
    buf_init(&bytes, CMD_BODY_MAX + 1024);
    struct cmd cmd = {
        .kind = kind,
        .request_id = uuid_new(),
        .time_ms = b->now_ms,
        .actor_kind = blob_str(actor),
        .actor_id = blob_str("init"),
    };
    cmd_encode(&cmd, body, &bytes);
    CHECK(bytes.err == 0);
    mp_put_bin(list, buf_blob(&bytes));
    buf_fini(&bytes);
}

static void put_cluster_init(struct birth *b, struct mp_writer *list)
{
    struct buf cert;
    struct buf caps;
    uint32_t caps_count = 0;
    buf_init(&cert, CMD_CERT_MAX);
    buf_init(&caps, 4096);
    agent_capabilities(&caps, &caps_count);
    struct cmd_cert leaf = {
        .der = buf_blob(&b->leaf_der),
        .serial = blob_of(b->leaf.serial, PKI_SERIAL_BYTES),
        .not_before_ms = b->leaf.not_before_ms,
        .not_after_ms = b->leaf.not_after_ms,
        .public_key = blob_of(b->leaf.public_key, PKI_KEY_BYTES),
        .fingerprint = blob_of(b->leaf.fingerprint, PKI_HASH_BYTES),
        .issuer_der = buf_blob(&b->issuer_der),
    };
    msg_encode(&cmd_cert_desc, &leaf, &cert);
    struct cluster_init body = {
        .cluster_id = b->cluster_id,
        .name = blob_str(b->o->cluster),
        .root_der = buf_blob(&b->root_der),
        .root_fingerprint = blob_of(b->root.fingerprint, PKI_HASH_BYTES),
        .node_id = b->node_id,
        .node_name = blob_str(b->node_name),
        .address = blob_str(b->address),
        .cert = buf_blob(&cert),
        .capabilities = {.raw = buf_blob(&caps), .count = caps_count},
    };
    put_command(b, CMD_CLUSTER_INIT, ACTOR_OWNER, &body, list);
    buf_fini(&cert);
    buf_fini(&caps);
}

/* Writes the first authority set, signed by the root: the chain of sets begins with it (decision 0008). */
static void put_authority_set(struct birth *b, struct mp_writer *list)
{
    struct witness_set none = {.known = false};
    struct witness_member self = {.node_id = b->node_id};
    struct buf statement;
    struct buf signed_set;
    memcpy(self.public_key, b->leaf.public_key, PKI_KEY_BYTES);
    buf_init(&statement, AUTHORITY_SET_MAX);
    buf_init(&signed_set, SIGNED_SET_MAX);
    witness_set_build(&none, &b->cluster_id, 1, &self, 1, &statement);
    witness_set_sign_root(b->root_key, buf_blob(&statement), &signed_set);
    CHECK(signed_set.err == 0);
    trust_log_add(b->member, buf_blob(&signed_set));
    put_command(b, CMD_AUTHORITY_SET_NEXT, ACTOR_OWNER,
                &(struct authority_set_next){.signed_set = buf_blob(&signed_set)}, list);
    buf_fini(&statement);
    buf_fini(&signed_set);
}

static struct blob mfa_policy_name(const struct cli_init *o)
{
    return blob_str(o->factors == NULL ? "optional" : o->factors);
}

/* The log holds only the hash of the invite code, as after `rap user create`. */
static void put_admin(struct birth *b, struct mp_writer *list)
{
    uint8_t random[LOGIN_CODE_BYTES];
    uint8_t hash[PKI_HASH_BYTES];
    rng_bytes(random, sizeof random);
    login_code_format(random, b->invite_code);
    pki_wipe(random, sizeof random);
    CHECK(login_code_hash(b->invite_code, hash) == 0);
    const struct user_create user = {
        .user_id = uuid_new(),
        .login = blob_str(b->o->admin),
        .code_id = uuid_new(),
        .code_hash = blob_of(hash, sizeof hash),
        .code_expires_at_ms = b->now_ms + CODE_LIFE_MS,
        .binding_id = uuid_new(),
        .role = blob_str("owner"),
    };
    put_command(b, CMD_USER_CREATE, ACTOR_OWNER, &user, list);
}

/* Writes the commands for --factors, --acme and --admin, and returns their number. A cluster without a stored policy does not require MFA. */
static uint32_t put_optional_commands(struct birth *b, struct mp_writer *list)
{
    const struct cluster_update update = {.factors = mfa_policy_name(b->o)};
    const bool has_policy = !blob_equal(update.factors, blob_str("optional"));
    uint32_t count = 0;
    if (has_policy) {
        put_command(b, CMD_CLUSTER_UPDATE, ACTOR_OWNER, &update, list);
        count++;
    }
    if (b->o->acme != NULL) {
        put_command(b, CMD_CLUSTER_UPDATE, ACTOR_OWNER, b->o->acme, list);
        count++;
    }
    if (b->o->admin != NULL) {
        put_admin(b, list);
        count++;
    }
    return count;
}

/* Writes log entry 2, which makes the cluster by ordinary commands, so that a replica needs nothing but the log. */
static void first_entry(struct birth *b, struct buf *out)
{
    struct buf list;
    struct mp_writer w;
    buf_init(&list, 4 * CMD_BODY_MAX);
    mp_writer_init(&w, &list);
    put_cluster_init(b, &w);
    put_command(b, CMD_LEVEL_RAISE, ACTOR_SYSTEM, &(struct level_raise){.level = LEVEL_WITNESS},
                &w);
    put_authority_set(b, &w);
    put_command(b, CMD_LEVEL_RAISE, ACTOR_SYSTEM, &(struct level_raise){.level = LEVEL_MESH}, &w);
    /* Authorities relay until other nodes do, so that nodes behind a NAT can be reached from the first day. */
    put_command(b, CMD_MESH_SET, ACTOR_OWNER, &(struct mesh_set){.overlay = SWITCH_ON}, &w);
    /* The leader would raise the level only after a backup, and refuse a script's first commands until then. */
    put_command(b, CMD_LEVEL_RAISE, ACTOR_SYSTEM, &(struct level_raise){.level = fsm_levels()}, &w);
    uint8_t gate_key[GATE_KEY_BYTES];
    rng_bytes(gate_key, sizeof gate_key);
    put_command(
        b, CMD_GATE_STEP, ACTOR_SYSTEM,
        &(struct gate_step){.first_key = blob_of(gate_key, sizeof gate_key), .enforce = true}, &w);
    const uint32_t count = 7 + put_optional_commands(b, &w);
    CHECK(list.err == 0);
    struct cmd_entry entry = {
        .version = CMD_VERSION,
        .term = 1,
        .commands = {.raw = buf_blob(&list), .count = count},
    };
    msg_encode(&cmd_entry_desc, &entry, out);
    buf_fini(&list);
}

static int write_log(struct birth *b, struct errmsg *em)
{
    char address[UUID_TEXT_MAX];
    char *path = member_path(b->member, "raft.db");
    uuid_format(&b->node_id, address);
    struct raft_log_bootstrap log = {
        .id = core_raft_id(&b->node_id),
        .address = address,
        .command = buf_blob(&b->entry),
    };
    int rc = b->entry.err != 0
                 ? errmsg_set(em, b->entry.err, "the first Raft log entry is too large")
                 : raft_log_bootstrap(path, &log, em);
    free(path);
    return rc;
}

static bool may_listen_on_low_ports(void)
{
    AUTO_BUF(capabilities, 4096);
    uint32_t count = 0;
    agent_capabilities(&capabilities, &count);
    return text_contains(buf_blob(&capabilities), role_capability(blob_str("web-ingress")));
}

static int check_options(struct birth *b, struct errmsg *em)
{
    struct addr addr;
    const struct cli_init *o = b->o;
    enum mfa_policy policy;
    if (!mfa_policy_parse(mfa_policy_name(o), &policy)) {
        return errmsg_set(em, -ERR_INVALID, "--factors must be optional, privileged or required");
    }
    if (o->acme != NULL && !may_listen_on_low_ports()) {
        return errmsg_set(em, -ERR_DENIED,
                          "--acme needs ports 80 and 443: run `rap init` as root, or with "
                          "CAP_NET_BIND_SERVICE");
    }
    if (o->admin != NULL && !text_is_login(o->admin, strlen(o->admin))) {
        return errmsg_set(em, -ERR_INVALID,
                          "--admin must be a user name of 1 to 63 letters, digits and . _ - + @, "
                          "with a letter or digit at both ends");
    }
    if (!text_is_name(o->cluster, strlen(o->cluster))) {
        return errmsg_set(em, -ERR_INVALID,
                          "\"%s\" is not a valid cluster name: use 1-63 characters of a-z, 0-9 and "
                          "-, with no - at either end",
                          o->cluster);
    }
    if (o->name != NULL) {
        if (!text_is_name(o->name, strlen(o->name))) {
            return errmsg_set(em, -ERR_INVALID,
                              "\"%s\" is not a valid node name: use 1-63 characters of a-z, 0-9 "
                              "and -, with no - at either end",
                              o->name);
        }
        (void)snprintf(b->node_name, sizeof b->node_name, "%s", o->name);
    } else {
        char host[256] = "";
        (void)gethostname(host, sizeof host - 1);
        if (!text_name_from_host(host, b->node_name)) {
            (void)snprintf(b->node_name, sizeof b->node_name, "seed");
        }
    }
    int rc = addr_parse(o->listen, &addr, em);
    if (rc != 0) {
        return errmsg_wrap(em, rc, "--listen takes a numeric IP:PORT");
    }
    return address_of(o->advertise != NULL ? o->advertise : o->listen, NULL, b->address, em);
}

int node_init(const struct cli_init *o, struct cli_init_result *ret, struct errmsg *em)
{
    struct birth b = {.o = o, .root_key = o->root_key, .now_ms = clock_wall_ms()};
    char id[UUID_TEXT_MAX];
    buf_init(&b.root_der, CERT_DER_MAX);
    buf_init(&b.issuer_der, CERT_DER_MAX);
    buf_init(&b.leaf_der, CERT_DER_MAX);
    buf_init(&b.entry, ENTRY_MAX_BYTES);
    b.cluster_id = uuid_new();
    b.node_id = uuid_new();
    uuid_format(&b.cluster_id, id);
    b.owner_dir = o->owner_dir != NULL ? xasprintf("%s", o->owner_dir)
                                       : xasprintf("%s/owner/%s", o->data_dir, id);
    int rc = check_options(&b, em);
    if (rc != 0) {
        goto out;
    }
    /* The member is pending (nil node id) until everything below is on disk. No daemon starts from an interrupted
     * init, and member_create refuses a directory that is in use. */
    struct member_settings settings = {
        .cluster_name = o->cluster,
        .node_name = b.node_name,
        .listen = o->listen,
        .advertise = o->advertise,
        .cluster_id = b.cluster_id,
    };
    rc = member_create(o->data_dir, &settings, &b.member, em);
    if (rc == 0) {
        rc = make_certificates(&b, em);
    }
    if (rc == 0) {
        first_entry(&b, &b.entry); /* before any key is written, because a token can fail to sign */
        rc = pki_key_error(b.root_key, em);
    }
    if (rc == 0) {
        rc = write_owner(&b, em);
    }
    if (rc == 0) {
        rc = pki_pair_save(b.issuer_key, NULL, buf_blob(&b.issuer_der), b.member->dir, "issuer",
                           em);
    }
    if (rc == 0) {
        rc = write_log(&b, em);
    }
    if (rc == 0) {
        rc = trust_log_store(b.member, em);
    }
    if (rc == 0) {
        struct blob chain[3] = {buf_blob(&b.leaf_der), buf_blob(&b.issuer_der),
                                buf_blob(&b.root_der)};
        rc = member_save_chain(b.member, chain, em);
    }
    if (rc == 0) {
        rc = member_set_ids(b.member, &b.node_id, o->cluster, em);
    }
    if (rc != 0) {
        if (b.member != NULL) {
            (void)member_discard(b.member, NULL); /* so that a second try starts from nothing */
            b.member = NULL;
        }
        goto out;
    }
    ret->cluster_id = b.cluster_id;
    ret->node_id = b.node_id;
    hex_encode(b.root.fingerprint, PKI_HASH_BYTES, ret->root_fingerprint);
    (void)snprintf(ret->owner_dir, sizeof ret->owner_dir, "%s", b.owner_dir);
    (void)snprintf(ret->node_name, sizeof ret->node_name, "%s", b.node_name);
    (void)snprintf(ret->address, sizeof ret->address, "%s", b.address);
    memcpy(ret->invite_code, b.invite_code, sizeof ret->invite_code);
out:
    pki_wipe(b.invite_code, sizeof b.invite_code);
    buf_fini(&b.root_der);
    buf_fini(&b.issuer_der);
    buf_fini(&b.leaf_der);
    buf_fini(&b.entry);
    pki_key_free(b.root_key);
    pki_key_free(b.issuer_key);
    pki_key_free(b.node_key);
    member_free(b.member);
    free(b.owner_dir);
    return rc;
}
