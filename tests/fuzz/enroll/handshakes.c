/* Lets a host show any bytes as its certificates. It still signs the handshake with its own key. */
#include "fuzz/enroll/target.h"

#include "base/text.h"
#include "fabric/fabric_impl.h"
#include "lib/fabric_forge.h"

#include <gnutls/abstract.h>

static struct shown_chain {
    gnutls_privkey_t key; /* NULL: the host shows its own chain */
    gnutls_pcert_st certificates[HOST_CHAIN_LENGTH + 1];
    unsigned count;
} shown_chains[HOST_COUNT];

static struct shown_chain *chain_of(gnutls_session_t tls)
{
    void *credentials = NULL;
    CHECK(gnutls_credentials_get(tls, GNUTLS_CRD_CERTIFICATE, &credentials) == 0);
    const struct fabric *member = world.hosts[MEMBER].fabric;
    return &shown_chains[member != NULL && member->gen->cred == credentials ? MEMBER : AUTHORITY];
}

static int retrieve_chain(gnutls_session_t tls, const gnutls_datum_t *names, int name_count,
                          const gnutls_pk_algorithm_t *algorithms, int algorithm_count,
                          gnutls_pcert_st **ret_chain, unsigned *ret_count,
                          gnutls_privkey_t *ret_key)
{
    struct shown_chain *chain = chain_of(tls);
    (void)names, (void)name_count, (void)algorithms, (void)algorithm_count;
    *ret_chain = chain->certificates;
    *ret_count = chain->count;
    *ret_key = chain->key;
    return 0;
}

static void set_certificate(gnutls_pcert_st *certificate, struct blob der)
{
    free(certificate->cert.data);
    certificate->type = GNUTLS_CRT_X509;
    certificate->cert = (gnutls_datum_t){memcpy(xmalloc(der.len), der.data, der.len),
                                         (unsigned)der.len};
}

static void take_over_chain(const struct host *h, struct shown_chain *chain)
{
    gnutls_pubkey_t *public_key = &chain->certificates[0].pubkey;
    AUTO_BUF(der, CERT_DER_MAX);
    CHECK(pki_key_der(h->key, &der) == 0 && gnutls_privkey_init(&chain->key) == 0);
    CHECK(gnutls_privkey_import_x509_raw(chain->key, &(gnutls_datum_t){der.data, (unsigned)der.len},
                                         GNUTLS_X509_FMT_DER, NULL, 0) == 0);
    CHECK(gnutls_pubkey_init(public_key) == 0);
    CHECK(gnutls_pubkey_import_privkey(*public_key, chain->key, 0, 0) == 0);
    gnutls_certificate_set_retrieve_function2(h->fabric->gen->cred, retrieve_chain);
}

void step_show_chain(const struct step *step)
{
    static const unsigned counts[] = {[AS_LEAF] = 3,    [AS_ISSUER] = 3,    [AS_ROOT] = 3,
                                      [AFTER_ROOT] = 4, [WITHOUT_ROOT] = 2, [WITHOUT_CHAIN] = 0};
    const struct host *h = step->from;
    struct shown_chain *chain = &shown_chains[host_index(h)];
    if (h->key == NULL || step->option >= ARRAY_SIZE(counts)) {
        return;
    }
    if (chain->key == NULL) {
        take_over_chain(h, chain);
    }
    chain->count = counts[step->option];
    for (unsigned i = 0; i < chain->count; i++) {
        set_certificate(&chain->certificates[i],
                        i != step->option && i < HOST_CHAIN_LENGTH ? h->chain[i] : step->payload);
    }
}

void forget_shown_chain(const struct host *h)
{
    struct shown_chain *chain = &shown_chains[host_index(h)];
    for (size_t i = 0; i < ARRAY_SIZE(chain->certificates); i++) {
        free(chain->certificates[i].cert.data);
    }
    gnutls_pubkey_deinit(chain->certificates[0].pubkey);
    gnutls_privkey_deinit(chain->key);
    *chain = (struct shown_chain){.count = 0};
}

void step_offer_protocol(const struct step *step)
{
    const struct link *sessions = &step->from->fabric->sessions;
    char protocol[24];
    if (list_empty(sessions)) {
        return;
    }
    struct session *ss = container_of(sessions->prev, struct session, link);
    text_copy(protocol, sizeof protocol, step->payload);
    if (ss->dialled && ss->state == SESSION_HANDSHAKE && ss->bytes_out == 0) {
        CHECK(fabric_forge_alpn(ss, protocol[0] != '\0' ? protocol : NULL));
    }
}
