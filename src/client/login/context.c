#include "client/login/context.h"

#include "client/login/login_state.h"
#include "json/json.h"
#include "client/login/api_addresses.h"
#include "client/login/computer.h"
#include "client/login/renewal.h"
#include "client/login/resource_list.h"
#include "client/login/ssh_file.h"
#include "base/file.h"
#include "base/text.h"

#include <errno.h>
#include <unistd.h>

#define FILE_MAX (1u << 20)

static int path_of(const char *name, bool make, char out[DEVICE_PATH_MAX], struct errmsg *em)
{
    int rc = make ? device_dir(out, em) : device_dir_name(out, em);
    size_t len = strlen(out);
    (void)snprintf(out + len, DEVICE_PATH_MAX - len, "/%s", name);
    return rc;
}

int context_all(struct buf *ret_doc, struct errmsg *em)
{
    char path[DEVICE_PATH_MAX] = "";
    struct buf text;
    buf_init(&text, FILE_MAX);
    int rc = path_of("contexts.json", false, path, em);
    rc = rc != 0 ? rc : file_read(path, &text, em);
    if (rc == 0 && json_to_doc(buf_blob(&text), ret_doc, em) != 0) {
        rc = errmsg_wrap(em, -ERR_CORRUPT, "%s", path);
    }
    buf_fini(&text);
    return rc == -ERR_NOT_FOUND || path[0] == '\0' ? 0 : rc;
}

static size_t read_hex(struct blob doc, const char *key, uint8_t *out, size_t max)
{
    char text[2 * CERT_DER_MAX + 1];
    mp_find_str(doc, key, text, sizeof text);
    size_t len = strlen(text) / 2;
    return len <= max && hex_decode(text, out, len) == 0 ? len : 0;
}

static void read_server(struct blob doc, struct context_server *ret)
{
    (void)read_hex(doc, "server", ret->key, sizeof ret->key);
    ret->until_ms = mp_find_int(doc, "server_until_ms");
}

static void read_one(struct blob doc, struct context *ret)
{
    char id[UUID_TEXT_MAX];
    struct mp_reader r;
    *ret = (struct context){.root_len = 0};
    ret->root_len = read_hex(doc, "root", ret->root, sizeof ret->root);
    read_server(doc, &ret->servers[0]);
    mp_reader_init(&r, mp_find(doc, "more_servers"));
    uint32_t n = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, AUTHORITIES_MAX - 1) : 0;
    for (uint32_t i = 1; i <= n && r.err == 0; i++) {
        read_server(mp_skip(&r), &ret->servers[i]);
    }
    mp_find_str(doc, "name", ret->name, sizeof ret->name);
    mp_find_str(doc, "address", ret->address, sizeof ret->address);
    mp_find_str(doc, "cluster_name", ret->cluster_name, sizeof ret->cluster_name);
    mp_find_str(doc, "login", ret->login, sizeof ret->login);
    mp_find_str(doc, "cluster_id", id, sizeof id);
    (void)uuid_parse(id, &ret->cluster_id);
}

struct contexts {
    char current[NAME_MAX_BYTES + 1];
    struct context *list;
    size_t count;
    int lock; /* -1: only read */
};

static int load(struct contexts *all, struct errmsg *em)
{
    struct buf doc;
    struct mp_reader r;
    buf_init(&doc, FILE_MAX);
    *all = (struct contexts){.list = xcalloc(CONTEXTS_MAX + 1, sizeof *all->list), .lock = -1};
    int rc = context_all(&doc, em);
    mp_find_str(buf_blob(&doc), "current", all->current, sizeof all->current);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "contexts"));
    uint32_t n = doc.len == 0 ? 0 : mp_get_array(&r, CONTEXTS_MAX);
    for (uint32_t i = 0; rc == 0 && i < n && r.err == 0; i++) {
        read_one(mp_skip(&r), &all->list[all->count++]);
    }
    buf_fini(&doc);
    return rc;
}

/* To change it: whoever else changes it waits until contexts_fini, and loses nothing. */
static int load_to_change(struct contexts *all, struct errmsg *em)
{
    int lock;
    int rc = device_lock(&lock, em);
    if (rc != 0) {
        *all = (struct contexts){.lock = -1};
        return rc;
    }
    rc = load(all, em);
    all->lock = lock;
    return rc;
}

