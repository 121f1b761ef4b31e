#include "fuzz/fuzz.h"

#include "base/text.h"
#include "client/oidc/token_response.h"
#include "json/json.h"
#include "pki/id_token.h"
#include "wire/cmd.h"
#include "wire/messages/oidc_issuer.h"

static void read_token(struct blob text, unsigned level)
{
    static const char *const claims[] = {"groups", "realm_access.roles", "kubernetes.io.pod.name"};
    char login[NAME_MAX_BYTES + 1];
    struct errmsg em = ERRMSG_INIT;
    struct id_token t;
    const bool readable = id_token_read(text, level, &t, &em) == 0;
    for (size_t i = 0; readable && i < ARRAY_SIZE(claims); i++) {
        struct buf groups;
        buf_init(&groups, ID_TOKEN_MAX);
        id_token_texts(&t, claims[i], &groups);
        CHECK(groups.len == 0 || !id_token_is_overage(&t, claims[i]));
        buf_clear(&groups);
        id_token_values(&t, claims[i], &groups);
        CHECK(groups.len == 0 || groups.data[groups.len - 1] == '\0');
        buf_fini(&groups);
        id_token_login(&t, claims[i], login);
        CHECK(text_is_login(login, strlen(login)));
        CHECK(id_token_time(&t, "iat") >= 0 && id_token_platform_end(&t) >= 0);
    }
    id_token_fini(&t);
}

static void read_response(struct blob json)
{
    struct errmsg em = ERRMSG_INIT;
    struct provider_tokens tokens;
    struct buf doc, scopes;
    buf_init(&doc, JSON_TEXT_MAX);
    buf_init(&scopes, JSON_TEXT_MAX);
    provider_tokens_init(&tokens);
    if (json_to_doc_lenient(json, &doc, &em) == 0) {
        const int rc = token_response_read(
            (struct token_response){400, buf_blob(&doc), {"refresh-token", NULL}}, true, &tokens,
            &em);
        CHECK((rc == 0) == (tokens.id_token.len > 0));
        CHECK(rc == 0 || text_is_clean(em.text, strlen(em.text)));
        renewal_scopes_write(&(struct renewal_scopes){buf_cstr(&tokens.scopes), "", "", ""},
                             &scopes);
        CHECK(scopes.len == 0 || strstr(buf_cstr(&scopes), "openid") != NULL);
    }
    provider_tokens_wipe(&tokens);
    buf_fini(&scopes);
    buf_fini(&doc);
}

/* The input is used as a key, as a whole token, as the claims of a token, as a token response and as an issuer. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf token;
    buf_init(&token, ID_TOKEN_MAX);
    b64url_encode(blob_str("{\"alg\":\"RS256\",\"kid\":\"k1\"}"), &token);
    buf_add_str(&token, ".");
    b64url_encode(blob_of(data, size), &token);
    buf_add_str(&token, ".AAAA");
    for (unsigned level = LEVEL_29; size > 0 && level <= LEVEL_31; level++) {
        (void)id_token_key_is_sound(blob_of(data, size), level); /* either answer is right */
        read_token(blob_of(data, size), level);
        read_token(buf_blob(&token), level);
    }
    if (size > 0) {
        read_response(blob_of(data, size));
        CHECK(!oidc_issuer_guess(blob_of(data, size))->certain || memcmp(data, "https://", 8) == 0);
    }
    buf_fini(&token);
    return 0;
}
