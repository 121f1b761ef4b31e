/* What the processes of rap-net know of each other, by files in /run/rap-net: who has which tunnel, and which devices forward because of
 * them. Forwarding stays when a process is killed, so a file says that it is ours to give back. Functions return 0, or a negative errno. */
#ifndef RAP_NET_STATE_H
#define RAP_NET_STATE_H

#include "net_helper/links.h"

#define STATE_PATH_MAX 160
/* The path of a file for this network namespace, which state_tidy leaves alone. Creates the directory. */
void state_file(const char *name, char out[STATE_PATH_MAX]);

/* This process is the one that leads from this host, until it ends. -EEXIST: another one is. */
int state_lead(void);
/* It has this host's tunnel to that network (len 0: the internet). -EEXIST: another one has. */
int state_claim(struct cidr network);
/* The claim to the internet lasts until the process ends. */
void state_end_claim(void);

int state_forward(const char *device);
/* It forwards because of us alone. Not so any more once the whole host became a router, as Docker makes it. */
bool state_is_ours(const char *device);
void state_give_back(const char *device);
/* Gives back all that no living process has. */
void state_tidy(void);

#endif