static void contexts_fini(struct contexts *all)
{
    free(all->list);
    if (all->lock >= 0) {
        (void)close(all->lock);
    }
}

static void put_server(struct mp_writer *w, struct mp_doc *d, const struct context_server *s)
{
    mp_doc_hex(w, d, "server", blob_of(s->key, sizeof s->key));
    mp_doc_int(w, d, "server_until_ms", s->until_ms);
}

static void put_more_servers(struct mp_writer *w, struct mp_doc *d, const struct context *x)
{
    uint32_t n = 0;
    mp_doc_key(w, d, "more_servers");
    size_t at = mp_list_begin(w);
    for (size_t i = 1; i < ARRAY_SIZE(x->servers) && x->servers[i].until_ms != 0; i++, n++) {
        struct mp_doc one;
        mp_doc_begin(w, &one);
        put_server(w, &one, &x->servers[i]);
        mp_doc_end(w, &one);
    }
    mp_list_end(w, at, n);
}

bool context_add_server(struct context *x, const uint8_t key[PKI_HASH_BYTES], int64_t until_ms)
{
    const size_t last = ARRAY_SIZE(x->servers) - 1;
    size_t at = 0;
    while (at < last && memcmp(x->servers[at].key, key, PKI_HASH_BYTES) != 0) {
        at++;
    }
    bool known = memcmp(x->servers[at].key, key, PKI_HASH_BYTES) == 0 &&
                 x->servers[at].until_ms == until_ms;
    memmove(x->servers + 1, x->servers, at * sizeof x->servers[0]);
    memcpy(x->servers[0].key, key, PKI_HASH_BYTES);
    x->servers[0].until_ms = until_ms;
    return !known;
}

static void put_one(struct mp_writer *w, const struct context *x)
{
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "name", x->name);
    mp_doc_str(w, &d, "address", x->address);
    mp_doc_uuid(w, &d, "cluster_id", &x->cluster_id);
    mp_doc_str(w, &d, "cluster_name", x->cluster_name);
    mp_doc_str(w, &d, "login", x->login);
    mp_doc_hex(w, &d, "root", blob_of(x->root, x->root_len));
    put_server(w, &d, &x->servers[0]);
    put_more_servers(w, &d, x);
    mp_doc_end(w, &d);
}

static int save(const struct contexts *all, struct errmsg *em)
{
    char path[DEVICE_PATH_MAX];
    struct buf doc, text;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, FILE_MAX);
    buf_init(&text, FILE_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "current", all->current);
    mp_doc_key(&w, &d, "contexts");
    mp_put_array(&w, (uint32_t)all->count);
    for (size_t i = 0; i < all->count; i++) {
        put_one(&w, &all->list[i]);
    }
    mp_doc_end(&w, &d);
    CHECK(doc.err == 0 && json_from_doc(buf_blob(&doc), JSON_NICE, &text) == 0);
    buf_add_str(&text, "\n");
    int rc = path_of("contexts.json", true, path, em);
    rc = rc != 0 ? rc : file_write_atomic(path, buf_blob(&text), 0600, em);
    buf_fini(&doc);
    buf_fini(&text);
    return rc;
}

static struct context *named(struct contexts *all, const char *name)
{
    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->list[i].name, name) == 0) {
            return &all->list[i];
        }
    }
    return NULL;
}

static int none(const char *name, struct errmsg *em)
{
    return errmsg_set(em, -ERR_NOT_FOUND,
                      "context %.63s does not exist: run `rap context list` to list the contexts",
                      name);
}

int context_find(const char *name, struct context *ret, struct errmsg *em)
{
    struct contexts all;
    int rc = load(&all, em);
    const char *wanted = name != NULL ? name : all.current;
    const struct context *x = named(&all, wanted);
    if (rc == 0 && x != NULL) {
        *ret = *x;
    }
    rc = rc != 0 || x != NULL ? rc : none(wanted, em);
    contexts_fini(&all);
    return rc;
}

