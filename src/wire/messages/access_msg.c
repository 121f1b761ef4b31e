#include "wire/messages/access_msg.h"

#include "base/text.h"

#include <sys/stat.h>

MSG_DEFINE(access_ask, ACCESS_ASK_FIELDS)
MSG_DEFINE(access_bind, ACCESS_BIND_FIELDS)
MSG_DEFINE(access_request, ACCESS_REQUEST_FIELDS)
MSG_DEFINE(access_answer, ACCESS_ANSWER_FIELDS)
MSG_DEFINE(config_lease, CONFIG_LEASE_FIELDS)
MSG_DEFINE(lease_grant, LEASE_GRANT_FIELDS)
MSG_DEFINE(lease_identity, LEASE_IDENTITY_FIELDS)
MSG_DEFINE(web_settings, WEB_SETTINGS_FIELDS)
MSG_DEFINE(web_open, WEB_OPEN_FIELDS)

/* A feature is added here together with the code that enforces it. */
static const uint64_t implemented_features = LEASE_FEATURE_SSH_RECORDING |
                                             LEASE_FEATURE_IDENTITY_HEADERS |
                                             LEASE_FEATURE_KUBERNETES | LEASE_FEATURE_DATABASE |
                                             LEASE_FEATURE_CONFIRM;

void config_lease_require(struct config_lease *lease, bool is_entry_node,
                          enum lease_feature feature)
{
    if (lease->serves || lease->serves_restricted || lease->serves_if != 0) {
        lease->serves = false;
        lease->serves_if |= feature;
    }
    if (is_entry_node) {
        lease->features |= feature;
    }
}

bool config_lease_is_served(const struct config_lease *lease)
{
    if (lease->serves_if != 0) {
        return (lease->serves_if & ~implemented_features) == 0;
    }
    return lease->serves || lease->serves_restricted;
}

void access_socket_path(const char *data_dir, char out[ACCESS_SOCKET_MAX])
{
    struct stat st;
    bool shared = strcmp(data_dir, "/var/lib/rap") == 0 && stat("/run/rap", &st) == 0 &&
                  S_ISDIR(st.st_mode);
    (void)snprintf(out, ACCESS_SOCKET_MAX, "%s/use.sock", shared ? "/run/rap" : data_dir);
}

bool access_dns_parse(struct blob dns, struct blob dns_more, struct split_dns *ret)
{
    struct split_dns_parts parts;
    if (dns.len == 0 && dns_more.len == 0) {
        return false;
    }
    text_copy(parts.base, sizeof parts.base, dns);
    text_copy(parts.more, sizeof parts.more, dns_more);
    return split_dns_parse_parts(&parts, ret);
}
