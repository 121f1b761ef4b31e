/* The observer of a MySQL or MariaDB connection.
 *
 * Commands that act without SQL text are recorded as queries that have the command's name, such as "COM_PROCESS_KILL 12".
 * COM_CHANGE_USER is refused. Replication and unknown commands are refused under RECORD_MUST, and are a gap otherwise. */
#ifndef RAP_AGENT_OBSERVER_MYSQL_H
#define RAP_AGENT_OBSERVER_MYSQL_H

#include "agent/observer/mysql_settings.h"
#include "agent/observer/observer.h"

/* Begins after the OK packet of the login. `capabilities` are those in effect, and are among MYSQL_READABLE_CAPABILITIES. */
struct observer *mysql_observer_new(struct transcript *transcript, uint64_t capabilities);
/* Without this call, the observer does not know what a backslash means in a string. */
void mysql_observer_begin_settings(struct observer *base, const struct mysql_login_settings *login);

#endif