void context_names(struct context_names *ret)
{
    struct contexts all;
    (void)load(&all, NULL); /* an unreadable file has no contexts */
    ret->count = 0;
    memcpy(ret->current, all.current, sizeof ret->current);
    for (size_t i = 0; i < all.count; i++) {
        if (text_is_name(all.list[i].name, strlen(all.list[i].name))) {
            memcpy(ret->of[ret->count++], all.list[i].name, sizeof ret->of[0]);
        }
    }
    contexts_fini(&all);
}

int context_of(const struct uuid *cluster_id, struct context *ret, struct errmsg *em)
{
    struct contexts all;
    int rc = load(&all, em);
    const struct context *x = NULL;
    for (size_t i = 0; i < all.count && x == NULL; i++) {
        x = uuid_equal(&all.list[i].cluster_id, cluster_id) ? &all.list[i] : NULL;
    }
    if (rc == 0 && x != NULL) {
        *ret = *x;
    }
    contexts_fini(&all);
    return rc != 0 || x != NULL
               ? rc
               : errmsg_set(em, -ERR_NOT_FOUND, "no login context exists for this cluster");
}

static int key_path(const char *name, bool make, char out[DEVICE_PATH_MAX], struct errmsg *em)
{
    char file[NAME_MAX_BYTES + 16];
    (void)snprintf(file, sizeof file, "%s.context.key", name);
    return path_of(file, make, out, em);
}

int context_key(const struct context *x, struct pki_key **ret, struct errmsg *em)
{
    char path[DEVICE_PATH_MAX];
    int rc = key_path(x->name, false, path, em);
    return rc != 0 ? rc : pki_key_load(path, NULL, ret, em);
}

int context_device(const struct context *x, struct device *ret, struct errmsg *em)
{
    char path[DEVICE_PATH_MAX];
    const int rc = key_path(x->name, false, path, em);
    if (rc != 0) {
        return rc;
    }
    *ret = (struct device){.cluster_id = x->cluster_id};
    return device_load_key(ret, path, em);
}

static int forget_key(const char *name, struct errmsg *em)
{
    char path[DEVICE_PATH_MAX];
    struct pki_key *key = NULL;
    int rc = key_path(name, true, path, em);
    if (rc == 0 && pki_key_load(path, NULL, &key, NULL) == 0) {
        ssh_file_forget(key);
        pki_key_free(key);
    }
    return rc != 0 || unlink(path) == 0 || errno == ENOENT
               ? rc
               : errmsg_set(em, -ERR_IO, "%s: %s", path, strerror(errno));
}

/* login "": it is not known yet. */
static bool is_of(const struct context *x, const struct uuid *cluster_id, const char *login)
{
    return uuid_equal(&x->cluster_id, cluster_id) &&
           (login[0] == '\0' || x->login[0] == '\0' || strcmp(x->login, login) == 0);
}

static void free_name(struct contexts *all, const char *name, const struct uuid *cluster_id,
                      const char *login, char ret[NAME_MAX_BYTES + 1])
{
    char text[NAME_MAX_BYTES + 1];
    const struct context *x = named(all, name);
    unsigned n = 1;
    (void)snprintf(text, sizeof text, "%s", name);
    /* Somebody who gave way before has a context already. */
    for (size_t i = 0; i < all->count && x != NULL && !is_of(x, cluster_id, login); i++) {
        const struct context *own = &all->list[i];
        if (login[0] != '\0' && own->login[0] != '\0' && is_of(own, cluster_id, login)) {
            (void)snprintf(text, sizeof text, "%s", own->name);
            break;
        }
    }
    while ((x = named(all, text)) != NULL && !is_of(x, cluster_id, login)) {
        (void)snprintf(text, sizeof text, "%.*s-%u", NAME_MAX_BYTES - 4, name, ++n);
    }
    (void)snprintf(ret, NAME_MAX_BYTES + 1, "%s", text);
}

/* A context's files have its name. Windows opens a device for some names, in any directory and with any extension. */
static int check_file_name(const char *name, struct errmsg *em)
{
    static const char *const devices[] = {"aux", "con", "nul", "prn"};
    bool reserved = (strncmp(name, "com", 3) == 0 || strncmp(name, "lpt", 3) == 0) &&
                    name[3] >= '0' && name[3] <= '9' && name[4] == '\0';
    for (size_t i = 0; i < ARRAY_SIZE(devices); i++) {
        reserved = reserved || strcmp(name, devices[i]) == 0;
    }
    return OS_IS_WINDOWS && reserved
               ? errmsg_set(em, -ERR_INVALID,
                            "Windows reserves the name %s, so a context cannot have it", name)
               : 0;
}

