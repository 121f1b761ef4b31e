/* What the files of the command line share. One table (cli_table.c) yields parsing, help,
 * completions and the man page. */
#ifndef RAP_ADMIN_CLI_PRIV_H
#define RAP_ADMIN_CLI_PRIV_H

#include "admin/cli/cli.h"
#include "package/instance.h"
#include "base/buf.h"
#include "wire/mp.h"

#include <stdatomic.h>

/* Exit codes. Scripts rely on them: none changes its meaning. */
enum cli_exit {
    CLI_OK = 0,
    CLI_FAILED = 1,
    CLI_USAGE = 2,
    CLI_NOT_FOUND = 3,
    CLI_DENIED = 4,
    CLI_CONFLICT = 5,
    CLI_UNREACHABLE = 6,
    CLI_TIMED_OUT = 7,
    CLI_DEGRADED = 8,
};

#define CLI_DATA_DIR "/var/lib/rap"

struct join_token;
struct method;
struct method_field;
struct remote;
struct pki_cert;
struct pki_key;

struct cli_opt {
    const char *name;
    const char *value; /* what to call the value in help; NULL: a flag */
    const char *help;
    bool required;
    bool many;
};

enum cli_flags {
    CLI_READS = 1,    /* --stale */
    CLI_MUTATES = 2,  /* --dry-run */
    CLI_LISTS = 4,    /* --limit, --cursor */
    CLI_OFFLINE = 8,  /* does not talk to the daemon */
    CLI_NO_WAIT = 16, /* --no-wait */
    CLI_ROLES = 32,   /* help lists the roles there are */
    CLI_TABLE = 64,   /* --wide; CLI_LISTS has it too */
    /* What follows the first operand is another program's (ssh), and its -x before it. */
    CLI_REST = 128,
    CLI_FIELDS = 256,   /* the options of its method, too, which come first */
    CLI_CONFIRMS = 512, /* --password-file; with CLI_MUTATES there is one, unless CLI_OFFLINE */
    CLI_MORE = 2048,    /* the last operand may stand there several times: c->more */
    CLI_CLIENT = 1024,  /* what follows `--` after the operand is another program's */
    /* Features that a program may lack (cli_features.h). */
    CLI_HOST = 4096,      /* server roles, which the client does not have */
    CLI_SUBNETS = 8192,   /* subnets and exit nodes */
    CLI_NAMES = 16384,    /* *.rap names */
    CLI_INTERNAL = 32768, /* listed only by `rap help internals` (commands/forms.c) */
};

#define CLI_OPERANDS_MAX 3
#define CLI_MORE_MAX 256
struct cli_cmd {
    const char *noun;
    const char *verb;     /* one or two words; NULL: the noun is the whole command */
    const char *operands; /* "ID", "N ROLE", "[N]" */
    const char *summary;
    const char *details; /* for help and man; NULL ok */
    unsigned flags;
    int (*run)(struct cli *c);  /* NULL with CLI_HOST, and if this system lacks the command */
    const struct cli_opt *opts; /* ends with a NULL name */
};
/* All there are, the verbs of a noun together; ends with a NULL noun. */
const struct cli_cmd *cli_commands(void);
extern const struct cli_opt cli_no_options[];
size_t cli_opts_count(const struct cli_opt *opts);
/* Returns an empty list with room for `count` options. It lasts as long as the command table. */
struct cli_opt *cli_opts_new(size_t count);
/* The name of a method's command, such as "subnet list" for vpn.list (cli_method.c). */
const char *cli_method_command_name(const struct method *m);
/* The command that follows from a method. */
bool cli_method_has_command(const struct method *m);
void cli_from_method(const struct method *m, struct cli_cmd *ret);
/* The name of a field's option, without the leading dashes. The caller frees it. */
char *cli_option_name(const struct method_field *f);
/* The options among its fields, followed by `more`. */
const struct cli_opt *cli_method_opts(const struct method *m, const struct cli_opt *more);
/* Whether a command is for this method: a noun that is a whole command stands for all its methods. */
bool cli_is_of_method(const struct cli_cmd *cmd, const struct method *m);
/* The first method of a command. */
const struct method *cli_method_of(const struct cli_cmd *cmd);
int cli_run_method(struct cli *c);
/* The `show` of a noun that has no method for it. Runs the noun's `list`, which calls out_entry. */
int cli_run_show_entry(struct cli *c);
extern const struct cli_opt cli_common[]; /* every command's; ends with a NULL name */
/* The options a command takes besides its own and cli_common, by flag; NULL when it does not. */
const struct cli_opt *cli_flag_opt(unsigned flags, size_t i);

