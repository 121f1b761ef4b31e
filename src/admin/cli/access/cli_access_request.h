/* Access requests in the CLI: `rap access`, and the commands that request access and wait before they connect. */
#ifndef RAP_ADMIN_CLI_ACCESS_REQUEST_H
#define RAP_ADMIN_CLI_ACCESS_REQUEST_H

#include "admin/cli/access/cli_use.h"

/* The options of a command that connects. */
#define ACCESS_REQUEST_OPTIONS                                                                    \
    {"reason", "TEXT", "If the access requires approval, request it with this reason and wait",   \
     false, false},                                                                               \
    {"for", "T", "Duration of the requested access (default: 1h)", false, false}

/* --- cli_access_request.c --- */
int cli_run_access(struct cli *c);
int cli_run_access_request(struct cli *c);
int cli_run_access_approve(struct cli *c);
int cli_run_access_explain(struct cli *c);

/* --- cli_access_explain.c --- */
/* Initializes `ret` with the path and query of the method access.explain. account may be NULL. */
void access_explanation_path(struct buf *ret, const char *resource, const char *account);
void access_print_explanation(struct cli *c, struct blob doc);

/* --- cli_access_wait.c --- */

/* Whether the command can ask questions on a terminal. */
bool access_is_interactive(const struct cli *c);
/* The local time, with the date unless the time is within half a day. */
void access_format_time(const char *rfc3339, char *out, size_t size);
/* Creates a request through c->remote, with the command's --for. account may be NULL. Exit code. */
int access_create(struct cli *c, const char *resource, const char *account, const char *reason,
                  struct buf *doc);
/* Waits until the request in doc is decided, and leaves its last state there. Returns CLI_OK if it is approved. */
int access_wait(struct cli *c, struct buf *doc);

struct access_need {
    const char *resource;
    const char *account; /* "": the user named none */
    bool has_lease;      /* only the account is missing */
    bool is_ssh;         /* the device shows its SSH key */
};
/* Asks where a connection would lead, and opens none. Returns 0 or an error. `ret` points into `raw`. */
int access_look(const struct cli *c, const struct use *u, const struct access_need *need,
                struct buf *raw, struct access_answer *ret, struct errmsg *em);
/* Requests the access and waits for it, if the user gave --reason or works on a terminal. Sets *ret_approved if the caller should try
 * again. Otherwise CLI_OK means that the caller continues as it would have without a request. */
int access_obtain(struct cli *c, struct use *u, const struct access_need *need, bool *ret_approved);
/* As access_obtain, for a command that has not tried to connect yet. It also prompts for a confirmation. */
int access_obtain_if_needed(struct cli *c, struct use *u, const char *resource);

#endif
