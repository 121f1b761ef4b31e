/* `rap authority recover`, which works on the data directory of a stopped authority. */
#include "admin/cli/trust/cli_owner.h"
#include "admin/cli/cli_util.h"

#include "base/clock.h"
#include "base/text.h"
#include "pki/statement.h"

/* --- one entry --- */

static int sign_skip(struct cli *c, struct blob doc, struct cli_consent *ret)
{
    char hex[2 * ENTRY_SKIP_MAX + 1];
    uint8_t body[ENTRY_SKIP_MAX];
    uint8_t sig[PKI_SIG_BYTES];
    struct entry_skip s;
    struct owner_root owner;
    mp_find_str(doc, "statement", hex, sizeof hex);
    struct blob statement = blob_of(body, strlen(hex) / 2);
    if (hex_decode(hex, body, statement.len) != 0 ||
        msg_decode(&entry_skip_desc, MSG_STRICT, statement, &s) != 0 ||
        s.index != (uint64_t)mp_find_int(doc, "index")) {
        return cli_fail(c, -ERR_MALFORMED, NULL,
                        "nothing was signed with the root key: the statement to sign does not "
                        "match the entry shown from the Raft log");
    }
    int rc = owner_open(c, &s.cluster_id, NULL, &owner);
    if (rc == CLI_OK) {
        entry_skip_sign(owner.key, statement, sig);
        rc = cli_check_signed(c, owner.key);
        buf_add(&ret->statement, sig, sizeof sig);
        owner_close(&owner);
    }
    return rc;
}

static int consent_to_skip(struct cli *c, struct blob doc, struct cli_consent *ret)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "commands"));
    uint32_t n = mp_get_array(&r, UINT32_MAX);
    cli_note(c,
             "entry %lld of term %lld will be removed from the log of this authority. The entry "
             "contains:",
             (long long)mp_find_int(doc, "index"), (long long)mp_find_int(doc, "term"));
    for (uint32_t i = 0; i < n; i++) {
        struct blob name = mp_get_str(&r, 64);
        cli_note(c, "  %.*s", (int)name.len, (const char *)name.data);
    }
    if (n == 0) {
        cli_note(c, "  no readable commands");
    }
    cli_note(c,
             "  Skip this entry on every authority: an authority that keeps the entry stops at it");
    int rc = cli_confirm(c, "Skip this entry?");
    return rc != CLI_OK ? rc : sign_skip(c, doc, ret);
}

/* --- rap authority recover --- */

int cli_on_plan(void *data, struct blob doc, struct cli_consent *ret)
{
    struct cli_offline *o = data;
    buf_add(&o->doc, doc.data, doc.len);
    char kind[16];
    mp_find_str(doc, "kind", kind, sizeof kind);
    o->exit = (strcmp(kind, "skip") == 0 ? consent_to_skip : cli_consent)(o->c, doc, ret);
    o->signer = ret->signer;
    if (o->exit == CLI_OK && o->c->dry_run) {
        cli_note(o->c, "dry run: nothing was changed");
        return -ERR_CANCELED;
    }
    return o->exit == CLI_OK ? 0 : -ERR_CANCELED;
}

int cli_run_authority_recover(struct cli *c)
{
    struct cli_offline o = {.c = c, .exit = CLI_OK};
    struct errmsg em = ERRMSG_INIT;
    int64_t skip = 0;
    int rc = cli_get_count(c, "skip-entry", &skip);
    if (rc != CLI_OK) {
        return rc;
    }
    buf_init(&o.doc, 1u << 20);
    struct cli_recover recover = {.data_dir = c->data_dir,
                                  .reason = cli_get(c, "reason"),
                                  .skip_entry = (uint64_t)skip,
                                  .consent = cli_on_plan,
                                  .data = &o};
    int err = c->ops->recover(&recover, &em);
    rc = o.exit;
    if (err != 0 && err != -ERR_CANCELED) {
        rc = cli_fail_here(c, err, NULL, "recover", &em);
    }
    if (rc == CLI_OK) {
        out_doc(c, buf_blob(&o.doc));
        if (err == 0) {
            cli_note(
                c, "done: %s",
                skip != 0
                    ? "repeat this command on the other authorities, then start all authorities"
                    : "start this authority with `rap agent run`, then remove or restart the other "
                      "authorities");
        }
    }
    buf_fini(&o.doc);
    return rc;
}