#define CLI_GIVEN_MAX 64
struct cli_given {
    const struct cli_opt *opt;
    const char *value; /* "" for flags */
    unsigned line;     /* of c->config where it stands; 0: on the command line */
};
struct cli {
    const struct cli_ops *ops;
    FILE *out, *err, *in;
    const struct cli_cmd *cmd;
    const char *data_dir;
    bool json, yes, no_input, stale, dry_run;
    bool colour;        /* stdout is a terminal that wants colour */
    bool hurry;         /* an answer that does not come in time is not worth waiting for */
    bool wide;          /* every column, ids in full */
    size_t columns;     /* of the terminal that stdout is; 0: it is none */
    bool timeout_given; /* by option or environment */
    uint32_t timeout_ms;
    const char *operands[CLI_OPERANDS_MAX]; /* NULL when not given */
    const char *entry;                      /* the only entry that a list prints; NULL: all */
    const char *more[CLI_MORE_MAX];
    size_t more_count;
    char **rest; /* CLI_REST, CLI_CLIENT: ends with a NULL; NULL: nothing was given */
    struct cli_given given[CLI_GIVEN_MAX];
    size_t given_count;
    struct buf passphrase;    /* the bytes of --passphrase-file: a stream is read once */
    struct buf typed_phrase;  /* the passphrase that the user has typed to open a key */
    const char *config;       /* the configuration file that was read; NULL: none */
    struct remote *remote;    /* remote.h: an authority elsewhere; NULL: the node of this host */
    uint32_t retry_after_ms;  /* client_once: the delay that the last request must observe */
    bool proxy_told;          /* that it goes by a proxy, and does not arrive */
    bool as_host;             /* no user is logged in, so requests use the host's own grants */
    bool outlives_login;      /* a background program, which also runs with an expired login */
    bool own_dir;             /* data_dir was not named: it is the service's, if there is one */
    struct instance instance; /* of --instance; its name is "" without that option */
    const atomic_bool *gone;  /* true once the caller has stopped waiting; may be NULL */
    /* Hears each failure that is said, as JSON has it; NULL ok. */
    void (*failed)(void *data, const char *code, const char *detail, const char *next);
    void *failed_data;
    /* Returns a new string that replaces the detail of an API error; NULL ok. */
    char *(*reword)(void *data, const char *detail);
    void *reword_data;
    const char *expected_reason; /* the caller handles an API error with this reason; NULL: none */
    const char *
        newer_field; /* the same for the refusal of this field, a JSON pointer, which 0.4.0 lacks */
    const char *reason; /* of the failure that cli_fail prints as JSON; NULL: none */
};

/* cli_main on given streams. */
int cli_main_on(int argc, char **argv, const struct cli_ops *ops, FILE *in, FILE *out, FILE *err);

/* Reads the command line as cli_main does, and runs `run` instead of the command: for programs in the background. */
int cli_as(int argc, char **argv, const struct cli_ops *ops,
           int (*run)(struct cli *c, const char *arg), const char *arg);

