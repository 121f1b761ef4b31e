/* Runs the fabric with the rights of a packaged node. A program that uses this is also linked with stocklimits.c. */
#ifndef RAP_BENCH_UNPRIVILEGED_H
#define RAP_BENCH_UNPRIVILEGED_H

struct fabric_node;

/* Root continues as the user nobody, until bench_regain_privileges(). Neither affects other users. */
void bench_drop_privileges(void);
void bench_regain_privileges(void);
/* Drops the privileges and opens the node. Exits if its socket buffers exceed Debian's limit. The first call prints them. */
void bench_open_unprivileged(struct fabric_node *n);

#endif
