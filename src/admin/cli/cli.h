/* The command line: a client of the API, plus a few commands that work on the data directory
 * itself and are given in by main. It sees base, wire and pki only. */
#ifndef RAP_ADMIN_CLI_H
#define RAP_ADMIN_CLI_H

#include "base/buf.h"
#include "base/err.h"
#include "base/id.h"
#include "pki/login_code.h"
#include "wire/http/proxied.h"
#include "wire/token.h"

struct cluster_update;
struct cli_init {
    const char *data_dir, *cluster, *name, *listen, *advertise, *owner_dir,
        *passphrase;                   /* NULL ok */
    const char *factors;               /* the MFA policy; NULL: optional */
    const char *admin;                 /* the name of the first administrator; NULL: none */
    const struct cluster_update *acme; /* its ACME fields apply; NULL: none */
    struct pki_key *root_key;          /* init frees it; NULL: generate one */
};
struct cli_init_result {
    struct uuid cluster_id, node_id;
    char root_fingerprint[65];
    char owner_dir[4096];
    char node_name[NAME_MAX_BYTES + 1];
    char address[ADDRESS_MAX_BYTES + 1];   /* what others are told to dial */
    char invite_code[LOGIN_CODE_TEXT_MAX]; /* of the first administrator; "": none */
};
struct cli_migrate {
    const char *dsn, *role, *cluster_id; /* cluster_id may be NULL */
    bool dry_run;
};
struct cli_migrated {
    int from, to; /* schema versions */
    bool role_made;
};
/* What a configuration that was read again says. */
struct cli_reloaded {
    bool overlay, synthetic;
    char later[256]; /* the options that changed and wait for a restart */
};
struct cli_run {
    const char *data_dir;
    uint32_t heartbeat_ms, election_ms; /* Raft; 0 = default */
    uint32_t agent_heartbeat_ms;        /* 0 = default */
    uint32_t mirror_check_ms;           /* 0 = default */
    uint32_t audit_kept;                /* events in memory; 0 = default */
    bool synthetic;                     /* answer test traffic */
    uint32_t enroll_per_second;         /* from one source address; 0 = default */
    const char *metrics;                /* loopback address for GET /metrics; NULL: off */
    const char *health;                 /* IP:PORT for health checks in plain HTTP; NULL: off */
    const char *api;                    /* IP:PORT for the API over HTTPS; NULL: off */
    const char *api_cert, *api_key; /* PEM files for browsers; NULL: the node's own certificate */
    const char *apps_domain;        /* of web applications; NULL: by the certificate */
    const char *acme_eab;           /* the file with an external account binding; NULL: none */
    const char *api_url;            /* what people type for it; NULL: by the certificate */
    const char *packages_url;       /* the mirror for new hosts; NULL: they download from here */
    struct proxies api_proxies;     /* who may say for whom it speaks */
    const char
        *web; /* IP:PORT where a web ingress serves people; NULL: port 443, and 80 leads there */
    bool overlay;                   /* relayed paths, off by default */
    const char *listen, *advertise; /* from now on; NULL: as before */
    const char *authority; /* where to ask too, "HOST:PORT,..."; from now on; NULL: as before */
    const char *https_fallback; /* wire/http/fallback_addresses.h; NULL: as `rap join` saved it */
    const char *socket_group;   /* may use the API too; NULL: the daemon's user alone */
    const char *secrets_dir, *secrets_program; /* for services behind this node; NULL: none */
    bool pod_service_account;  /* resources may use the credential pod:serviceaccount */
    const char *wireguard;     /* HOST:PORT of the WireGuard gateway; NULL: not set */
    const char *wireguard_dns; /* its resolvers; NULL: those of the host */
    const char *wireguard_devices, *wireguard_services; /* its two networks */
    /* Who is told of alerts, and how (rap alert send); NULL: not so. */
    const char *alert_mail, *alert_smtp, *alert_smtp_login, *alert_from;
    const char *alert_webhook, *alert_webhook_format, *alert_webhook_key, *alert_program;
    /* SIGHUP: reads the configuration file again and applies what concerns the log. On an error nothing changes.
     * NULL: there is none. */
    int (*reload)(void *data, struct cli_reloaded *ret, struct errmsg *em);
    void *data;
};
/* What a node opens for others, and cannot open. */
struct cli_door {
    const char *name, *at, *why;
    int rc; /* -ERR_BUSY: somebody has it, perhaps the node itself */
};
typedef void (*cli_door_closed)(void *data, const struct cli_door *d);
/* As enum join_event. */
enum cli_join_event {
    CLI_JOIN_CONNECTING,
    CLI_JOIN_SUBMITTED, /* the fingerprint and the join id are known */
    CLI_JOIN_PENDING,
    CLI_JOIN_APPROVED,
    CLI_JOIN_WAITING,
    CLI_JOIN_AUTO_APPROVING, /* replaces CLI_JOIN_SUBMITTED when no administrator has to act */
    CLI_JOIN_GETTING_ID_TOKEN,
    CLI_JOIN_DEFERRED,
    CLI_JOIN_OVER_HTTPS, /* the detail says how */
};
/* Why the HTTPS fallback failed. */
struct cli_fallback_failure {
    const char *code; /* NULL: it did not fail */
    struct errmsg why;
};
struct cli_join {
    const char *data_dir, *token, *listen, *advertise, *name;
    size_t token_len;
    const char *const *roles;
    bool wait, again;
    uint32_t timeout_ms;
    void (*progress)(void *data, int event, const char *fingerprint_hex, const char *join_id,
                     const char *detail); /* event: enum cli_join_event */
    /* A pipe for packets to an authority, when none answers over UDP (client/https/carrier.h); or NULL. NULL: a host's
     * fallback, with the next two members. */
    struct record_pipe *(*carry)(void *data);
    const char *https_fallback;                    /* NULL: not given */
    struct cli_fallback_failure *fallback_failure; /* an output; may be NULL */
    void *data;
};
/* A cluster and its root CA, as a token or the owner's key states them. */
struct cli_pin {
    struct uuid cluster_id;
    uint8_t root_fingerprint[32];
};
/* What the owner adds to a recovery, made with the root key. */
struct cli_consent {
    struct cli_pin signer; /* of a recovery statement */
    struct buf statement;  /* signed_recovery; to skip an entry: the signature alone */
    struct buf issuer;     /* when doc has "issuer_key": the CA certificate for it, DER */
};
/* Called once with what a recovery would do: 0 and the owner's part (initialised by the caller), or
 * an error that ends it with nothing changed. */
