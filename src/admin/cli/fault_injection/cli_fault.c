/* Faults that people inject into their own cluster, to see it bear them. */
#include "admin/cli/trust/cli_owner.h"
#include "admin/cli/cli_util.h"

#include "pki/statement.h"
#include "wire/messages/fault_msg.h"
#include "wire/method.h"
#include "base/quantity.h"

/* --- whether there may be any --- */

/* The next permit, signed here. */
static int put_permit(struct cli *c, struct util_body *body)
{
    struct buf cluster;
    struct owner_root owner = {.key = NULL};
    struct fault_permit permit;
    uint8_t sig[PKI_SIG_BYTES];
    int rc = util_fetch(c, "/v1/cluster", NULL, &cluster);
    permit.seq = (uint64_t)mp_find_int(buf_blob(&cluster), "faults_seq") + 1;
    buf_fini(&cluster);
    rc = rc != CLI_OK ? rc : util_own_cluster(c, &permit.cluster_id);
    rc = rc != CLI_OK ? rc : owner_open(c, &permit.cluster_id, NULL, &owner);
    if (rc == CLI_OK) {
        fault_permit_sign(owner.key, &permit, sig);
        rc = cli_check_signed(c, owner.key);
        mp_doc_int(&body->w, &body->d, "seq", (int64_t)permit.seq);
        mp_doc_hex(&body->w, &body->d, "signature", blob_of(sig, sizeof sig));
    }
    owner_close(&owner);
    return rc;
}

int cli_fault_allow(struct cli *c, const char *word)
{
    struct buf path;
    struct util_body body;
    bool allow = strcmp(word, "allow") == 0;
    if (!allow && strcmp(word, "forbid") != 0) {
        return cli_usage(c, NULL, "--faults must be allow or forbid");
    }
    util_path(&path, "/v1/faults", NULL, "");
    util_body_begin(&body);
    mp_doc_bool(&body.w, &body.d, "allowed", allow);
    int rc = allow ? put_permit(c, &body) : CLI_OK;
    if (rc == CLI_OK) {
        rc = util_mutate(
            c, "PATCH", &path, util_body_end(&body),
            allow ? "Allowed fault injection. Administrators can now run `rap fault inject`."
                  : "Forbade fault injection and cleared all active faults.");
    }
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

/* --- inject, list, clear --- */

/* "a1,a2" or several --nodes, as they were typed. */
static void put_nodes(struct cli *c, struct util_body *body, const char *option)
{
    uint32_t n = 0;
    const char *value;
    if (cli_get(c, option) == NULL) {
        return;
    }
    mp_doc_key(&body->w, &body->d, option);
    size_t at = mp_list_begin(&body->w);
    while ((value = cli_get_nth(c, option, n)) != NULL) {
        mp_put_str(&body->w, value);
        n++;
    }
    mp_list_end(&body->w, at, n);
}

int cli_run_fault_inject(struct cli *c)
{
    static const struct {
        const char *option, *key;
        bool may_be_duration;
    } texts[] = {{"amount", "amount", true}, {"for", "for", true}, {"why", "reason", false}};
    struct buf path;
    struct util_body body;
    int64_t ms;
    int rc = cli_get_duration(c, "for", &ms);
    if (rc != CLI_OK) {
        return rc;
    }
    util_path(&path, "/v1/faults", NULL, "");
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "kind", c->operands[0]);
    put_nodes(c, &body, "nodes");
    put_nodes(c, &body, "from");
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        const char *text = cli_get(c, texts[i].option);
        if (text != NULL) {
            mp_doc_str(&body.w, &body.d, texts[i].key,
                       texts[i].may_be_duration ? QUANTITY_API_DURATION(text) : text);
        }
    }
    if (cli_get(c, "one-way") != NULL) {
        mp_doc_bool(&body.w, &body.d, "one_way", true);
    }
    util_put_force(c, &body);
    struct buf nodes;
    buf_init(&nodes, CLI_PATH_MAX);
    for (size_t i = 0; cli_get_nth(c, "nodes", i) != NULL; i++) {
        buf_addf(&nodes, "%s%s", i == 0 ? "" : ",", cli_get_nth(c, "nodes", i));
    }
    rc = util_mutate(c, "POST", &path, util_body_end(&body),
                     "Injected a %s fault on %s for %s. The fault starts within a second. Run `rap "
                     "fault clear` to end it early.",
                     c->operands[0], buf_cstr(&nodes), cli_get(c, "for"));
    buf_fini(&nodes);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

int cli_run_fault_list(struct cli *c)
{
    struct out_col cols[OUT_COLS_MAX];
    size_t n = cli_method_cols(method_find("fault.list"), cols);
    bool all = cli_get(c, "all") != NULL;
    c->stale = true; /* asked in the middle of a fault, when there may be no majority */
    struct out_list list = {all ? "/v1/faults" : "/v1/faults?status=on", cols, n, false,
                            "No active faults."};
    return out_list(c, &list);
}

static void print_cleared(struct cli *c, const char *id, struct blob answer)
{
    char nodes[512];
    util_done(c, answer, "Cleared %s%s.", id == NULL ? "all faults" : "fault ",
              id == NULL ? "" : id);
    if (c->json || c->dry_run) {
        return;
    }
    mp_find_str(answer, "not_reached", nodes, sizeof nodes);
    /* The answer to a repeated request comes from the log, which does not record these nodes. */
    if (mp_find(answer, "not_reached").len == 0) {
        cli_note(c, "the faults may continue on unreachable nodes until they expire");
    } else if (nodes[0] != '\0') {
        cli_note(c, "the faults continue until they expire on these unreachable nodes: %s", nodes);
    }
}

int cli_run_fault_clear(struct cli *c)
{
    struct buf path;
    struct util_body body;
    util_path(&path, "/v1/faults/clear", NULL, "");
    util_body_begin(&body);
    if (c->operands[0] != NULL) {
        mp_doc_str(&body.w, &body.d, "id", c->operands[0]);
    }
    if (cli_get(c, "why") != NULL) {
        mp_doc_str(&body.w, &body.d, "reason", cli_get(c, "why"));
    }
    const char *id = c->operands[0];
    AUTO_BUF(answer, CLIENT_DOC_MAX);
    int rc = client_send(c, "POST", &path, util_body_end(&body), &answer);
    if (rc == CLI_OK) {
        print_cleared(c, id, buf_blob(&answer));
    } else if ((rc == CLI_UNREACHABLE || rc == CLI_TIMED_OUT) && !c->dry_run) {
        cli_note(c, "the faults may still be active; wait for them to expire, or run `rap fault "
                    "clear` on each authority, which stops them there even without a quorum");
    }
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}
