/* The notification socket and the descriptor store of systemd. */
#ifndef RAP_NET_NAMES_SYSTEMD_H
#define RAP_NET_NAMES_SYSTEMD_H

/* Returns the descriptor that a previous process of this unit stored, or -1. */
int names_systemd_stored_descriptor(void);
/* Reports that the unit is ready, and stores a descriptor until the unit stops. Does nothing without systemd. */
void names_systemd_ready(int fd_to_store);

#endif
