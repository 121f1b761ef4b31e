/* The socket of rap-net on a host without systemd. */
#ifndef RAP_NET_LISTEN_H
#define RAP_NET_LISTEN_H

/* Runs `serve` in a new process for each connection. Returns an exit code only if it cannot listen. */
int listen_at(const char *path, int (*serve)(int client));

#endif
