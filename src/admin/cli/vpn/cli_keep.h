/* Whole networks that stay connected (client/vpn/kept.h). Who returns an int returns an exit code. */
#ifndef RAP_ADMIN_CLI_KEEP_H
#define RAP_ADMIN_CLI_KEEP_H

#include "admin/cli/access/cli_use.h"
#include "client/vpn/kept.h"

/* --- cli_keep.c: what people type --- */
/* `rap connect R --keep`, once it is known that R is a whole network that they may use. */
int keep_begin(struct cli *c, const struct use *u, const char *resource);
/* After that command has failed: says so if it is kept from before. */
void keep_failed(struct cli *c, const char *resource);
/* Whether this user or root keeps it, and it has a tunnel now. */
bool keep_has_tunnel(const char *resource);
/* Ends what was kept in the name of who logs out there. context: CONTEXT_LOCAL on a host. */
void keep_logged_out(struct cli *c, const char *context, const struct uuid *cluster_id);
/* What has no tunnel is tried at once. */
void keep_logged_in(const struct uuid *cluster_id);
/* Starts the user's persistent connections that have not run since the boot. systemd misses them if the home directory,
 * which holds the links that enable them, is mounted after the user's manager has started. */
void keep_start_missed(void);
/* A document for each one that this user or root keeps. rows: initialised by the caller. */
uint32_t keep_rows(struct buf *rows);
/* One of those, for people: "office is connected: 10.20.0.0/16 by rap0". */
void keep_describe(struct blob row, char *out, size_t size);
/* For `rap doctor`: calls `found` for each of those that is not connected. */
void keep_check(void (*found)(void *data, const struct cli_check *check), void *data);

/* --- cli_keeper.c: the program of the unit, which is one try --- */
struct keeper;
/* The connection is to be in the same name as when it was kept. */
int keeper_check(struct keeper *k, struct cli *c, struct use *u);
/* If so, keeper_check engages it. */
bool keeper_has_kill_switch(const struct keeper *k);
/* There is a tunnel; keeper_stalled follows. */
void keeper_reached(struct keeper *k, const char *device, const char *network);
/* The IPv6 prefix that the tunnel carries, or ""; keeper_stalled follows. */
void keeper_set_ipv6(struct keeper *k, const char *network6);
/* The tunnel stays, and nothing goes through it. why NULL: that is over. */
void keeper_stalled(struct keeper *k, const char *why);
/* The user is in the group that may make tunnels, and this process began before that. */
bool keeper_lacks_group(void);

/* --- cli_connect.c --- */
/* `rap connect`, which tells the keeper how it goes. */
int connect_for(struct cli *c, struct keeper *keeper);

#endif
