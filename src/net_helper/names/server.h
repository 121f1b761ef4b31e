/* `rap-net --names`: owns the nftables table behind service names, and serves NAMES_RULES_SOCKET to the local users
 * whose rap-names@.service is running.
 *
 * It creates each user's sockets and keeps them, so no other user can bind a port that the rules lead to. When a user's
 * process disconnects, the user's rules stay for a moment, and queries wait in the sockets for its successor. */
#ifndef RAP_NET_NAMES_SERVER_H
#define RAP_NET_NAMES_SERVER_H

/* Returns an exit code, which is EX_UNAVAILABLE if this host cannot use the rules at all. */
int names_server_main(void);

#endif