typedef int (*cli_consent_cb)(void *data, struct blob doc, struct cli_consent *ret);

struct cli_recover {
    const char *data_dir, *reason; /* reason may be NULL */
    uint64_t skip_entry;           /* take this one out of the log, and nothing else; 0: recover */
    cli_consent_cb consent;
    void *data;
};
struct backup_file; /* pki/backup.h */
/* A cluster as PostgreSQL has it, believed by its seal (authority/mirror/mirror_read.h). */
struct cli_mirror_read {
    const char *dsn, *cluster_id; /* NULL: the only one there */
    bool old_events;              /* those that left the state are checked, too */
    /* Called with the verified seal before any row is read. An error ends the read. */
    int (*check_root)(void *data, const struct backup_file *seal, struct errmsg *em);
    /* Called once with what was read, as a backup; its result is the result. */
    int (*use)(void *data, const struct backup_file *f, uint64_t rows, struct errmsg *em);
    void *data;
};
struct cli_restore {
    const char *data_dir, *listen, *advertise, *name, *as, *reason; /* the last four may be NULL */
    uint64_t epoch;                   /* to begin; 0: the one after the backup's */
    const struct backup_file *backup; /* opened, its signature and hash checked */
    const char *audit_dir;            /* files with old events; NULL, or not there: none */
    cli_consent_cb consent;
    void *data;
};
/* --- rap doctor --- */
enum cli_check_result { CLI_CHECK_PASS, CLI_CHECK_WARN, CLI_CHECK_FAIL };
struct cli_check {
    const char *check; /* what was looked at: "disk", "path", ... */
    const char *code;  /* stable: "ok", "udp_blocked", ... */
    enum cli_check_result result;
    char subject[NAME_MAX_BYTES + ADDRESS_MAX_BYTES + 8]; /* an authority; "" this host */
    char text[512];                                       /* one sentence */
    char next[512];                                       /* what to do or run now; "" nothing */
};
struct cli_doctor_authority {
    struct uuid node_id; /* nil: not known */
    char name[NAME_MAX_BYTES + 1];
    char address[ADDRESS_MAX_BYTES + 1];
};
/* What the daemon said, when one runs; else the stored configuration is read, or with neither a
 * membership nor a daemon the token. */
