/* The user name for an account at an identity provider. User names are ASCII, so Latin letters lose their diacritics. A claim
 * in another script is passed over for the next one, usually the email address. */
#include "pki/id_token.h"

#include "base/text.h"

#define LOGIN_MAX (NAME_MAX_BYTES - 6) /* leaves room for the number that makes a name unique */
#define SEPARATORS "._-+"

/* The base letter of each character from the first code point on; _ marks a character that has none. */
#define LATIN_FIRST 0xc0u
static const char latin[] = "aaaaaa_ceeeeiiiidnooooo_ouuuuy__aaaaaa_ceeeeiiiidnooooo_ouuuuy_y"
                            "aaaaaaccccccccddddeeeeeeeeeegggggggghhhhiiiiiiiiii__jjkkklllllll"
                            "lllnnnnnn_nnoooooo__rrrrrrssssssssttttttuuuuuuuuuuuuwwyyyzzzzzzs"
                            "_______________e________________oo_____________uu_______________"
                            "_____________aaiioouuuuuuuuuu_aaaa____ggkkoooo__j___gg__nnaa____"
                            "aaaaeeeeiiiioooorrrruuuusstt__hh______aaeeooooooooyy";
#define LATIN_ADDITIONAL_FIRST 0x1e00u
static const char latin_additional[] =
    "aabbbbbbccddddddddddeeeeeeeeeeffgghhhhhhhhhhiiiikkkkkkllllllllmm"
    "mmmmnnnnnnnnoooooooopppprrrrrrrrssssssssssttttttttuuuuuuuuuuvvvv"
    "wwwwwwwwwwxxxxyyzzzzzzhtwy______aaaaaaaaaaaaaaaaaaaaaaaaeeeeeeee"
    "eeeeeeeeiiiioooooooooooooooooooooooouuuuuuuuuuuuuuyyyyyyyy";

static const struct {
    uint32_t upper, lower;
    const char *letters;
} ligatures[] = {{0xc6, 0xe6, "ae"},
                 {0xde, 0xfe, "th"},
                 {0x1e9e, 0xdf, "ss"},
                 {0x132, 0x133, "ij"},
                 {0x152, 0x153, "oe"}};

/* Appends the ASCII form of a character, which is empty for punctuation. False: it has no such form. */
static bool add_character(uint32_t cp, struct buf *out)
{
    const bool combining_mark = cp >= 0x300 && cp <= 0x36f;
    const bool apostrophe = cp == 0x2019;
    char c = '_';
    if (cp < 0x80) {
        c = text_lower((char)(cp == ' ' ? '.' : cp));
        const bool follows_word = out->len > 0 &&
                                  strchr(SEPARATORS, out->data[out->len - 1]) == NULL;
        if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
            (follows_word && strchr(SEPARATORS, c) != NULL)) {
            buf_add(out, &c, 1);
        }
        return true;
    }
    for (size_t i = 0; i < ARRAY_SIZE(ligatures); i++) {
        if (cp == ligatures[i].upper || cp == ligatures[i].lower) {
            buf_add_str(out, ligatures[i].letters);
            return true;
        }
    }
    if (cp - LATIN_FIRST < sizeof latin - 1) {
        c = latin[cp - LATIN_FIRST];
    } else if (cp - LATIN_ADDITIONAL_FIRST < sizeof latin_additional - 1) {
        c = latin_additional[cp - LATIN_ADDITIONAL_FIRST];
    }
    if (c != '_') {
        buf_add(out, &c, 1);
    }
    return c != '_' || combining_mark || apostrophe;
}

/* Takes jane from jane@corp.example and from CORP\jane. False: the claim is missing or has no ASCII form. */
static bool login_from_claim(const struct id_token *t, const char *claim,
                             char ret[NAME_MAX_BYTES + 1])
{
    char text[1024];
    if (claim[0] == '\0' || !id_token_text(t, claim, text, sizeof text)) {
        return false;
    }
    const size_t end = strcspn(text, "@");
    const char *domain_end = memrchr(text, '\\', end);
    bool complete = true;
    AUTO_BUF(login, sizeof text);
    for (size_t i = domain_end == NULL ? 0 : (size_t)(domain_end - text) + 1;
         complete && i < end;) {
        complete = add_character(text_next(text, end, &i), &login);
    }
    size_t len = login.len < LOGIN_MAX ? login.len : LOGIN_MAX;
    while (len > 0 && strchr(SEPARATORS, login.data[len - 1]) != NULL) {
        len--;
    }
    text_copy(ret, NAME_MAX_BYTES + 1, blob_of(login.data, len));
    return complete && len > 0;
}

void id_token_login(const struct id_token *t, const char *claim, char ret[NAME_MAX_BYTES + 1])
{
    const char *const claims[] = {claim, "preferred_username", "email", "upn", "name"};
    char subject[256];
    uint8_t hash[PKI_HASH_BYTES];
    for (size_t i = 0; i < ARRAY_SIZE(claims); i++) {
        if (login_from_claim(t, claims[i], ret)) {
            return;
        }
    }
    (void)id_token_text(t, "sub", subject, sizeof subject); /* a token without it is refused */
    pki_sha256(blob_str(subject), hash);
    (void)snprintf(ret, NAME_MAX_BYTES + 1, "user-%02x%02x%02x", hash[0], hash[1], hash[2]);
}