int context_free_name(const char *name, const struct uuid *cluster_id, char ret[NAME_MAX_BYTES + 1],
                      struct errmsg *em)
{
    struct contexts all;
    int rc = load(&all, em);
    if (rc == 0) {
        free_name(&all, name, cluster_id, "", ret);
        rc = check_file_name(ret, em);
    }
    contexts_fini(&all);
    return rc;
}

static int store(struct context *x, const struct pki_key *key, bool select,
                 struct pki_key **ret_old, struct errmsg *em)
{
    char path[DEVICE_PATH_MAX];
    struct contexts all;
    int rc = load_to_change(&all, em);
    if (rc == 0) { /* another login may have taken the name meanwhile */
        free_name(&all, x->name, &x->cluster_id, x->login, x->name);
    }
    struct context *at = named(&all, x->name);
    if (rc == 0 && at == NULL && all.count == CONTEXTS_MAX) {
        rc = errmsg_set(em, -ERR_TOO_LARGE,
                        "the limit of %d contexts is reached: remove a context first",
                        CONTEXTS_MAX);
    }
    rc = rc != 0 ? rc : check_file_name(x->name, em);
    rc = rc != 0 ? rc : key_path(x->name, true, path, em);
    if (rc == 0 && at != NULL && ret_old != NULL) {
        (void)pki_key_load(path, NULL, ret_old, NULL); /* A new login also repairs a lost key. */
    }
    rc = rc != 0 ? rc : pki_key_save(key, path, NULL, em);
    if (rc == 0 && select) {
        (void)snprintf(all.current, sizeof all.current, "%s", x->name);
    }
    if (rc == 0) {
        at = at == NULL ? &all.list[all.count++] : at;
        *at = *x;
        rc = save(&all, em);
    }
    contexts_fini(&all);
    return rc;
}

int context_keep(struct context *x, const struct pki_key *key, struct pki_key **ret_old,
                 struct errmsg *em)
{
    return store(x, key, true, ret_old, em);
}

int context_add(struct context *x, const struct pki_key *key, struct errmsg *em)
{
    return store(x, key, false, NULL, em);
}

void context_learned(const struct context *x)
{
    struct contexts all;
    int rc = load_to_change(&all, NULL);
    struct context *at = named(&all, x->name);
    if (rc == 0 && at != NULL && uuid_equal(&at->cluster_id, &x->cluster_id)) {
        *at = *x;
        (void)save(&all, NULL);
    }
    contexts_fini(&all);
}

int context_use(const char *name, struct errmsg *em)
{
    struct contexts all;
    int rc = load_to_change(&all, em);
    bool local = strcmp(name, CONTEXT_LOCAL) == 0;
    rc = rc != 0 || local || named(&all, name) != NULL ? rc : none(name, em);
    if (rc == 0) {
        (void)snprintf(all.current, sizeof all.current, "%s", local ? "" : name);
        rc = save(&all, em);
    }
    contexts_fini(&all);
    return rc;
}

int context_remove(const char *name, struct errmsg *em)
{
    struct contexts all;
    int rc = load_to_change(&all, em);
    struct context *x = named(&all, name);
    rc = rc != 0 || x != NULL ? rc : none(name, em);
    char computer[DEVICE_PATH_MAX]; /* this computer is no node of it any more */
    rc = rc != 0 ? rc : forget_key(name, em);
    renewal_forget(name);
    login_state_remove(name, &UUID_NIL);
    resource_list_remove(name);
    api_addresses_remove(name);
    rc = rc != 0 || computer_dir(name, computer, em) != 0
             ? rc
             : computer_remove(computer, NULL, NULL, em);
    if (rc == 0) {
        size_t after = all.count - (size_t)(x - all.list) - 1;
        memmove(x, x + 1, after * sizeof *x);
        all.count--;
        if (strcmp(all.current, name) == 0) {
            all.current[0] = '\0';
        }
        rc = save(&all, em);
    }
    contexts_fini(&all);
    return rc;
}
