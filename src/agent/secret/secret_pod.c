/* The service account of the node's pod. The kubelet writes its files as symbolic links in a directory that all users may
 * write to, and replaces them while the node runs. The rules of secret_file.c would refuse them, so only the node's own
 * configuration can enable this source. */
#include "agent/secret/secret.h"
#include "base/file.h"
#include "base/text_file.h"
#include "wire/credential.h"
#include "wire/protocol.h"

static int append_value(const char *dir, const char *name, struct buf *out, struct errmsg *em)
{
    struct buf text;
    char *path = path_join(dir, name);
    const int rc = text_file_value(path, out->max, &text, em);
    if (rc == 0) {
        buf_add(out, text.data, text.len);
    }
    buf_wipe(&text);
    free(path);
    return rc;
}

int secret_from_pod(const char *dir, const struct secret_question *q, struct buf *out_token,
                    struct buf *out_ca, struct errmsg *em)
{
    if (protocol_family(q->protocol) != FAMILY_KUBERNETES ||
        !blob_equal(q->target, blob_str(CREDENTIAL_POD_TARGET))) {
        return errmsg_set(em, -ERR_DENIED,
                          "the credential " CREDENTIAL_POD_REF " is only for the protocol "
                          "kubernetes with the target " CREDENTIAL_POD_TARGET);
    }
    if (dir == NULL) {
        return errmsg_set(em, -ERR_DENIED,
                          "this node does not offer the service account of its pod: start it with "
                          "--pod-service-account");
    }
    const int rc = append_value(dir, "ca.crt", out_ca, em);
    return rc != 0 ? rc : append_value(dir, "token", out_token, em);
}
