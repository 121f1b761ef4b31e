#include "programs/common.h"

#include "agent/join.h"
#include "client/daemon/computer.h"
#include "client/oidc/platform_token.h"
#include "client/ssh/host_key.h"
#include "node/node.h"
#include "node/overlay/fallback.h"

struct joining {
    const struct cli_join *o;
    struct carrier carrier; /* of a host */
    bool told;
};

static void progress(void *data, enum join_event ev, const char *fingerprint_hex,
                     const char *join_id, const char *detail)
{
    const struct cli_join *o = ((struct joining *)data)->o;
    if (o->progress != NULL) {
        o->progress(o->data, (int)ev, fingerprint_hex, join_id, detail);
    }
}

static struct record_pipe *carry(void *data, struct member *m, const struct join_token *token)
{
    struct joining *j = data;
    struct fallback_settings settings;
    struct carrier_plan plan;
    if (j->o->carry != NULL) {
        return j->o->carry(j->o->data);
    }
    fallback_settings_load(m, j->o->https_fallback, &settings);
    return fallback_plan_of_token(&settings, token, &plan) ? carrier_open(&j->carrier, &plan)
                                                           : NULL;
}

static int save_fallback(void *data, struct member *m, bool over_https, struct errmsg *em)
{
    struct joining *j = data;
    struct carrier_report report;
    carrier_get_report(&j->carrier, &report);
    const bool used_proxy = over_https && report.proxy[0] != '\0';
    if (over_https) {
        fallback_mark_needed(m->data_dir);
    }
    if (over_https && !j->told && j->o->progress != NULL) {
        char *how = xasprintf("https://%s%s%s%s", report.address,
                              used_proxy ? " through proxy " : "", report.proxy,
                              used_proxy ? ", which is saved for the node" : "");
        j->o->progress(j->o->data, CLI_JOIN_OVER_HTTPS, "", "", how);
        j->told = true;
        free(how);
    }
    return fallback_settings_save(m, j->o->https_fallback, used_proxy, em);
}

int program_join(const struct cli_join *o, program_capabilities capabilities, bool *ret_pending,
                 struct uuid *ret_node_id, struct errmsg *em)
{
    struct joining j = {.o = o};
    struct carrier_report report;
    struct join_options options = {
        .data_dir = o->data_dir,
        .token = o->token,
        .token_len = o->token_len,
        .listen = o->listen,
        .advertise = o->advertise,
        .name = o->name,
        .roles = o->roles,
        .wait = o->wait,
        .again = o->again,
        .timeout_ms = o->timeout_ms,
        .capabilities = capabilities,
        .data = &j,
        .progress = progress,
        .carry = carry,
        .always_carry = fallback_is_forced(o->https_fallback),
        .get_id_token = platform_token_get,
        .reached = o->carry == NULL ? save_fallback : NULL,
    };
    const int rc = join_run(&options, ret_pending, ret_node_id, em);
    carrier_close(&j.carrier);
    carrier_get_report(&j.carrier, &report);
    if (o->fallback_failure != NULL) {
        *o->fallback_failure = (struct cli_fallback_failure){
            .code = carrier_failure_code(report.failure), .why = report.why};
    }
    return rc;
}

int program_main(int argc, char **argv, const struct cli_ops *ops)
{
    if (argc == 3 && strcmp(argv[1], COMPUTER_COMMAND) == 0) {
        return node_run_computer(argv[2]);
    }
    if (OS_HAS_TUN && (argc == 2 || argc == 3) && strcmp(argv[1], NAMES_COMMAND) == 0) {
        return cli_names_main(argc, argv, ops);
    }
    if (OS_HAS_TUN && argc == 3 && strcmp(argv[1], KEEPER_COMMAND) == 0) {
        return cli_keeper_main(argv[2], ops);
    }
    if ((argc == 5 || argc == 6) && strcmp(argv[1], HOST_KEY_COMMAND) == 0) {
        return host_key_main(argv[2], argv[3], argv[4], argv[5]);
    }
    return cli_main(argc, argv, ops);
}
