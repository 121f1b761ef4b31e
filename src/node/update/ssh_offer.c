#include "node/update/ssh_offer.h"

#include "agent/trust_log.h"
#include "agent/update/ssh_anchor.h"
#include "agent/update/updater.h"
#include "agent/workload/spawn.h"
#include "base/clock.h"

#include <sys/mman.h>
#include <unistd.h>

#define SSH_OFFER_FIRST_MS 4000 /* doubles with each check */
#define SSH_OFFER_LAST_MS 600000

/* The reply is not read, because the anchor itself shows the result. */
static void send_ssh_offer(struct member *m, const struct config *c)
{
    AUTO_BUF(request, UPDATER_REQUEST_MAX);
    AUTO_BUF(proof, SSH_PROOF_MAX);
    int updater = -1;
    const int file = memfd_create("ssh-proof", MFD_CLOEXEC);
    if (file < 0) {
        return;
    }
    msg_encode(&updater_request_desc,
               &(struct updater_request){.ssh_proof = true, .signatures_lost = true}, &request);
    if (ssh_proof_build(m, buf_blob(&c->bytes), &proof, NULL) == 0 &&
        write(file, proof.data, proof.len) == (ssize_t)proof.len &&
        spawn_parent(UPDATER_SOCKET, &updater, NULL) == 0) {
        (void)spawn_send(updater, buf_blob(&request),
                         (int[]){file, -1}); /* The next check repeats it. */
        (void)close(updater);
    }
    (void)close(file);
}

void ssh_offer_if_due(struct ssh_offer *offer, struct member *m, const struct config *c)
{
    const size_t log_len = trust_log_read(m).len;
    if (offer->wait_ms == 0 || offer->log_len != log_len) {
        *offer = (struct ssh_offer){.wait_ms = SSH_OFFER_FIRST_MS, .log_len = log_len};
    }
    if (c == NULL || clock_mono_ms() < offer->due_ms) {
        return;
    }
    offer->due_ms = clock_mono_ms() + offer->wait_ms;
    offer->wait_ms = 2 * offer->wait_ms < SSH_OFFER_LAST_MS ? 2 * offer->wait_ms
                                                            : SSH_OFFER_LAST_MS;
    const enum ssh_trust trust = ssh_trust_of(SSH_ANCHOR_OF_SERVICE, m, c);
    /* Also while keyless SSH is off, because a daemon that is compromised later must not choose the first anchor. */
    if (trust == SSH_TRUST_OUTDATED || trust == SSH_TRUST_MISSING) {
        send_ssh_offer(m, c);
    }
}