/* The last value given, "" for a flag, NULL when absent. */
const char *cli_get(const struct cli *c, const char *name);
/* nth value of an option that may be given many times; NULL past the end. */
const char *cli_get_nth(const struct cli *c, const char *name, size_t nth);
/* A duration option in ms: 0 and *ret unchanged when absent. CLI_USAGE with a message when bad. */
int cli_get_duration(struct cli *c, const char *name, int64_t *ret_ms);
int cli_get_count(struct cli *c, const char *name, int64_t *ret);

/* --- saying things (stderr) and ending --- */
/* Each prints and returns the exit code. next: what to do now; NULL: a text by code. */
int cli_usage(struct cli *c, const char *next, const char *fmt, ...) PRINTF_LIKE(3, 4);
int cli_fail(struct cli *c, int rc, const char *next, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* As cli_fail, with the advice on the same line. If next is NULL, the detail ends with the advice. */
int cli_fail_in_one_line(struct cli *c, int rc, const char *next, const char *detail);
/* As cli_fail, where no login was found. Under sudo, the advice says that logins are per Unix user.
 * cli_fail does the same for -ERR_NOT_LOGGED_IN and, with as_host, for -ERR_NO_GRANT. */
int cli_fail_no_login(struct cli *c, int rc, const char *next, const char *detail);
/* As cli_fail, for what went wrong on this host (cli_ops). */
int cli_fail_here(struct cli *c, int rc, const char *next, const char *what,
                  const struct errmsg *em);
/* An answer of the API that is not a success: doc is the problem (or empty). */
int cli_problem(struct cli *c, int rc, struct blob doc);
/* Whether the problem concerns the field with this JSON pointer. */
bool cli_problem_is_at(struct blob doc, const char *pointer);
void cli_note(struct cli *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Asks on the terminal: 0 to go on. With --yes or --dry-run no question; CLI_USAGE when there is
 * nobody to ask; CLI_FAILED when the answer is no. */
int cli_confirm(struct cli *c, const char *question);

/* --- cli_secret.c: what people hand over in files ("-": standard input). Exit codes --- */
/* What is typed after the prompt, without showing it. ret: initialised by the caller, who wipes it. False: nobody is there
 * to type. */
bool cli_ask_hidden(struct cli *c, const char *prompt, struct buf *ret);
/* Reads one line from standard input, as UTF-8 and without its end. Only a terminal gets the prompt. Returns false if the line is
 * empty or the input has ended. */
bool cli_read_line(struct cli *c, const char *prompt, char *ret, size_t size);
/* One value: a report, a passphrase. The caller wipes ret. */
int cli_read_value(struct cli *c, const char *path, size_t max, struct buf *ret);
/* What a command has come to. For people it is the answer, on stdout; beside JSON a note. */
void cli_tell(struct cli *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* The join token: the operand, in --token-file or on standard input. */
int cli_read_token(struct cli *c, struct join_token *ret);
/* The passphrase for a new root key: that of --passphrase-file or RAP_OWNER_PASSPHRASE, or else the one that the user has
 * typed for the old key. It is empty only if there is none of these. The caller wipes ret. */
int cli_new_passphrase(struct cli *c, struct buf *ret);
/* A root key of the owner's, with the passphrase from there or, if it must, from the terminal. */
int cli_load_root_key(struct cli *c, const char *path, struct pki_key **ret);
bool pkcs11_is_uri(const char *text); /* NULL-safe */
/* Finds the key that a URI of RFC 7512 selects. pki_key_save then writes the URI without its pin-value. */
int pkcs11_key_open(struct cli *c, const char *uri, struct pki_key **ret);
/* Reports pki_key_error. Call it after signing with a root key. */
int cli_check_signed(struct cli *c, const struct pki_key *key);

/* Options of the service's node. */
#define CLI_SERVICE_CONFIG "/etc/rap/rap.yaml"
/* After a membership was made in the service's own data directory: the service runs, now and after each boot. Not so
 * with --no-service, with another directory, or where there is no such service. Exit code. */
int cli_start_service(struct cli *c, bool *ret_runs);
/* Lets the releases of this cluster update the host's programs. Does nothing unless root works on the host's first
 * membership. The pin must come from root's own input, never from the daemon. A failure is only a warning. */
void cli_pin_host(struct cli *c, const struct cli_pin *pin, bool new_membership);
/* The same with the pin of a token. On an existing member, a token of another root CA than the node's is ignored. */
void cli_pin_host_to_token(struct cli *c, const struct join_token *token, bool new_membership);
/* Whether root runs this command on the data directory of the packaged service. */
bool cli_may_pin_host(const struct cli *c);

/* --- the commands, a file a noun --- */
int cli_run_init(struct cli *c);
int cli_run_agent(struct cli *c); /* cli_agent.c */
int cli_run_alert_send(struct cli *c);
/* Refuses invalid alert addresses and URLs. A node still starts with them, and reports that its notifications fail. */
int cli_alert_check_options(struct cli *c, const struct cli_run *o);
/* As root, becomes the user who owns the data directory. Returns that user's name, or NULL if nothing changed. */
const char *cli_become_owner(const char *data_dir);
int cli_run_join(struct cli *c);
int cli_run_status(struct cli *c);
int cli_run_doctor(struct cli *c);
int cli_run_login(struct cli *c);
int cli_run_logout(struct cli *c);
int cli_run_factor_list(struct cli *c);
int cli_run_factor_add(struct cli *c);
int cli_run_factor_codes(struct cli *c);
int cli_run_factor_remove(struct cli *c);
int cli_run_whoami(struct cli *c);
int cli_run_connect(struct cli *c);
int cli_run_kept(struct cli *c);
int cli_run_disconnect(struct cli *c);
int cli_run_ssh(struct cli *c);
int cli_run_ssh_config(struct cli *c);
int cli_run_team_member(struct cli *c);
int cli_run_resource_create(struct cli *c);
int cli_run_resource_jwks(struct cli *c);
int cli_run_grant_create(struct cli *c);
int cli_run_resource_label(struct cli *c);
int cli_run_grant_named(struct cli *c);
int cli_run_team_create(struct cli *c);
int cli_run_organization_panel(struct cli *c);
int cli_run_team_show(struct cli *c);
int cli_run_robot_run(struct cli *c);
int cli_run_idp_create(struct cli *c);
int cli_run_idp_set(struct cli *c);
int cli_run_idp_keys(struct cli *c);
int cli_run_idp_test(struct cli *c);
int cli_run_idp_ask(struct cli *c);
int cli_run_ssh_server_on(struct cli *c);
int cli_run_ssh_server_off(struct cli *c);
int cli_run_ssh_server_keys(struct cli *c);
int cli_run_user_create(struct cli *c);
int cli_run_user_code(struct cli *c);
int cli_run_device_add(struct cli *c);
int cli_run_device_config(struct cli *c);
int cli_run_device_revoke(struct cli *c);
int cli_run_user_reset(struct cli *c);
int cli_run_session_list(struct cli *c);
int cli_run_mesh_map(struct cli *c);
int cli_run_token_create(struct cli *c);
int cli_run_context_list(struct cli *c);
int cli_run_context_use(struct cli *c);
int cli_run_user_role(struct cli *c);
int cli_run_user_show(struct cli *c);
int cli_run_token_show(struct cli *c);
int cli_run_token_revoke(struct cli *c);
int cli_run_device_approve(struct cli *c);
int cli_run_request_approve(struct cli *c);
int cli_run_authority_add(struct cli *c);
int cli_run_authority_renew(struct cli *c);
int cli_run_authority_anchor(struct cli *c);
int cli_run_authority_remove(struct cli *c);
int cli_run_authority_demote(struct cli *c);
int cli_run_authority_promote(struct cli *c);
int cli_run_authority_transfer(struct cli *c);
int cli_run_authority_recover(struct cli *c);
int cli_run_authority_backup(struct cli *c);
int cli_run_authority_verify(struct cli *c);
int cli_run_authority_restore(struct cli *c);
int cli_run_vpn_create(struct cli *c);
int cli_run_vpn_show(struct cli *c);
int cli_run_vpn_join(struct cli *c);
int cli_run_vpn_fence(struct cli *c);
int cli_run_workload_apply(struct cli *c);
int cli_run_workload_history(struct cli *c);
int cli_run_workload_revert(struct cli *c);
int cli_run_workload_restart(struct cli *c);
int cli_run_workload_show(struct cli *c);
int cli_run_workload_start(struct cli *c);
int cli_run_session_watch(struct cli *c);
int cli_run_session_delete_recording(struct cli *c);
int cli_run_session_show(struct cli *c);
/* Says on standard error why the recording of this session is, or may be, incomplete. */
void cli_note_recording_gaps(struct cli *c, struct blob session);
int cli_run_ui(struct cli *c);
int cli_run_workload_logs(struct cli *c);
int cli_run_workspace_open(struct cli *c);
int cli_run_workspace_close(struct cli *c);
int cli_run_release_keys(struct cli *c);
int cli_run_release_inspect(struct cli *c);
int cli_run_release_sign(struct cli *c);
int cli_run_release_add(struct cli *c);
int cli_run_rollout_show(struct cli *c);
int cli_run_fault_inject(struct cli *c);
int cli_run_fault_list(struct cli *c);
int cli_run_fault_run(struct cli *c);
int cli_run_fault_clear(struct cli *c);
int cli_run_fault_check(struct cli *c);
int cli_run_cluster_update(struct cli *c);
int cli_run_cluster_show(struct cli *c);
int cli_run_cluster_list(struct cli *c);
int cli_run_proxy(struct cli *c);
int cli_run_names(struct cli *c);
int cli_run_desktop(struct cli *c);
int cli_run_partition_promote(struct cli *c);
int cli_run_partition_divergence(struct cli *c);
int cli_run_partition_merge(struct cli *c);
int cli_run_split_begin(struct cli *c);
int cli_run_split_show(struct cli *c);
int cli_run_split_report(struct cli *c);
int cli_run_split_finish(struct cli *c);
int cli_run_split_cancel(struct cli *c);
int cli_run_cluster_memberships(struct cli *c);
int cli_run_trust_show(struct cli *c);
int cli_run_trust_rotate(struct cli *c);
int cli_run_mirror_enable(struct cli *c);
int cli_run_mirror_disable(struct cli *c);
int cli_run_mirror_status(struct cli *c);
int cli_run_mirror_verify(struct cli *c);
int cli_run_mirror_rebuild(struct cli *c);
int cli_run_mirror_migrate(struct cli *c);
int cli_run_audit_list(struct cli *c);
int cli_run_audit_verify(struct cli *c);
int cli_run_audit_export(struct cli *c);
int cli_run_feed_create(struct cli *c);
int cli_run_version(struct cli *c);
int cli_run_completion(struct cli *c);
int cli_run_help(struct cli *c);

/* Writes one of them to out. name: bash, zsh, fish, powershell, man, markdown, config; false: no such thing. */
bool cli_generate(const struct cli_ops *ops, const char *name, FILE *out);
void cli_help_short(FILE *out, const struct cli_ops *ops);
void cli_help_command(struct cli *c, const struct cli_cmd *cmd);
/* `rap completion values WORDS...`: cli_names.c. */
int cli_complete(struct cli *c, int count, char **words);
/* An option of a command (NULL: of every command) by its name; NULL when it has none. */
const struct cli_opt *cli_find_opt(const struct cli_cmd *cmd, const char *name, size_t len);
/* NULL when unknown. verb may be NULL. */
const struct cli_cmd *cli_find(const char *noun, const char *verb);

#endif
