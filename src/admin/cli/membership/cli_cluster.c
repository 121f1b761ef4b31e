/* `rap cluster update`. */
#include "admin/cli/trust/cli_owner.h"
#include "admin/cli/ca_option.h"

#include "pki/statement.h"
#include "wire/nouns/acme.h"

/* The owner's next order, signed here. */
static int put_order(struct cli *c, bool read_only, struct util_body *body)
{
    struct buf cluster;
    struct owner_root owner = {.key = NULL};
    struct local_order order = {.read_only = read_only};
    uint8_t sig[PKI_SIG_BYTES];
    int rc = util_fetch(c, "/v1/cluster", NULL, &cluster);
    order.epoch = (uint64_t)mp_find_int(buf_blob(&cluster), "epoch");
    order.seq = (uint64_t)mp_find_int(buf_blob(&cluster), "local_admin_seq") + 1;
    buf_fini(&cluster);
    rc = rc != CLI_OK ? rc : util_own_cluster(c, &order.cluster_id);
    rc = rc != CLI_OK ? rc : owner_open(c, &order.cluster_id, NULL, &owner);
    if (rc == CLI_OK) {
        local_order_sign(owner.key, &order, sig);
        rc = cli_check_signed(c, owner.key);
        mp_doc_bool(&body->w, &body->d, "read_only", read_only);
        mp_doc_int(&body->w, &body->d, "seq", (int64_t)order.seq);
        mp_doc_hex(&body->w, &body->d, "signature", blob_of(sig, sizeof sig));
    }
    owner_close(&owner);
    return rc;
}

static int set_local_admin(struct cli *c, const char *word)
{
    struct buf path;
    struct util_body body;
    bool read_only = strcmp(word, "read-only") == 0;
    if (!read_only && strcmp(word, "full") != 0) {
        return cli_usage(c, NULL, "--local-admin must be read-only or full");
    }
    util_path(&path, "/v1/cluster/local-admin", NULL, "");
    util_body_begin(&body);
    int rc = put_order(c, read_only, &body);
    if (rc == CLI_OK) {
        rc = util_mutate(
            c, "PATCH", &path, util_body_end(&body),
            read_only ? "Made the local admin socket read-only and invalidated all unused invite "
                        "codes, and all keys and rules of service accounts. To make changes, log "
                        "in with `rap login https://AUTHORITY`."
                      : "Made the local admin socket writable. Root on an authority can make "
                        "changes again.");
    }
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

static int update_settings(struct cli *c)
{
    AUTO_BUF(ca, ACME_CA_MAX);
    const char *file = cli_get(c, "acme-ca");
    const int rc = file != NULL && strcmp(file, "none") == 0
                       ? CLI_OK
                       : cli_read_ca_option(c, "acme-ca", &ca);
    if (rc != CLI_OK) {
        return rc;
    }
    return cli_run_method(c);
}

int cli_run_cluster_update(struct cli *c)
{
    static const struct {
        const char *option;
        int (*run)(struct cli *c, const char *word);
    } decisions[] = {{"faults", cli_fault_allow}, {"local-admin", set_local_admin}};
    size_t given = 0;
    size_t others = 0;
    for (size_t i = 0; i < ARRAY_SIZE(decisions); i++) {
        given = cli_get(c, decisions[i].option) != NULL ? i + 1 : given;
        others += cli_get(c, decisions[i].option) != NULL;
    }
    if (given == 0) {
        return update_settings(c);
    }
    for (const struct cli_opt *o = c->cmd->opts; strcmp(o->name, decisions[0].option) != 0; o++) {
        others += cli_get(c, o->name) != NULL;
    }
    const char *option = decisions[given - 1].option;
    return others > 1
               ? cli_usage(
                     c, NULL,
                     "--%s cannot be combined with other settings; change it in a separate command",
                     option)
               : decisions[given - 1].run(c, cli_get(c, option));
}
