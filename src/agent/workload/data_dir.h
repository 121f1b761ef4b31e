/* The data directory of a workload: its owner, and what happens to it when the workload leaves the node.
 *
 *   ID/name          the workload's name
 *   ID/data          its data while it is placed on this node
 *   retained/NAME    its data afterwards, until a workload with the same name takes it over
 *
 * `dir` is a descriptor of the directory ID. No function follows a link that a program may have put there. */
#ifndef RAP_AGENT_WORKLOAD_DATA_DIR_H
#define RAP_AGENT_WORKLOAD_DATA_DIR_H

#include "base/err.h"
#include "base/text.h"

#include <sys/types.h>

/* Opens the data directory. If there is none, it takes over the retained data of this name or creates an empty one. An
 * empty name is for a workload that is being removed. Returns -1 with errno on failure. */
int data_dir_open(int dir, const char *name);
/* False: the directory has no valid name. */
bool data_dir_name(int dir, char ret[TEXT_NAME_MAX + 1]);
/* Removes an empty data directory, and moves any other to retained/NAME. If that fails, the data stays in place. */
void data_dir_retain(int dir);
/* If another user owns the open directory `data`, gives the new user all files of that previous owner. */
int data_dir_set_owner(int data, uid_t uid, gid_t gid, struct errmsg *em);

#endif
