/* The program of a host: all that the client has (programs/client.c), and the server roles. */
#include "admin/server/terminal/shell.h"
#include "agent/access/keep.h"
#include "agent/access/ssh_verify.h"
#include "agent/host.h"
#include "agent/sandbox/profiles.h"
#include "agent/update/anchor.h"
#include "agent/update/launcher.h"
#include "agent/update/ssh_anchor.h"
#include "agent/workload/parent.h"
#include "agent/workload/parent_msg.h"
#include "authority/mirror/mirror.h"
#include "authority/mirror/mirror_read.h"
#include "client/ssh/ssh_recorder.h"
#include "node/acme/client_process.h"
#include "node/audit_feed/sender.h"
#include "node/front_process/process.h"
#include "node/gateway/gateway.h"
#include "node/node.h"
#include "package/build.h"
#include "package/handover.h"
#include "package/service.h"
#include "pki/library.h"
#include "programs/common.h"

static void doctor(const struct cli_doctor *o)
{
    node_doctor(o);
    node_doctor_gateway(o);
    node_doctor_acme(o);
}

static int join(const struct cli_join *o, bool *ret_pending, struct uuid *ret_node_id,
                struct errmsg *em)
{
    return program_join(o, host_report_capabilities, ret_pending, ret_node_id, em);
}

static int migrate(const struct cli_migrate *o, struct cli_migrated *ret, struct errmsg *em)
{
    struct mirror_migrated done;
    int rc = mirror_migrate(
        &(struct mirror_migrate){
            .dsn = o->dsn, .role = o->role, .cluster_id = o->cluster_id, .dry_run = o->dry_run},
        &done, em);
    *ret = (struct cli_migrated){.from = done.from, .to = done.to, .role_made = done.role_made};
    return rc;
}

static int read_mirror(const struct cli_mirror_read *o, struct errmsg *em)
{
    struct mirror_copy *c;
    int rc = mirror_read(&(struct mirror_read){.dsn = o->dsn,
                                               .cluster_id = o->cluster_id,
                                               .check_root = o->check_root,
                                               .data = o->data,
                                               .old_events = o->old_events},
                         &c, em);
    if (rc == 0) {
        rc = o->use(o->data, &c->backup, c->rows, em);
        mirror_copy_free(c);
    }
    return rc;
}

static int pin_host(const struct cli_pin *pin, bool new_membership, struct errmsg *em)
{
    return anchor_pin(HANDOVER_DIR, &pin->cluster_id, pin->root_fingerprint, new_membership, em);
}

/* The launcher decides whether a release stays, so it is always the package's program. Options may precede both words. */
static bool may_be_launcher(char **argv)
{
    bool agent = false;
    if (argv[0] == NULL || argv[1] == NULL ||
        (argv[1][0] != '-' && strcmp(argv[1], "agent") != 0)) {
        return false;
    }
    for (; *argv != NULL; argv++) {
        if (agent && strcmp(*argv, "run") == 0) {
            return true;
        }
        agent = agent || strcmp(*argv, "agent") == 0;
    }
    return false;
}

static const struct cli_ops ops = {
    .host_commands = cli_host_commands,
    .init = node_init,
    .migrate = migrate,
    .run = node_run,
    .check = node_check,
    .check_with_release = launcher_check,
    .launch_release = launcher_run,
    .join = join,
    .recover = node_recover,
    .restore = node_restore,
    .read_mirror = read_mirror,
    .doctor = doctor,
    .pin_host = pin_host,
    .ssh_proof_load = ssh_proof_load,
    .ssh_anchor_record = ssh_anchor_record,
    .ssh_anchor_check = ssh_anchor_check,
    .ssh_verify_answer = ssh_verify_answer,
    .start_service = service_start,
    .stop_service = service_stop,
    .check_backup = node_check_backup,
    .check_backup_audit = node_check_backup_audit,
    .confine = sandbox_enter_client,
};

int main(int argc, char **argv)
{
    /* These two processes must be the very program of their daemon. */
    const bool is_front = argc == 2 && strcmp(argv[1], FRONT_COMMAND) == 0;
    const bool is_acme = argc == 2 && strcmp(argv[1], ACME_COMMAND) == 0;
    if (!is_front && !is_acme && !may_be_launcher(argv)) {
        handover_exec(argv);
    }
    process_open_streams();
    if (build_is_portable()) {
        pki_library_ignore_host_config();
    }
    /* The user's shell must not inherit the limit on core dumps. */
    if (argc >= 5 && argc <= 7 && strcmp(argv[1], SSH_RECORDER_COMMAND) == 0) {
        return ssh_recorder_main(argv[2], argv[3], argv[4], argv[5], argc == 7 ? argv[6] : NULL);
    }
    process_keep_memory_private();
    if (is_front) {
        front_main();
    }
    if (is_acme) {
        return acme_process_main();
    }
    if (argc > 1 && strcmp(argv[1], "__keep") == 0) {
        return keep_main(argc, argv);
    }
    if (argc == 2 && strcmp(argv[1], PARENT_COMMAND) == 0) {
        return parent_main();
    }
    if (argc == 3 && strcmp(argv[1], GATEWAY_COMMAND) == 0) {
        return gateway_main(argv[2]);
    }
    if (argc == 2 && strcmp(argv[1], FEED_SENDER_COMMAND) == 0) {
        return feed_sender_main();
    }
    if (argc == 5 && strcmp(argv[1], SHELL_COMMAND) == 0) {
        return shell_main(argv[2], argv[3], argv[4]);
    }
    return program_main(argc, argv, &ops);
}
