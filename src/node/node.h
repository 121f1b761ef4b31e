/* The node as a whole: puts together what the modules do not know of each other - membership, fabric,
 * agent, the authority when this node is one, and the local API. */
#ifndef RAP_NODE_NODE_H
#define RAP_NODE_NODE_H

#include "admin/cli/cli.h"

/* `rap agent run`. Returns when the node has stopped cleanly after SIGINT or SIGTERM (0), or could not start. */
int node_run(const struct cli_run *o, struct errmsg *em);

/* `rap agent run --check`. */
void node_check(const struct cli_run *o, cli_door_closed closed, void *data);

/* `rap __computer DATA-DIR`: the same for a person's own computer (client/daemon/computer.h). Returns the exit code. */
int node_run_computer(const char *data_dir);

/* `rap init`: root key, first authority, the first two log entries. Offline. */
int node_init(const struct cli_init *o, struct cli_init_result *ret, struct errmsg *em);

/* `rap authority recover`: the log of this stopped authority goes on with it alone. Offline. */
int node_recover(const struct cli_recover *o, struct errmsg *em);

/* `rap authority restore`: a cluster goes on from a backup on a host without a membership. Offline. */
int node_restore(const struct cli_restore *o, struct errmsg *em);
int node_check_backup(const struct backup_file *f, struct errmsg *em);
int node_check_backup_audit(const struct backup_file *f, const char *dir,
                            void (*each)(void *data, uint64_t number, int rc), void *data,
                            struct errmsg *em);

/* `rap doctor`: what this host has, and real probes of the ways to its authorities. Changes nothing. */
void node_doctor(const struct cli_doctor *o);
/* Its checks of a WireGuard gateway. After a lost test packet, it adds an nftables table for a moment, to trace the packet. */
void node_doctor_gateway(const struct cli_doctor *o);
/* Checks the certificates from ACME, and the DNS records and ports that they need. */
void node_doctor_acme(const struct cli_doctor *o);

#endif
