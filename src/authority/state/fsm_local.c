/* Whether root on an authority's host administers. As long as the owner says that it does not, every authority takes
 * decisions from people alone, who signed them (fsm_person.c), when it applies a command: a leader whose host is stolen
 * can make none up. Whatever follows from time, from what nodes report and from the owner's signature goes on. */
#include "authority/state/command.h"
#include "authority/state/fsm_local.h"

#include "pki/code_key.h"
#include "pki/statement.h"
#include "wire/right.h"
#include "wire/messages/access_msg.h"

/* --- who asks for what --- */

/* Who may ask is in the command's row (CMD_KINDS); command.h says where less, or other, is enough while people alone decide. */
static unsigned askers_of(uint64_t kind)
{
    unsigned who = cmd_kind_who(kind);
    return who == 0                       ? 0
           : command_of(kind)->alone != 0 ? command_of(kind)->alone
           : who == CMD_BY_OWNER          ? ALONE_ANYBODY
                                          : ((who & CMD_BY_ADMIN) != 0 ? ALONE_PERSON : 0) |
                                       ((who & CMD_BY_NODE) != 0 ? ALONE_NODE : 0) |
                                       ((who & CMD_BY_SYSTEM) != 0 ? ALONE_SYSTEM : 0);
}

bool local_may(uint64_t kind, struct blob actor_kind, struct blob actor_id, bool person)
{
    static const char token[] = ACTOR_TOKEN;
    const size_t len = sizeof token - 1;
    unsigned is = person                                           ? ALONE_PERSON
                  : blob_equal(actor_kind, blob_str(ACTOR_NODE))   ? ALONE_NODE
                  : blob_equal(actor_kind, blob_str(ACTOR_SYSTEM)) ? ALONE_SYSTEM
                  : blob_equal(actor_kind, blob_str(ACTOR_ADMIN)) && actor_id.len > len &&
                          memcmp(actor_id.data, token, len) == 0
                      ? ALONE_TOKEN
                      : 0;
    return (askers_of(kind) & (is | ALONE_ANYBODY)) != 0;
}

int fsm_local_check(struct fsm_ctx *x)
{
    return !x->v->local_read_only ||
                   local_may(x->cmd->kind, x->actor_kind, x->actor_id, x->person.id[0] != '\0')
               ? 0
               : fsm_refuse(x, -ERR_DENIED, WHY(local_admin_read_only), "%s", LOCAL_REFUSED_TEXT);
}

/* --- one-time codes --- */

static int code_exists(struct fsm_ctx *x, const uint8_t hash[PKI_HASH_BYTES])
{
    char text[HEX32];
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM admin_login_codes WHERE code_hash = ?");
    db_bind_text(st, fsm_hex(blob_of(hash, PKI_HASH_BYTES), text));
    return fsm_exists(st);
}

static bool code_signed(struct fsm_ctx *x, const struct device_bind *b)
{
    struct access_bind said = {.code_hash = b->code_hash, .public_key = b->public_key};
    struct buf bytes;
    CHECK(uuid_parse(x->cluster_id, &said.cluster_id) == 0);
    buf_init(&bytes, 256);
    msg_encode(&access_bind_desc, &said, &bytes);
    bool good = b->code_signature.len > 0 && pki_verify(b->code_key.data, ACCESS_CODE_DOMAIN,
                                                        buf_blob(&bytes), b->code_signature) == 0;
    buf_fini(&bytes);
    return good;
}

/* A code by its hash alone would be anybody's who reads the state. */
int fsm_local_code(struct fsm_ctx *x, const struct device_bind *b, uint8_t ret[PKI_HASH_BYTES])
{
    int rc = 0;
    if (b->code_key.len > 0) {
        code_key_hash(b->code_key.data, ret);
        rc = code_exists(x, ret);
    }
    if (rc > 0) {
        return code_signed(x, b)
                   ? 0
                   : fsm_refuse(
                         x, -ERR_BAD_SIGNATURE, WHY(login_code_proof_invalid),
                         "login refused: the invite code's signature is not for this device");
    }
    memcpy(ret, b->code_hash.data, PKI_HASH_BYTES);
    return rc < 0 || !x->v->local_read_only
               ? rc
               : fsm_refuse(x, -ERR_CODE_UNKNOWN, WHY_VARIANT(login_code_invalid, 2),
                            "the invite code is unknown, used or expired, or was created by a "
                            "version that is too old for this cluster; ask an administrator to "
                            "create a new code with `rap user code NAME`");
}

/* --- the setting --- */

int local_settings_get(struct db *state, unsigned level, struct local_settings *ret)
{
    *ret = (struct local_settings){.read_only = false};
    if (level < LEVEL_LOCAL_ADMIN) {
        return 0;
    }
    struct db_stmt *st = db_prepare(state, "SELECT read_only, seq FROM local_admin_settings");
    int rc = db_step(st);
    if (rc == 1) {
        ret->read_only = db_col_int(st, "read_only") != 0;
        ret->seq = db_col_int(st, "seq");
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}
