#include "fuzz/ingress/scene.h"

#include "lib/pki_fixture.h"

bool conditions[CONDITIONS];
static struct config config;

static void put_list_item(const struct msg_desc *kind, const void *item, struct buf *list)
{
    struct mp_writer w;
    AUTO_BUF(encoded, list->max);
    msg_encode(kind, item, &encoded);
    mp_writer_init(&w, list);
    mp_put_bin(&w, buf_blob(&encoded));
}

static void put_authority(uint8_t number, struct buf *out)
{
    static const uint8_t fingerprint[PKI_HASH_BYTES] = {1};
    const struct config_authority authority = {
        .node_id = test_uuid(number),
        .address = blob_str("192.0.2.2:7443"),
        .issuer_fingerprint = blob_of(fingerprint, sizeof fingerprint)};
    put_list_item(&config_authority_desc, &authority, out);
}

const struct config *mock_config_update(void)
{
    static struct buf authorities = {.max = 1024}, roles = {.max = 1024};
    const struct config_role role = {
        .role = blob_str(conditions[NO_ROLE] ? "relay-node" : "web-ingress")};
    buf_clear(&authorities);
    buf_clear(&roles);
    put_authority(conditions[IS_AUTHORITY] ? EDGE_NODE : FIRST_AUTHORITY, &authorities);
    put_authority(SECOND_AUTHORITY, &authorities);
    put_list_item(&config_role_desc, &role, &roles);
    config.body.authorities = (struct mp_list){buf_blob(&authorities), 2};
    config.body.roles = (struct mp_list){buf_blob(&roles), 1};
    return &config;
}

WRAPPED(agent_in_force);
const struct config *__wrap_agent_in_force(const struct agent *a)
{
    (void)a;
    return &config;
}

WRAPPED(agent_status);
void __wrap_agent_status(const struct agent *a, struct agent_status *ret)
{
    (void)a;
    *ret = (struct agent_status){.behind = conditions[BEHIND], .health = "healthy"};
}

WRAPPED(authority_has_role);
bool __wrap_authority_has_role(struct authority *a, const struct uuid *node_id, const char *role)
{
    (void)a, (void)node_id, (void)role;
    return !conditions[ROLE_REVOKED];
}

WRAPPED(node_rights);
struct node_rights __wrap_node_rights(const struct node *n)
{
    (void)n;
    return (struct node_rights){.cut_off = conditions[CUT_OFF]};
}

WRAPPED(node_authority_state);
void __wrap_node_authority_state(const struct node *n, struct authority_state *ret)
{
    (void)n;
    *ret = (struct authority_state){.quorum = !conditions[NO_QUORUM], .known = true};
}

WRAPPED(node_hold);
void __wrap_node_hold(struct node *n)
{
    n->holds++;
}

WRAPPED(node_let_go);
void __wrap_node_let_go(struct node *n)
{
    n->holds--;
}

/* Authorities trust these headers, so a client must not be able to add its own. */
static void check_trusted_headers(const struct http1_head *request)
{
    struct blob fields = request->fields;
    struct http1_field f;
    unsigned addresses = 0;
    while (http1_next_field(&fields, &f)) {
        addresses += http1_is(f.name, "X-Forwarded-For");
        CHECK(!http1_is(f.name, WEB_PAGES_HEADER) || http1_is(f.value, HOST_APPS) ||
              http1_is(f.value, HOST_APPS ":8443"));
    }
    CHECK(addresses == 1);
}

WRAPPED(front_take);
void __wrap_front_take(struct node *n, const struct admin_guest *guest)
{
    (void)n;
    fuzz_observe("kind %llu", (unsigned long long)guest->kind);
    (void)peer_open_server(guest->fd, guest->kind == WEB_SEALED ? NULL : check_trusted_headers);
}
