/* The properties of an open tunnel. */
#include "client/tunnel/tunnel_impl.h"

#include "base/clock.h"

const char *tunnel_protocol(const struct tunnel *t)
{
    return t->protocol;
}

bool tunnel_injects_credential(const struct tunnel *t)
{
    return t->injects_credential;
}

bool tunnel_offers_tls(const struct tunnel *t)
{
    return t->offers_tls;
}

const char *tunnel_roles(const struct tunnel *t)
{
    return t->roles;
}

const char *tunnel_only_role(const struct tunnel *t)
{
    return t->needs_role && t->roles[0] != '\0' && strchr(t->roles, ',') == NULL ? t->roles : NULL;
}

struct blob tunnel_web_settings(const struct tunnel *t)
{
    return buf_blob(&t->web_settings);
}

const struct split_dns_parts *tunnel_leased_dns(const struct tunnel *t)
{
    return &t->leased_dns;
}

const char *tunnel_leased_network6(const struct tunnel *t)
{
    return t->leased_network6;
}

const char *tunnel_leased_network(const struct tunnel *t)
{
    return t->leased_network;
}

bool tunnel_needs_confirmation(const struct tunnel *t)
{
    return t->unconfirmed;
}

bool tunnel_may_reuse_streams(const struct tunnel *t)
{
    return t->reuse_until_ms == 0 || clock_wall_ms() < t->reuse_until_ms;
}

uint64_t tunnel_received(const struct tunnel *t)
{
    const struct talk *k;
    uint64_t all = t->received;
    LIST_FOREACH(k, &t->talks, link)
    {
        all += k->duct.received + (OS_HAS_LOANS ? lending_received(&k->lending) : 0);
    }
    return all;
}

const char *tunnel_organization(const struct tunnel *t)
{
    return t->organization;
}
