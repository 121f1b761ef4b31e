#include "wire/credential.h"

#include "base/text.h"
#include "wire/protocol.h"

#define FILE_NAME_BYTES 128

/* One name within a folder, and none of the hidden ones. */
static bool is_file_name(struct blob b)
{
    static const char letters[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-";
    for (size_t i = 0; i < b.len; i++) {
        if (b.data[i] == '\0' || strchr(letters, b.data[i]) == NULL) {
            return false;
        }
    }
    return b.len > 0 && b.len <= FILE_NAME_BYTES && b.data[0] != '.';
}

enum credential_kind credential_kind(struct blob ref, struct blob *ret_name)
{
    if (ref.len <= 5) {
        return CREDENTIAL_NONE;
    }
    if (blob_equal(ref, blob_str(CREDENTIAL_POD_REF))) {
        *ret_name = blob_of(ref.data + 4, ref.len - 4);
        return CREDENTIAL_POD;
    }
    struct blob name = blob_of(ref.data + 5, ref.len - 5);
    if (memcmp(ref.data, "file:", 5) == 0 && is_file_name(name)) {
        *ret_name = name;
        return CREDENTIAL_FILE;
    }
    if (memcmp(ref.data, "exec:", 5) == 0 && text_is_clean((const char *)name.data, name.len)) {
        *ret_name = name;
        return CREDENTIAL_EXEC;
    }
    return CREDENTIAL_NONE;
}

bool credential_fits(struct blob protocol)
{
    return protocol_is_page(protocol) || protocol_family(protocol) != FAMILY_OTHER ||
           blob_equal(protocol, blob_str("vnc"));
}

/* What people do instead, where the node cannot do it for them. */
static const char *instead(struct blob protocol)
{
    return blob_equal(protocol, blob_str("ssh"))   ? "add the users' own keys to authorized_keys"
           : blob_equal(protocol, blob_str("rdp")) ? "users log in at the remote desktop"
           : blob_equal(protocol, blob_str("https"))
               ? "TLS terminates at the service, so users log in to the web application; to inject "
                 "a credential, publish an http port of the service"
               : "users log in to the service directly";
}

int credential_judge(struct blob protocol, struct blob target, struct blob ref, struct errmsg *em)
{
    struct blob name;
    if (ref.len == 0) {
        return 0;
    }
    if (!credential_fits(protocol)) {
        return errmsg_set(em, -ERR_INVALID,
                          "credential injection supports vnc, http, postgres, mysql, mariadb and "
                          "kubernetes, but not %.*s: omit the credential; %s",
                          (int)protocol.len, (const char *)protocol.data, instead(protocol));
    }
    const enum credential_kind kind = credential_kind(ref, &name);
    if (kind == CREDENTIAL_POD && (protocol_family(protocol) != FAMILY_KUBERNETES ||
                                   !blob_equal(target, blob_str(CREDENTIAL_POD_TARGET)))) {
        return errmsg_set(em, -ERR_INVALID,
                          "the credential " CREDENTIAL_POD_REF " requires --protocol kubernetes "
                          "and --target " CREDENTIAL_POD_TARGET);
    }
    if (kind == CREDENTIAL_NONE) {
        return errmsg_set(em, -ERR_INVALID,
                          "a credential must be file:NAME (a file in the node's --secrets-dir), "
                          "exec:NAME (a secret from the node's --secrets-program) or, for "
                          "Kubernetes, " CREDENTIAL_POD_REF);
    }
    return 0;
}
