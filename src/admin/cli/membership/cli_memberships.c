/* `rap cluster memberships`. */
#include "admin/cli/cli_util.h"

#include "pki/pki.h"

#include <dirent.h>
#include <sys/stat.h>

#define MEMBERSHIPS_DIR "/var/lib/rap"
#define MEMBERSHIPS_MAX 64
#define LOOK_TIMEOUT_MS 2000

static void copy_text(struct mp_writer *w, struct mp_doc *d, struct blob doc, const char *key)
{
    char text[160];
    mp_find_str(doc, key, text, sizeof text);
    mp_doc_str(w, d, key, text[0] == '\0' ? NULL : text);
}

/* One row, when the directory holds a membership. */
static bool put_membership(struct cli *c, const char *dir, struct mp_writer *w)
{
    struct pki_cert cert;
    struct mp_doc d;
    if (!cli_read_identity(dir, &cert)) {
        return false;
    }
    const char *own = c->data_dir;
    AUTO_BUF(status, CLIENT_DOC_MAX);
    c->data_dir = dir;
    bool running = client_once(c, "GET", "/v1/status", blob_of(NULL, 0), NULL, LOOK_TIMEOUT_MS,
                               &status) == 0;
    c->data_dir = own;
    struct blob s = running ? buf_blob(&status) : blob_of(NULL, 0);
    mp_doc_begin(w, &d);
    mp_doc_uuid(w, &d, "cluster_id", &cert.cluster_id);
    copy_text(w, &d, s, "cluster_name");
    mp_doc_uuid(w, &d, "node_id", &cert.node_id);
    copy_text(w, &d, s, "node_name");
    mp_doc_bool(w, &d, "running", running);
    copy_text(w, &d, s, "health");
    copy_text(w, &d, s, "membership_status");
    copy_text(w, &d, s, "authority_state");
    copy_text(w, &d, s, "listen");
    mp_doc_time(w, &d, "certificate_expires_at", cert.not_after_ms);
    mp_doc_str(w, &d, "data_dir", dir);
    mp_doc_end(w, &d);
    return true;
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

/* The directory itself and those in it, each file system entry once. */
static uint32_t look_under(struct cli *c, const char *base, const char *but, struct mp_writer *w)
{
    struct dirent **list = NULL;
    uint32_t n = 0;
    struct stat skip;
    bool skips = stat(but, &skip) == 0;
    int count = scandir(base, &list, NULL, by_name);
    for (int i = 0; i < count; i++) {
        struct stat st;
        char *dir = xasprintf("%s/%s", base, list[i]->d_name);
        if (n < MEMBERSHIPS_MAX && list[i]->d_name[0] != '.' && stat(dir, &st) == 0 &&
            S_ISDIR(st.st_mode) &&
            !(skips && st.st_ino == skip.st_ino && st.st_dev == skip.st_dev)) {
            n += put_membership(c, dir, w);
        }
        free(dir);
        free(list[i]);
    }
    free(list);
    return n;
}

struct instance_rows {
    struct cli *c;
    struct mp_writer *w;
    uint32_t count;
};

static void put_instance(const struct instance *instance, void *data)
{
    struct instance_rows *rows = data;
    if (rows->count < MEMBERSHIPS_MAX && strcmp(instance->data_dir, rows->c->data_dir) != 0) {
        rows->count += put_membership(rows->c, instance->data_dir, rows->w);
    }
}

int cli_run_cluster_memberships(struct cli *c)
{
    static const struct out_col cols[] = {
        {"CLUSTER", "cluster_name|cluster_id", OUT_TEXT},
        {"NODE", "node_name|node_id", OUT_TEXT},
        {"RUNNING", "running", OUT_TEXT},
        {"HEALTH", "health", OUT_STATE},
        {"AUTHORITY", "authority_state", OUT_STATE},
        {"DIRECTORY", "data_dir", OUT_TEXT},
        {"LISTEN", "listen", OUT_TEXT | OUT_WIDE},
        {"ID", "cluster_id", OUT_ID | OUT_WIDE},
    };
    const char *base = c->operands[0] != NULL ? c->operands[0] : MEMBERSHIPS_DIR;
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(doc, 1u << 20);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_key(&w, &d, "items");
    size_t at = mp_list_begin(&w);
    uint32_t n = put_membership(c, c->data_dir, &w);
    n += look_under(c, base, c->data_dir, &w);
    if (c->operands[0] == NULL) {
        struct instance_rows rows = {.c = c, .w = &w, .count = n};
        instance_list(put_instance, &rows);
        n = rows.count;
    }
    mp_list_end(&w, at, n);
    mp_doc_str(&w, &d, "next_cursor", NULL);
    mp_doc_end(&w, &d);
    if (c->json) {
        out_json(c, buf_blob(&doc));
    } else {
        struct mp_reader r;
        mp_reader_init(&r, mp_find(buf_blob(&doc), "items"));
        uint32_t rows = mp_get_array(&r, MEMBERSHIPS_MAX + 1);
        out_table(c, cols, ARRAY_SIZE(cols), blob_of(r.p, (size_t)(r.end - r.p)), rows,
                  "No cluster memberships on this host. Create one with `rap init` or `rap join`.");
    }
    return CLI_OK;
}
