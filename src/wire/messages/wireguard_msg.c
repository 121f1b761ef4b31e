#include "wire/messages/wireguard_msg.h"

#include "base/os/socket.h"
#include "base/text.h"
#include "wire/messages/vpn_msg.h"

/* cmd.c defines wireguard_report, which is a command. */
MSG_DEFINE(wireguard_delegation, WIREGUARD_DELEGATION_FIELDS)
MSG_DEFINE(wireguard_handshake, WIREGUARD_HANDSHAKE_FIELDS)
MSG_DEFINE(wireguard_proposal, WIREGUARD_PROPOSAL_FIELDS)
MSG_DEFINE(config_wireguard, CONFIG_WIREGUARD_FIELDS)
MSG_DEFINE(config_wireguard_device, CONFIG_WIREGUARD_DEVICE_FIELDS)
MSG_DEFINE(config_wireguard_service, CONFIG_WIREGUARD_SERVICE_FIELDS)

bool wireguard_device_may_use(const struct config_wireguard_device *device, size_t index)
{
    return index / 8 < device->services.len &&
           (device->services.data[index / 8] & (1u << (index % 8))) != 0;
}

void wireguard_delegation_bytes(const struct uuid *gateway_id, const struct uuid *device_id,
                                uint8_t ret[WIREGUARD_DELEGATION_BYTES])
{
    memcpy(ret, gateway_id->b, sizeof gateway_id->b);
    memcpy(ret + sizeof gateway_id->b, device_id->b, sizeof device_id->b);
}

bool wireguard_endpoint_is_valid(struct blob endpoint)
{
    char text[WIREGUARD_ENDPOINT_MAX_BYTES + 1];
    uint8_t address[16];
    text_copy(text, sizeof text, endpoint);
    char *colon = strrchr(text, ':');
    if (strlen(text) != endpoint.len || colon == NULL || colon == text) {
        return false;
    }
    const size_t digits = strspn(colon + 1, "0123456789");
    if (digits == 0 || digits > 5 || colon[1 + digits] != '\0' || colon[1] == '0' ||
        strtoul(colon + 1, NULL, 10) > UINT16_MAX) {
        return false;
    }
    *colon = '\0';
    if (text[0] == '[' && colon[-1] == ']') {
        colon[-1] = '\0';
        return inet_pton(AF_INET6, text + 1, address) == 1;
    }
    return text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-")] ==
           '\0';
}

static int parse_network(struct blob text, struct vpn_network *ret, struct errmsg *em)
{
    static const char *const allowed[] = {"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16",
                                          "100.64.0.0/10"};
    const int rc = vpn_subnet_parse(text, ret, em);
    if (rc != 0) {
        return rc;
    }
    /* That parser ignores the text after a NUL byte, and after the longest valid subnet. */
    const bool whole = text.len <= VPN_NETWORK_MAX_BYTES && memchr(text.data, 0, text.len) == NULL;
    for (size_t i = 0; whole && i < ARRAY_SIZE(allowed); i++) {
        if (ret->mask >= 0xffff0000u && ret->mask <= 0xfffffe00u &&
            vpn_subnet_is_within(text, blob_str(allowed[i]))) {
            return 0;
        }
    }
    return errmsg_set(em, -ERR_INVALID,
                      "a gateway's network must be a /16 to /23 in 10.0.0.0/8, 172.16.0.0/12, "
                      "192.168.0.0/16 or 100.64.0.0/10");
}

int wireguard_settings_check(const struct wireguard_report *settings, struct errmsg *em)
{
    struct vpn_network devices, services;
    if (!wireguard_endpoint_is_valid(settings->endpoint)) {
        return errmsg_set(em, -ERR_INVALID,
                          "a gateway's endpoint must be HOST:PORT or [IPV6]:PORT");
    }
    int rc = parse_network(settings->device_network, &devices, em);
    if (rc == 0) {
        rc = parse_network(settings->service_network, &services, em);
    }
    if (rc == 0 && ((devices.base ^ services.base) & devices.mask & services.mask) == 0) {
        return errmsg_set(em, -ERR_INVALID, "a gateway's device and service networks overlap");
    }
    return rc;
}

void wireguard_key_format(const uint8_t key[WIREGUARD_KEY_BYTES],
                          char ret[WIREGUARD_KEY_TEXT_BYTES + 1])
{
    struct buf text;
    buf_init(&text, 64);
    b64_encode(blob_of(key, WIREGUARD_KEY_BYTES), &text);
    text_copy(ret, WIREGUARD_KEY_TEXT_BYTES + 1, buf_blob(&text));
    buf_wipe(&text);
}

bool wireguard_key_parse(struct blob text, uint8_t ret[WIREGUARD_KEY_BYTES])
{
    char url[WIREGUARD_KEY_TEXT_BYTES + 1];
    if (text.len != WIREGUARD_KEY_TEXT_BYTES) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        url[i] = (char)(text.data[i] == '+' ? '-' : text.data[i] == '/' ? '_' : text.data[i]);
    }
    AUTO_BUF(key, 64);
    bool valid = b64url_decode(url, text.len - 1, &key) == 0 && key.len == WIREGUARD_KEY_BYTES;
    if (valid) {
        memcpy(ret, key.data, key.len);
        wireguard_key_format(ret, url);
        valid = blob_equal(text, blob_str(url));
    }
    return valid;
}
