#include "wire/acme_msg.h"

#include "base/text.h"

MSG_DEFINE(config_acme, CONFIG_ACME_FIELDS)
MSG_DEFINE(config_acme_name, CONFIG_ACME_NAME_FIELDS)
MSG_DEFINE(acme_job, ACME_JOB_FIELDS)
MSG_DEFINE(acme_result, ACME_RESULT_FIELDS)
MSG_DEFINE(acme_file, ACME_FILE_FIELDS)

bool acme_text_is_plain(struct blob text)
{
    for (size_t i = 0; i < text.len; i++) {
        const uint8_t c = text.data[i];
        if (c <= ' ' || c >= 0x7f || c == '"' || c == '\\') {
            return false;
        }
    }
    return text.len > 0;
}

struct blob acme_error_text(const char *text, char ret[ACME_ERROR_MAX + 1])
{
    text_copy(ret, ACME_ERROR_MAX + 1, blob_str(text[0] != '\0' ? text : "unknown error"));
    for (char *c = ret; *c != '\0'; c++) {
        *c = *c == '"' ? '\'' : (uint8_t)*c < ' ' ? ' ' : (uint8_t)*c < 0x7f ? *c : '?';
    }
    return blob_str(ret);
}

/* A final dot and capitals are accepted. Names below "rap" belong to RAP's own resolver. */
static bool is_certifiable_domain(struct blob typed)
{
    char name[ACME_DOMAIN_MAX + 1];
    text_lower_copy(name, typed);
    (void)text_cut_suffix(name, ".");
    const char *top = strrchr(name, '.');
    return text_is_host((const char *)typed.data, typed.len) && strchr(name, '_') == NULL &&
           top != NULL && top[1 + strspn(top + 1, "0123456789")] != '\0' &&
           strcmp(top, ".rap") != 0;
}

static bool is_directory_url(struct blob url)
{
    const size_t host = strlen("https://");
    return url.len > host && memcmp(url.data, "https://", host) == 0 && url.data[host] != '/' &&
           acme_text_is_plain(url) && !text_contains(url, "@");
}

int acme_settings_check(const struct cluster_update *b, struct errmsg *em)
{
    const bool has_details = b->acme_directory.len + b->acme_ca.len + b->acme_email.len > 0;
    if (b->acme.len == 0 || blob_equal(b->acme, blob_str("off"))) {
        return has_details ? errmsg_set(em, -ERR_INVALID,
                                        "the other ACME options require --acme NAME, which accepts "
                                        "the terms of the CA")
                           : 0;
    }
    if (b->acme.len > ACME_DOMAIN_MAX || !is_certifiable_domain(b->acme)) {
        return errmsg_set(em, -ERR_INVALID,
                          "--acme must be off or a DNS name of at most %d ASCII characters, such "
                          "as rap.example.com, without https://, a port or a wildcard",
                          ACME_DOMAIN_MAX);
    }
    if (b->acme_directory.len > 0 && !blob_equal(b->acme_directory, blob_str("letsencrypt")) &&
        (b->acme_directory.len > ACME_URL_MAX || !is_directory_url(b->acme_directory))) {
        return errmsg_set(em, -ERR_INVALID,
                          "--acme-directory must be letsencrypt, or an https URL without a user");
    }
    if (b->acme_email.len > 0 && !blob_equal(b->acme_email, blob_str("none")) &&
        (b->acme_email.len > ACME_EMAIL_MAX || !acme_text_is_plain(b->acme_email) ||
         !text_contains(b->acme_email, "@") || text_contains(b->acme_email, ",") ||
         text_contains(b->acme_email, ":"))) {
        return errmsg_set(em, -ERR_INVALID, "--acme-email must be none or one e-mail address");
    }
    return 0;
}
