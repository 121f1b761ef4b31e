#include "client/login/resource_list.h"

#include "base/file.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <utime.h>

#define FILE_MAX (64u << 20)
#define OLD_S 60
#define LONG_BYTES (256 << 10) /* about 1,000 resources */

/* The caller frees the result. NULL: the user has no home directory. */
static char *list_path(const char *context)
{
    char dir[DEVICE_PATH_MAX];
    return device_dir_name(dir, NULL) == 0 ? xasprintf("%s/%s.resources", dir, context) : NULL;
}

bool resource_list_read(const char *context, struct resource_list *ret)
{
    char id[UUID_TEXT_MAX];
    char *path = list_path(context);
    *ret = (struct resource_list){.left = 0};
    buf_init(&ret->file, FILE_MAX);
    const int rc = path == NULL ? -ERR_NOT_FOUND : file_read(path, &ret->file, NULL);
    free(path);
    const struct blob doc = buf_blob(&ret->file);
    mp_find_str(doc, "cluster_id", id, sizeof id);
    if (rc != 0 || uuid_parse(id, &ret->cluster_id) != 0) {
        return false;
    }
    mp_find_str(doc, "data_dir", ret->data_dir, sizeof ret->data_dir);
    mp_reader_init(&ret->reader, mp_find(doc, "resources"));
    ret->left = mp_get_array(&ret->reader, UINT32_MAX);
    return true;
}

void resource_list_view(struct blob doc, struct resource_list *ret)
{
    *ret = (struct resource_list){.left = 0};
    mp_reader_init(&ret->reader, mp_find(doc, "resources"));
    ret->left = mp_get_array(&ret->reader, UINT32_MAX);
}

void listed_resource_read(struct blob row, struct listed_resource *ret)
{
    char verdict[16];
    mp_find_str(row, "name", ret->name, sizeof ret->name);
    mp_find_str(row, "protocol", ret->protocol, sizeof ret->protocol);
    mp_find_str(row, "organization_id", ret->organization, sizeof ret->organization);
    mp_find_str(row, "ssh_logins", ret->accounts, sizeof ret->accounts);
    mp_find_str(row, "requestable_accounts", ret->requestable, sizeof ret->requestable);
    mp_find_str(row, "keyless_ssh", ret->keyless_ssh, sizeof ret->keyless_ssh);
    mp_find_str(row, "verdict", verdict, sizeof verdict);
    /* A list that release 0.2.0 has saved has no verdict. */
    ret->needs_request = verdict[0] == '\0' ? mp_find_bool(row, "approval")
                                            : strcmp(verdict, "request") == 0;
    if (ret->needs_request) {
        accounts_add(ret->requestable, sizeof ret->requestable - 1, ret->accounts);
        ret->accounts[0] = '\0';
    }
}

bool resource_list_next(struct resource_list *list, struct listed_resource *ret)
{
    while (list->left > 0 && list->reader.err == 0) {
        listed_resource_read(mp_skip(&list->reader), ret);
        list->left--;
        if (text_is_name(ret->name, strlen(ret->name))) {
            return true;
        }
    }
    return false;
}

void resource_list_fini(struct resource_list *list)
{
    buf_fini(&list->file);
}

int resource_list_write(const char *context, const struct uuid *cluster_id, const char *data_dir,
                        struct blob resources, struct errmsg *em)
{
    struct mp_writer w;
    struct mp_doc d;
    char *path = list_path(context);
    AUTO_BUF(file, FILE_MAX);
    mp_writer_init(&w, &file);
    mp_doc_begin(&w, &d);
    mp_doc_uuid(&w, &d, "cluster_id", cluster_id);
    mp_doc_str(&w, &d, "data_dir", data_dir);
    if (resources.len > 0) {
        mp_doc_key(&w, &d, "resources");
        mp_put_raw(&w, resources);
    }
    mp_doc_end(&w, &d);
    const int rc = path == NULL || file.err != 0
                       ? errmsg_set(em, -ERR_IO, "cannot save the list of your resources")
                       : file_write_atomic(path, buf_blob(&file), 0600, em);
    free(path);
    return rc;
}

bool resource_list_is_old(const char *context)
{
    struct stat st;
    char *path = list_path(context);
    const bool old = path != NULL && (stat(path, &st) != 0 || time(NULL) - st.st_mtime >= OLD_S);
    free(path);
    return old;
}

bool resource_list_begin_refresh(const char *context)
{
    struct stat st;
    if (!resource_list_is_old(context)) {
        return false;
    }
    char *path = list_path(context);
    if (path != NULL && stat(path, &st) == 0 && st.st_size > LONG_BYTES) {
        (void)utime(path, NULL); /* a failure only permits another refresh */
    }
    free(path);
    return true;
}

void resource_list_remove(const char *context)
{
    char *path = list_path(context);
    if (path != NULL) {
        (void)unlink(path); /* there may be none */
    }
    free(path);
}
