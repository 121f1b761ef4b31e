/* Secrets that open services, from where the operator of this node keeps them: a folder of files, or a program. They are
 * asked for when somebody opens the service, and nothing here keeps them. */
#ifndef RAP_AGENT_SECRET_SECRET_H
#define RAP_AGENT_SECRET_SECRET_H

#include "base/buf.h"
#include "base/err.h"

#include <stdatomic.h>
#include <uv.h>

#define SECRET_MAX_BYTES 4096
#define SECRET_CA_MAX_BYTES (1U << 20)

#define SECRET_POD_DIR "/var/run/secrets/kubernetes.io/serviceaccount"

/* Where; each may be NULL. They have to outlive what is asked. */
struct secret_source {
    const char *dir;     /* "file:NAME": NAME in it */
    const char *program; /* "exec:NAME" */
    const char *pod_dir; /* "pod:serviceaccount": SECRET_POD_DIR, if the node's options allow it */
};
/* Who wants what for what. Views: copied where they are needed for longer. */
struct secret_question {
    struct blob credential; /* wire/credential.h */
    struct blob resource, organization, protocol, login;
    struct blob resource_id, target; /* as the resource names it; "localhost": the node itself */
    bool elsewhere;                  /* this secret was told to another target before */
    struct blob role;                /* of a database; may be empty */
    bool with_ca;                    /* also read the CA file NAME.ca, if it exists */
    bool only_ca;                    /* the secret stays empty */
    bool checks_program;             /* with only_ca: fail unless the program can be executed */
};

struct secret_ask;
/* secret is wiped when it returns; empty on an error. em is for the operator of this node alone. */
typedef void (*secret_cb)(void *data, int rc, struct blob secret, const struct errmsg *em);
/* cb exactly once, on the loop, never inside this call. The work is done by a thread of its own: a folder may be on
 * another host. */
struct secret_ask *secret_ask(uv_loop_t *loop, const struct secret_source *from,
                              const struct secret_question *q, secret_cb cb, void *data);
/* Valid within cb. Empty if there is no CA file. */
struct blob secret_ca(const struct secret_ask *a);
/* Valid within cb. Whether a program has stated that its secret is for the question's role. */
bool secret_confirms_role(const struct secret_ask *a);
/* cb comes with -ERR_CANCELED soon, unless it was about to come otherwise. */
void secret_cancel(struct secret_ask *a);

/* --- the sources themselves: they block. ret is initialised here, and empty on errors --- */

/* The text in the file, without byte order mark, and without the end of its last line. Folder and file have to be this
 * user's or root's; the one nobody else may write, the other nobody else may read but a group. -ERR_NOT_FOUND, -ERR_DENIED, -ERR_IO,
 * -ERR_MALFORMED, -ERR_TOO_LARGE, -ERR_INVALID (it is empty). */
int secret_from_file(const char *dir, const char *name, struct buf *ret, struct errmsg *em);
/* As secret_from_file, for a file of at most max_bytes that is returned unchanged. The caller wipes ret, also on errors. */
int secret_file_bytes(const char *dir, const char *name, size_t max_bytes, struct buf *ret,
                      struct errmsg *em);
/* Appends the text of the CA file of a secret, which all users may read. Appends nothing if that file does not exist. */
int secret_file_ca(const char *dir, const char *name, struct buf *out, struct errmsg *em);
/* Whether this secret may be told to this target: NAME.for beside it lists targets and ids of resources, a line each. Without
 * one it may, unless it was told `elsewhere` before. 0, -ERR_DENIED, or why the list cannot be read. */
int secret_file_is_for(const char *dir, const char *name, const struct secret_question *q,
                       struct errmsg *em);
/* Appends the token and the CA certificates of a pod's service account. -ERR_DENIED if dir is NULL, or if the question is not
 * for the API server of the pod's own cluster. Otherwise the errors of text_file_value. */
int secret_from_pod(const char *dir, const struct secret_question *q, struct buf *out_token,
                    struct buf *out_ca, struct errmsg *em);
/* Runs it, without a shell. On its standard input it has the question, a line of JSON; on its standard output it says
 * {"secret": "..."}, or {"error": "..."}. -ERR_NOT_FOUND (it says so), -ERR_IO, -ERR_TIMEOUT, -ERR_CANCELED, -ERR_MALFORMED, -ERR_TOO_LARGE. */
#define SECRET_PROGRAM_MS 8000
struct secret_run {
    const char *program;
    struct blob question;
    uint32_t timeout_ms;
    atomic_bool *cancelled; /* by another thread; may be NULL */
    struct buf *for_role;   /* receives that field of the answer; may be NULL */
};
int secret_from_program(const struct secret_run *run, struct buf *ret, struct errmsg *em);

/* A program's answer. The caller initializes the buffers, and either the secret or the error is filled. ret_role receives the field
 * for_role, and may be NULL. -ERR_MALFORMED. This JSON reader leaves no copy of the secret in memory. */
int secret_read_answer(struct blob json, struct buf *ret_secret, struct buf *ret_error,
                       struct buf *ret_role);
/* The start of the file name of an identity provider's client secret. Such a file is for no target by default. */
#define IDP_SECRET_PREFIX "idp-"

#endif
