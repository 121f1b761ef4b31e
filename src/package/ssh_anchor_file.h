/* Where a host keeps its SSH trust anchor. agent/update/ssh_anchor.h describes the content. */
#ifndef RAP_PACKAGE_SSH_ANCHOR_FILE_H
#define RAP_PACKAGE_SSH_ANCHOR_FILE_H

#include "base/buf.h"
#include "base/err.h"
#include "package/handover.h"

#define SSH_ANCHOR_MAX (16U << 10)
#define SSH_ANCHOR_FILE "ssh-anchor"
/* The anchor of the packaged service. The key command of any other node names its anchor with an option. */
#define SSH_ANCHOR_OF_SERVICE HANDOVER_DIR "/" SSH_ANCHOR_FILE
#define SSH_ANCHOR_SUFFIX ".rap-anchor" /* after the path of sshd_config, for any other node */
/* After the anchor's path: the file with the host's account_limits. It exists once root has turned personal accounts on. */
#define ACCOUNT_LIMITS_SUFFIX ".accounts"
#define SSH_ANCHOR_OPTION " ssh-server keys --anchor "
#define SSH_ANCHOR_MISSING "this host has no SSH trust anchor"
/* Without this line in rap.conf, a daemon of 0.4.0 gives the proof to every system account. */
#define SSH_PROOF_READERS "# The node proves a login only to the accounts that run the key commands below."
#define SSH_KEYS_USER "rap-ssh" /* the packages' account for the key command */

/* Whether two paths lead to one data directory. */
bool ssh_same_data_dir(const char *a, const char *b);
/* Whether the key command in rap.conf names the data directory of another node on this host. */
bool ssh_conf_is_of_other_node(const char *data_dir, const char *rap_conf);
/* Finds the anchor that the key command in rap.conf uses. False: it has none, and cannot get one without a new rap.conf. */
bool ssh_anchor_find(const char *data_dir, const char *rap_conf, char ret[PATH_MAX]);
/* -ERR_NOT_FOUND: there is none. -ERR_DENIED: also if a user other than root can change it. */
int ssh_anchor_read(const char *path, struct buf *out, struct errmsg *em);
/* Reads the account limits beside an anchor, with the same errors. */
int account_limits_read(const char *anchor, struct buf *out, struct errmsg *em);

#endif
