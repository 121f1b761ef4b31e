/* The parent of one workload: `rap __workload`, a small process with one thread. It has the program's processes, logs and
 * exit status, so all of that outlives the agent, which only says what is wanted, and asks how it is. Whoever has the file "lock"
 * of the workload's directory is the parent; it answers on the socket "ctl" beside it.
 *
 * The first connection is its standard input: the agent's (without a service manager), or one that systemd accepted. */
#ifndef RAP_AGENT_WORK_PARENT_H
#define RAP_AGENT_WORK_PARENT_H

int parent_main(void);

#endif