struct cli_doctor {
    const char *data_dir;
    bool running;
    struct cli_doctor_authority authority[AUTHORITIES_MAX];
    size_t authorities;
    struct uuid node_id, connected_to; /* running: this node, and the authority it hears; nil */
    int64_t config_issued_ms, config_expires_ms; /* running: 0 none is held */
    struct blob gateway;       /* the member wireguard_gateway of the node's status; or empty */
    struct blob networks_ipv6; /* likewise */
    struct blob status;        /* all of it */
    struct blob trust_record;  /* running: the owner's signed_trust in force; empty: none */
    const struct join_token *token; /* NULL: none */
    bool over_https;                /* running: the HTTPS fallback works, so UDP is optional */
    bool ways_only; /* the ways to the token's authorities, the first few, and nothing else */
    void *data;
    void (*found)(void *data, const struct cli_check *check); /* once for each check */
};

struct cli;
struct cli_host_command {
    const char *noun, *verb;
    int (*run)(struct cli *c);
};
/* What only the program of a host runs. The list ends with a NULL noun. */
extern const struct cli_host_command cli_host_commands[];

struct access_answer;
struct sshd_question;

struct cli_ops {
    const struct cli_host_command *host_commands; /* NULL in the client */
    int (*init)(const struct cli_init *o, struct cli_init_result *ret, struct errmsg *em);
    int (*migrate)(const struct cli_migrate *o, struct cli_migrated *ret, struct errmsg *em);
    /* Returns when the daemon has stopped cleanly (0) or could not start. */
    int (*run)(const struct cli_run *o, struct errmsg *em);
    /* launcher_check and launcher_run of agent/update/launcher.h. Both may be NULL. */
    int (*check_with_release)(const char *data_dir, const char *(*become_owner)(const char *dir));
    int (*launch_release)(const char *data_dir);
    /* Opens all doors that `run` would open, and closes them. */
    void (*check)(const struct cli_run *o, cli_door_closed closed, void *data);
    int (*join)(const struct cli_join *o, bool *ret_pending, struct uuid *ret_node_id,
                struct errmsg *em);
    int (*recover)(const struct cli_recover *o, struct errmsg *em);
    int (*restore)(const struct cli_restore *o, struct errmsg *em);
    int (*read_mirror)(const struct cli_mirror_read *o, struct errmsg *em);
    /* Looks at this host and the ways to its authorities. Blocks for some seconds. */
    void (*doctor)(const struct cli_doctor *o);
    /* anchor_pin of agent/update/anchor.h, for this host's updater. May be NULL. */
    int (*pin_host)(const struct cli_pin *pin, bool new_membership, struct errmsg *em);
    /* Keyless SSH: the functions of these names in agent/update/ssh_anchor.h and agent/access/ssh_verify.h. */
    int (*ssh_proof_load)(const char *data_dir, struct buf *out, struct errmsg *em);
    int (*ssh_anchor_record)(const char *path, const char *pin_dir, struct blob proof, bool replace,
                             struct errmsg *em);
    int (*ssh_anchor_check)(struct blob anchor, struct blob proof, bool *ret_current,
                            struct errmsg *em);
    int (*ssh_verify_answer)(const struct sshd_question *q, const struct access_answer *answer,
                             struct errmsg *em);
    /* Has the service manager start the node of the packaged data directory, now and at each boot; returns when it
     * runs. -ERR_NOT_FOUND: no such service here. NULL: as that. */
    int (*start_service)(const char *data_dir, struct errmsg *em);
    int (*stop_service)(const char *data_dir, struct errmsg *em);
    /* Whether a backup holds a state, and the one that its head speaks of. */
    int (*check_backup)(const struct backup_file *f, struct errmsg *em);
    /* Calls `each` for every audit file that a checked backup refers to, with 0, -ERR_NOT_FOUND, -ERR_CORRUPT or the error
     * of reading the file in dir. The files stay as they are. */
    int (*check_backup_audit)(const struct backup_file *f, const char *dir,
                              void (*each)(void *data, uint64_t number, int rc), void *data,
                              struct errmsg *em);
    /* sandbox_enter_client of agent/sandbox/profiles.h. May be NULL. */
    int (*confine)(const char *own_variables, struct errmsg *em);
};

static inline int cli_confine(const struct cli_ops *ops, const char *own_variables,
                              struct errmsg *em)
{
    return ops == NULL || ops->confine == NULL ? 0 : ops->confine(own_variables, em);
}

/* Returns the exit code: enum cli_exit of cli_priv.h. */
int cli_main(int argc, char **argv, const struct cli_ops *ops);
/* NAMES_COMMAND (client/daemon/computer.h). */
int cli_names_main(int argc, char **argv, const struct cli_ops *ops);
/* KEEPER_COMMAND (client/daemon/computer.h). */
int cli_keeper_main(const char *instance, const struct cli_ops *ops);

#endif
