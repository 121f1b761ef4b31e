/* The rules of `rap-net --names` block rap.SEARCH-DOMAIN, where a cluster may have its own hosts. */
#ifndef RAP_CLIENT_NAMES_CLUSTER_HOSTS_H
#define RAP_CLIENT_NAMES_CLUSTER_HOSTS_H

/* Sends rap-net the hosts that have the label "rap", from the user's contexts and from the node in `data_dir`.
 * `rules` is a connection to NAMES_RULES_SOCKET. If `data_dir` is NULL, the node has not been started yet, and an empty
 * list is not sent. */
void cluster_hosts_announce(int rules, const char *data_dir);

#endif
