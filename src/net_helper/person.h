/* The tunnel of somebody who connects: a person on their computer, or a node for the hosts of a network behind it. */
#ifndef RAP_NET_PERSON_H
#define RAP_NET_PERSON_H

#include "net_helper/links.h"

struct person {
    uint32_t address;
    struct cidr to;   /* len 0: the internet */
    struct cidr from; /* whose hosts go there by this one, too; len 0: nobody's */
    bool ipv6_only;   /* `to` is then a placeholder that gets no route */
};

/* Reads "ADDRESS NETWORK [FROM]", and changes the words. Returns false if they are invalid. */
bool person_parse(char **words, int count, struct person *ret);
/* The descriptor of its device, or a negative errno; -1000: the firewall, and nft_error says why. */
int person_begin(const struct person *p, char ret_name[IF_NAMESIZE]);
#define PERSON_FIREWALL (-1000)
/* Somebody leads to the internet: so this host goes there by the tunnel, for PERSON_THROUGH_MS from now. Then it goes the usual way
 * again, unless this is said anew: whoever carries packets may be frozen. mark: the priority of
 * sockets that carry the tunnel. Returns 0, or fails as person_begin does. */
int person_through(unsigned mark);
#define PERSON_THROUGH_MS 4000
/* As parts_set (net_helper/parts.h). -ENODEV: there is no tunnel. */
int person_parts(char *text);
/* What is due, and what other programs took away of the tunnel; returns how long poll may wait, -1: for ever. */
int person_look(void);
void person_end(void);

#endif
