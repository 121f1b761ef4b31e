/* The root key signs the list of release keys, so a root rotation has to sign that list again. */
#include "admin/cli/trust/cli_owner.h"

#include "pki/release.h"

static int send_list(struct cli *c, const struct owner_root *root, const struct release_keys *keys)
{
    struct buf path;
    struct util_body body;
    AUTO_BUF(signed_keys, RELEASE_SIGNED_KEYS_BYTES);
    AUTO_BUF(answer, CLIENT_DOC_MAX);
    util_path(&path, "/v1/release-keys", NULL, "");
    util_body_begin(&body);
    release_keys_sign(root->key, keys, &signed_keys);
    mp_doc_hex(&body.w, &body.d, "keys", buf_blob(&signed_keys));
    int rc = cli_check_signed(c, root->key);
    if (rc == CLI_OK) {
        rc = client_send(c, "POST", &path, util_body_end(&body), &answer);
    }
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

void owner_resign_release_keys(struct cli *c, const struct uuid *cluster_id,
                               const struct owner_root *previous, const struct owner_root *active)
{
    char hex[2 * RELEASE_SIGNED_KEYS_BYTES + 1];
    uint8_t bytes[RELEASE_SIGNED_KEYS_BYTES];
    struct release_keys keys;
    struct mp_reader r;
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    const int rc = client_once(c, "GET", "/v1/release-keys", blob_of(NULL, 0), NULL, 10000, &doc);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "items"));
    if (rc == 0 && mp_get_array(&r, 1) == 0) {
        buf_fini(&doc);
        return;
    }
    mp_find_str(mp_skip(&r), "signed", hex, sizeof hex);
    buf_fini(&doc);
    const struct blob list = blob_of(bytes, strlen(hex) / 2);
    const bool readable = rc == 0 && hex_decode(hex, bytes, list.len) == 0;
    if (readable &&
        release_keys_verify(list, active->cert.public_key, cluster_id, &keys, NULL) == 0) {
        return;
    }
    /* Only a list that the owner signed before is signed again, and it keeps its sequence number. A compromised
     * authority can therefore neither add a key nor revive an earlier list. */
    if (readable &&
        release_keys_verify(list, previous->cert.public_key, cluster_id, &keys, NULL) == 0 &&
        send_list(c, active, &keys) == CLI_OK) {
        cli_note(c, "signed the list of release keys with the active root key");
        return;
    }
    cli_note(c, "warning: the active root key has not signed the list of release keys, so no "
                "release can be added or installed; register the keys again with `rap release "
                "keys --name KEY`");
}
