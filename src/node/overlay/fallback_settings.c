#include "node/overlay/fallback.h"

#include "base/file.h"
#include "base/text.h"
#include "fabric/carried.h"

#include <unistd.h>

/* Keys in node.db, which only the node's user can read. */
#define KEY_FALLBACK "https_fallback"
#define KEY_PROXY "https_proxy"
#define KEY_NO_PROXY "no_proxy"

#define MARK_FILE "https"

static void load_setting(struct member *m, const char *key, char *out, size_t size)
{
    struct buf value;
    buf_init(&value, size - 1);
    out[0] = '\0';
    if (member_get(m, key, &value) == 0) {
        text_copy(out, size, buf_blob(&value));
    }
    buf_wipe(&value);
}

static int save_setting(struct member *m, const char *key, const char *value, struct errmsg *em)
{
    return value[0] == '\0' ? member_drop(m, key, em) : member_put(m, key, blob_str(value), em);
}

void fallback_settings_load(struct member *m, const char *option, struct fallback_settings *ret)
{
    char saved[FALLBACK_LIST_BYTES];
    *ret = (struct fallback_settings){.mode = FALLBACK_AUTO};
    load_setting(m, KEY_FALLBACK, saved, sizeof saved);
    load_setting(m, KEY_PROXY, ret->proxy.url, sizeof ret->proxy.url);
    load_setting(m, KEY_NO_PROXY, ret->proxy.no_proxy, sizeof ret->proxy.no_proxy);
    /* The command line has validated both values. Without a value, the mode stays automatic. */
    (void)fallback_parse(option != NULL ? option : saved, &ret->mode, ret->listed, NULL);
}

int fallback_settings_save(struct member *m, const char *option, bool used_proxy, struct errmsg *em)
{
    struct https_proxy_saved proxy = {.url = ""};
    int rc = option == NULL ? 0 : save_setting(m, KEY_FALLBACK, option, em);
    if (rc == 0 && !https_proxy_save(&proxy) && used_proxy) {
        rc = errmsg_set(em, -ERR_TOO_LARGE, "HTTPS_PROXY or NO_PROXY is too long to be saved");
    }
    if (rc == 0 && proxy.url[0] != '\0' && (used_proxy || strchr(proxy.url, '@') == NULL)) {
        rc = save_setting(m, KEY_NO_PROXY, proxy.no_proxy, em);
        rc = rc != 0 ? rc : save_setting(m, KEY_PROXY, proxy.url, em);
    }
    explicit_bzero(&proxy, sizeof proxy);
    return rc;
}

/* --- plans --- */

static size_t count_addresses(const char *list)
{
    size_t count = 0;
    for (struct blob address; fallback_next(&list, &address);) {
        count++;
    }
    return count;
}

bool fallback_plan_override(const struct fallback_settings *s, struct carrier_plan *plan)
{
    if (s->mode == FALLBACK_OFF || s->listed[0] != '\0') {
        memcpy(plan->addresses, s->listed, sizeof plan->addresses);
        plan->guess_count = plan->root_only_count = 0;
    }
    return plan->addresses[0] != '\0';
}

static bool finish_plan(const struct fallback_settings *s, const char *authorities,
                        struct carrier_plan *plan)
{
    const size_t known = count_addresses(plan->addresses);
    plan->proxy = s->proxy;
    plan->is_pinned = fabric_carrier_is_pinned;
    fallback_add_defaults(plan->addresses, authorities);
    plan->guess_count = count_addresses(plan->addresses) - known;
    return fallback_plan_override(s, plan);
}

bool fallback_plan_of_token(const struct fallback_settings *s, const struct join_token *token,
                            struct carrier_plan *ret)
{
    struct blob address;
    *ret = (struct carrier_plan){.pins = {.cluster_id = token->cluster_id, .count = 1}};
    memcpy(ret->pins.of[0], token->root_fingerprint, PKI_HASH_BYTES);
    for (const char *rest = token->https_addresses; fallback_next(&rest, &address);) {
        fallback_add(ret->addresses, address);
    }
    return finish_plan(s, token->addresses, ret);
}

bool fallback_plan_of_config(const struct fallback_settings *s, const struct config *cfg,
                             const struct pki_trust *trust, struct carrier_plan *ret)
{
    struct config_authority rows[AUTHORITIES_MAX];
    char authorities[FALLBACK_LIST_BYTES] = "";
    struct config_iter it;
    size_t count = 0;
    *ret = (struct carrier_plan){.root_len = 0};
    trust_pins_of(trust, &ret->pins);
    config_iter_init(&it, cfg->body.authorities);
    while (count < ARRAY_SIZE(rows) &&
           config_next(&it, &config_authority_desc, &rows[count]) == 1) {
        count++;
    }
    /* Nodes begin at different authorities, which spreads the load. */
    const size_t first = cfg->body.node_id.b[sizeof cfg->body.node_id.b - 1];
    for (size_t i = 0; i < count; i++) {
        const struct config_authority *row = &rows[(first + i) % count];
        fallback_add(ret->addresses, row->api_address);
        fallback_add(ret->addresses, row->api_url_address);
        fallback_add(authorities, row->address);
    }
    return finish_plan(s, authorities, ret);
}

/* --- the mark --- */

void fallback_mark_needed(const char *data_dir)
{
    char *path = path_join(data_dir, MARK_FILE);
    (void)file_write_atomic(path, blob_of(NULL, 0), 0600, NULL); /* It only saves time. */
    free(path);
}

bool fallback_take_mark(const char *data_dir)
{
    char *path = path_join(data_dir, MARK_FILE);
    const bool marked = unlink(path) == 0;
    free(path);
    return marked;
}
