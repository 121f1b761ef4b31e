/* rap-accounts, the root helper for personal accounts. wire/messages/account_msg.h describes its socket. */
#ifndef RAP_AGENT_ACCOUNTS_HELPER_H
#define RAP_AGENT_ACCOUNTS_HELPER_H

/* Runs until SIGTERM, or until accounts are off. Returns the exit status. */
int accounts_helper_main(const char *anchor_path);

#endif
