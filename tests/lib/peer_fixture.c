#include "lib/peer_fixture.h"

#include "pki/witness.h"

#include <setjmp.h>

#include <cmocka.h>

#define DAY_MS (24 * FSM_HOUR)

int peer_fixture_accept(struct fsm_world *w, const struct pki_key *signer,
                        const struct peer_terms *terms, struct blob claim)
{
    uint8_t signature[PKI_SIG_BYTES];
    struct buf bytes;
    buf_init(&bytes, PEER_DOCUMENT_MAX);
    msg_encode(&peer_terms_desc, terms, &bytes);
    pki_sign(signer, PEER_TERMS_DOMAIN, buf_blob(&bytes), signature);
    const int rc = fsm_do(w, CMD_PEER_ACCEPT,
                          &(struct peer_accept){.terms = buf_blob(&bytes),
                                                .signature = blob_of(signature, sizeof signature),
                                                .claim = claim.len > 0 ? claim : blob_str("none")});
    buf_fini(&bytes);
    return rc;
}

int peer_fixture_accept_any(struct fsm_world *w, const struct pki_key *signer,
                            const struct test_ca *home)
{
    struct witness_member member = {.node_id = home->authority_id};
    struct buf set, anchor;
    buf_init(&set, AUTHORITY_SET_MAX);
    buf_init(&anchor, PEER_DOCUMENT_MAX);
    pki_key_public(home->issuer_key, member.public_key);
    witness_set_build(&(struct witness_set){.known = false}, &home->cluster_id, 1, &member, 1,
                      &set);
    msg_encode(&peer_anchor_desc,
               &(struct peer_anchor){.peer_id = fsm_fake_id(92, 1),
                                     .url = blob_str("https://rap.hq.example"),
                                     .root = buf_blob(&home->root_der),
                                     .authority_set = buf_blob(&set)},
               &anchor);
    const struct peer_terms terms = {.host_cluster_id = cluster_of(w),
                                     .name = blob_str("hq"),
                                     .anchor = buf_blob(&anchor),
                                     .signed_at_ms = w->now_ms,
                                     .expires_at_ms = w->now_ms + 365 * DAY_MS,
                                     .stale_after_ms = DAY_MS};
    const int rc = peer_fixture_accept(w, signer, &terms, blob_of(NULL, 0));
    buf_fini(&set);
    buf_fini(&anchor);
    return rc;
}

void peer_fixture_make_guest(struct fsm_world *w, struct uuid peer_id, struct admin *user)
{
    char peer[UUID_TEXT_MAX], guest[UUID_TEXT_MAX], team[UUID_TEXT_MAX];
    struct errmsg em = ERRMSG_INIT;
    const struct uuid team_id = fsm_fake_id(93, (uint32_t)w->index);
    uuid_format(&peer_id, peer);
    uuid_format(&user->user, guest);
    uuid_format(&team_id, team);
    char *sql = xasprintf(
        "INSERT INTO cluster_peers (id, cluster_id, name, side, state, created_at, updated_at)"
        " SELECT '%s', id, 'partner', 'host', 'active', 1, 1 FROM clusters;"
        "INSERT INTO teams (id, cluster_id, name, created_at, peer_id)"
        " SELECT '%s', id, 'partner:ops', 1, '%s' FROM clusters;"
        "INSERT INTO team_members (team_id, user_id, cluster_id, added_at)"
        " SELECT '%s', '%s', id, 1 FROM clusters;"
        "UPDATE admin_users SET login = 'partner:gus', peer_id = '%s' WHERE id = '%s'",
        peer, team, peer, team, guest, peer, guest);
    if (db_exec(fsm_db(w->fsm), sql, &em) != 0) {
        fail_msg("%s", em.text);
    }
    free(sql);
    user->login = "partner:gus";
}
