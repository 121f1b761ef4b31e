/* The authorities of tests/lib/ssh_scene.h. Reads framed requests, and answers each with a framed ssh_proof. */
#include "lib/ssh_scene.h"

#include <endian.h>

#define SIGNING_REQUEST_FIELDS(X, T)                        \
    X(T, 1, U64, version, 0, 0)                             \
    X(T, 2, U64, signers, 0, 0) /* as fake_witness.who */   \
    X(T, 3, LIST, accounts, CONFIG_ACCOUNTS_MAX, 0)         \
    X(T, 4, BIN, lease, CONFIG_MAX_BYTES, 0)                \
    X(T, 5, ID, node_id, 0, 0)                              \
    X(T, 6, STR, change, 32, 0) /* of the cluster, before it signs */ \
    X(T, 7, BIN, second_lease, CONFIG_MAX_BYTES, 0)
MSG_DECLARE(signing_request, SIGNING_REQUEST_FIELDS)
MSG_DEFINE(signing_request, SIGNING_REQUEST_FIELDS)

static void sign(struct ssh_scene *s, const struct signing_request *rq, struct buf *proof)
{
    AUTO_BUF(config, CONFIG_SIGNED_MAX);
    if (blob_equal(rq->change, blob_str("replace"))) {
        ssh_scene_replace_authority(s, 2, SSH_SCENE_QUORUM);
    } else if (blob_equal(rq->change, blob_str("rotate"))) {
        ssh_scene_rotate_root(s);
    } else if (blob_equal(rq->change, blob_str("recover"))) {
        ssh_scene_recover(s);
    }
    s->config.version = rq->version;
    s->config.accounts = rq->accounts;
    s->config.second_lease = rq->second_lease;
    s->config.node_id = rq->node_id;
    s->witness.who = (unsigned)rq->signers;
    ssh_scene_put_config(s, rq->lease, &config);
    ssh_scene_put_proof(s, buf_blob(&config), buf_blob(&s->log), proof);
}

int main(void)
{
    struct ssh_scene *s = ssh_scene_new();
    for (uint32_t header; fread(&header, sizeof header, 1, stdin) == 1;) {
        AUTO_BUF(request, CONFIG_MAX_BYTES);
        AUTO_BUF(proof, SSH_PROOF_MAX);
        struct signing_request rq;
        uint8_t *bytes = buf_grow(&request, be32toh(header));
        CHECK(bytes != NULL && fread(bytes, request.len, 1, stdin) == 1);
        CHECK(msg_decode(&signing_request_desc, MSG_LENIENT, buf_blob(&request), &rq) == 0);
        sign(s, &rq, &proof);
        header = htobe32((uint32_t)proof.len);
        CHECK(fwrite(&header, sizeof header, 1, stdout) == 1 &&
              fwrite(proof.data, proof.len, 1, stdout) == 1 && fflush(stdout) == 0);
    }
    ssh_scene_free(s);
    return 0;
}
