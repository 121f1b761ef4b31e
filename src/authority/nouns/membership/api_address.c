#include "authority/nouns/membership/api_address.h"

#include "authority/state/command.h"
#include "base/net/addr.h"
#include "base/text.h"
#include "wire/http/fallback_addresses.h"
#include "wire/messages/peer_routes.h"

/* The facts are a node's own report, and need not be JSON. */
#define FACT(name) "CASE WHEN json_valid(n.facts) THEN json_extract(n.facts, '$." name "') END"

static uint32_t put_address(struct mp_writer *w, const char *address)
{
    enum addr_use use = ADDR_USE_DIAL;
    if (strlen(address) > HOSTPORT_MAX || addr_judge(address, &use, NULL) != 0) {
        return 0;
    }
    mp_put_str(w, address);
    return 1;
}

static struct db_stmt *select_addresses(struct db *db)
{
    /* clang-format off */
    return db_prepare(db,
        "SELECT CAST(coalesce(" FACT("api_address") ", '') AS TEXT) AS direct,"
        " CAST(coalesce(" FACT("api_url_address") ", '') AS TEXT) AS by_url"
        " FROM cluster_authorities a JOIN nodes n ON n.id = a.node_id"
        " WHERE a.status <> 'removed' ORDER BY a.status <> 'voter', n.name");
    /* clang-format on */
}

int api_addresses_for_peers(struct db *db, char ret[PEER_ADDRESSES_MAX + 1])
{
    static const char *const columns[] = {"by_url", "direct"};
    struct db_stmt *st = select_addresses(db);
    int rc;
    ret[0] = '\0';
    while ((rc = db_step(st)) == 1) {
        for (size_t i = 0; i < ARRAY_SIZE(columns); i++) {
            const char *address = db_col_text(st, columns[i]);
            if (address[0] != '\0' && strchr(address, ',') == NULL &&
                peer_addresses_are_valid(blob_str(address))) {
                (void)peer_addresses_add(ret, PEER_ADDRESSES_MAX, address); /* if it fits */
            }
        }
    }
    db_done(st);
    return rc;
}

void api_addresses_put(struct fsm *f, struct mp_writer *w, struct mp_doc *d)
{
    struct db_stmt *st = select_addresses(fsm_db(f));
    uint32_t count = 0, authorities = 0, serving = 0;
    mp_doc_key(w, d, "api_addresses");
    const size_t at = mp_list_begin(w);
    while (db_step(st) == 1) {
        const uint32_t added = put_address(w, db_col_text(st, "direct")) +
                               put_address(w, db_col_text(st, "by_url"));
        count += added;
        serving += added > 0;
        authorities++;
    }
    db_done(st);
    mp_list_end(w, at, count);
    mp_doc_bool(w, d, "api_single_authority", authorities > 1 && serving == 1);
}

void api_addresses_for_token(struct db *db, const char *authorities, char ret[TOKEN_HTTPS_MAX + 1])
{
    char list[FALLBACK_LIST_BYTES] = "";
    struct db_stmt *st = select_addresses(db);
    while (db_step(st) == 1) {
        fallback_add(list, blob_str(db_col_text(st, "direct")));
        fallback_add(list, blob_str(db_col_text(st, "by_url")));
    }
    db_done(st);
    while (strlen(list) > TOKEN_HTTPS_MAX) {
        *strrchr(list, ',') = '\0'; /* One address always fits. */
    }
    text_copy(ret, TOKEN_HTTPS_MAX + 1,
              blob_str(fallback_is_default(list, authorities) ? "" : list));
}

static void copy_usable_address(const char *reported, char ret[HOSTPORT_MAX + 1])
{
    char list[FALLBACK_LIST_BYTES] = "";
    fallback_add(list, blob_str(reported));
    text_copy(ret, HOSTPORT_MAX + 1, blob_str(list));
}

void api_addresses_of_node(struct db *db, const char *node_id, struct api_addresses_of_node *ret)
{
    /* clang-format off */
    struct db_stmt *st = db_prepare(db,
        "SELECT CAST(coalesce(" FACT("api_address") ", '') AS TEXT) AS direct,"
        " CAST(coalesce(" FACT("api_url_address") ", '') AS TEXT) AS by_url"
        " FROM nodes n WHERE n.id = ?");
    /* clang-format on */
    *ret = (struct api_addresses_of_node){.direct = ""};
    db_bind_text(st, node_id);
    if (db_step(st) == 1) {
        copy_usable_address(db_col_text(st, "direct"), ret->direct);
        copy_usable_address(db_col_text(st, "by_url"), ret->by_url);
    }
    db_done(st);
}

bool node_uses_https_fallback(struct db *db, const struct uuid *node_id)
{
    char id[UUID_TEXT_MAX];
    uuid_format(node_id, id);
    struct db_stmt *st = db_prepare(
        db, "SELECT 1 FROM nodes n WHERE n.id = ? AND " FACT("transport") " = 'https'");
    db_bind_text(st, id);
    const bool found = db_step(st) == 1;
    db_done(st);
    return found;
}
