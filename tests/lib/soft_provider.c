#include "lib/soft_provider.h"

#include "base/text.h"
#include "lib/fsm_request.h"
#include "pki/id_token.h"

#define ISSUER "https://login.corp.example"

void soft_provider_register(struct fsm_world *w, const struct soft_passkey *key)
{
    char hex[2 * IDP_KEY_DER_MAX + 1];
    hex_encode(key->spki.data, key->spki.len, hex);
    fsm_request_must(w, "idp.create", "",
                     "{\"name\":\"corp\",\"issuer\":\"" ISSUER "\",\"client_id\":\"rap\"}");
    fsm_request_must(w, "idp.keys_confirm", "corp",
                     "{\"sign_in_url\":\"" ISSUER "/auth?scope=openid\",\"keys\":[\"k1 %s\"]}",
                     hex);
}

void soft_provider_token(struct fsm_world *w, const struct soft_passkey *key, const char *subject,
                         const char *nonce, struct buf *out)
{
    char claims[512];
    struct buf signature;
    const size_t begin = out->len;
    const long long now = w->now_ms / 1000;
    (void)snprintf(claims, sizeof claims,
                   "{\"iss\":\"" ISSUER "\",\"sub\":\"%s\",\"aud\":\"rap\",\"nonce\":\"%s\","
                   "\"iat\":%lld,\"auth_time\":%lld,\"exp\":%lld,\"preferred_username\":\"%s\","
                   "\"groups\":[]}",
                   subject, nonce, now, now, now + 300, subject);
    b64url_encode(blob_str("{\"alg\":\"RS256\",\"kid\":\"k1\"}"), out);
    buf_add_str(out, ".");
    b64url_encode(blob_str(claims), out);
    buf_init(&signature, 1024);
    soft_passkey_sign(key, blob_of(out->data + begin, out->len - begin), &signature);
    buf_add_str(out, ".");
    b64url_encode(buf_blob(&signature), out);
    buf_fini(&signature);
}

int soft_provider_link(struct fsm_world *w, const struct soft_passkey *key, const struct admin *who,
                       const char *subject)
{
    char nonce[ID_TOKEN_NONCE_MAX];
    struct signed_command request;
    struct fsm_fake authority;
    struct buf token;
    const struct uuid cluster = cluster_of(w);
    fsm_fake(1, &authority);
    buf_init(&token, ID_TOKEN_MAX);
    id_token_nonce(&cluster, blob_of(who->public_key, PKI_KEY_BYTES), nonce);
    soft_provider_token(w, key, subject, nonce, &token);
    sign_command(w, who, "/v1/login/provider", "{\"idp\":\"corp\"}", CMD_DEVICE_VOUCH, &request);
    const struct device_vouch body = {.said = request.cmd.person, .id_token = buf_blob(&token)};
    request.cmd.actor_kind = blob_str(ACTOR_NODE);
    request.cmd.actor_id = blob_str(authority.id_text);
    request.cmd.person = blob_of(NULL, 0);
    int rc = fsm_do_cmd(w, request.cmd, &body);
    buf_fini(&request.proof);
    buf_fini(&token);
    return rc;
}
