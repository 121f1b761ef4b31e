/* `rap ssh-config`: names for plain ssh. The list is a file of ours, ~/.config/rap/ssh_config, which the person's own configuration
 * includes: whoever of our programs hears what was granted writes it anew, when that is something else by now. */
#include "admin/cli/ssh/cli_ssh.h"

#include "client/login/ssh_file.h"
#include "base/file.h"

#include <sys/stat.h>
#include <time.h>

#define CONFIG_NAME "ssh_config"
#define CONFIG_MAX (4u << 20)
#define OLD_S 60

/* --- the list --- */

/* What every host has; key: of this device, which ssh then knows beside those it looks for anyway; "": none. */
static void put_options(const struct ssh_way *w, const char *key, struct buf *out)
{
    char own[64];
    buf_add_str(out, "    KnownHostsCommand \"");
    ssh_put_path(out, w->program);
    buf_addf(out,
             "\" " HOST_KEY_COMMAND " %%H %%t %%K\n    UserKnownHostsFile \"%s\"\n"
             "    StrictHostKeyChecking accept-new\n",
             w->known_hosts);
    if (key[0] != '\0') {
        buf_addf(out, "    IdentityFile \"%s\"\n", key);
        for (size_t nth = 0; ssh_next_own_key(&nth, own);) {
            buf_addf(out, "    %s\n", own);
        }
    }
    buf_add_str(out, "\n");
}

static void put_host(const struct ssh_way *w, const char *name, const char *key, struct buf *out)
{
    buf_addf(out, "Host %s\n    ProxyCommand ", name);
    ssh_put_proxy_command(w, name, "", out);
    buf_addf(out, "\n    HostKeyAlias %s\n", name);
    put_options(w, key, out);
}

typedef void (*each_host)(void *data, const char *name);

static unsigned for_each_host(struct blob doc, each_host cb, void *data)
{
    struct mp_reader r;
    unsigned count = 0;
    mp_reader_init(&r, mp_find(doc, "resources"));
    for (uint32_t n = mp_get_array(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        struct blob item = mp_skip(&r);
        char name[NAME_MAX_BYTES + 1];
        char protocol[PROTOCOL_MAX_BYTES + 1];
        mp_find_str(item, "name", name, sizeof name);
        mp_find_str(item, "protocol", protocol, sizeof protocol);
        if (strcmp(protocol, "ssh") == 0) {
            cb(data, name);
            count++;
        }
    }
    return count;
}

struct list {
    const struct ssh_way *w;
    const char *key;
    struct buf *out;
};

static void add_host(void *data, const char *name)
{
    const struct list *l = data;
    put_host(l->w, name, l->key, l->out);
}

static unsigned put_list(const struct ssh_way *w, const struct device *device, struct blob doc,
                         struct buf *out)
{
    struct buf key;
    char file[DEVICE_PATH_MAX];
    buf_init(&key, (size_t)2 * DEVICE_PATH_MAX);
    if (ssh_file(device, file, NULL) == 0) {
        ssh_put_path(&key, file);
    }
    struct list l = {.w = w, .key = buf_cstr(&key), .out = out};
    buf_add_str(out, "# Your SSH resources. `rap` generates this file and overwrites any "
                     "changes.\nIgnoreUnknown KnownHostsCommand\n\n");
    unsigned count = for_each_host(doc, add_host, &l);
    /* What was granted since the list was made. */
    buf_add_str(out, "Host *.rap\n    ProxyCommand ");
    struct ssh_way any = *w;
    ssh_put_proxy_command(&any, "", "", out);
    out->len -= 2; /* '' */
    buf_add_str(out, "'%h'\n");
    put_options(w, buf_cstr(&key), out);
    buf_fini(&key);
    return count;
}

/* --- the file --- */

static char *path_of_list(void)
{
    char dir[DEVICE_PATH_MAX] = "";
    return device_dir_name(dir, NULL) == 0 ? path_join(dir, CONFIG_NAME) : NULL;
}

bool ssh_list_is_old(void)
{
    struct stat st;
    char *path = path_of_list();
    bool old = path != NULL && stat(path, &st) == 0 && time(NULL) - st.st_mtim.tv_sec >= OLD_S;
    free(path);
    return old;
}

/* make false: only where there is one. */
static int keep_list(const struct ssh_way *w, const struct device *device, struct blob doc,
                     bool make, unsigned *ret_count, struct errmsg *em)
{
    struct buf now, before;
    char *path = path_of_list();
    buf_init(&now, CONFIG_MAX);
    buf_init(&before, CONFIG_MAX);
    int rc = path == NULL ? -ERR_IO : file_read(path, &before, NULL);
    if (rc == 0 || (make && path != NULL)) {
        *ret_count = put_list(w, device, doc, &now);
        /* Also when it is the same: then it is known to be true. */
        rc = file_write_atomic(path, buf_blob(&now), 0600, em);
    }
    buf_fini(&now);
    buf_fini(&before);
    free(path);
    return rc;
}

void ssh_list_keep(struct cli *c, const struct device *device, struct blob doc)
{
    struct ssh_way w;
    unsigned count;
    char *path = path_of_list();
    if (path != NULL && file_exists(path) && device->key != NULL && ssh_find_way(c, &w) == CLI_OK) {
        (void)keep_list(&w, device, doc, false, &count, NULL);
    }
    free(path);
}

/* --- the command --- */

static void add_name(void *data, const char *name)
{
    buf_addf(data, " %s", name);
}

/* For computers that have OpenSSH and nothing of ours: through hosts where this person is logged in, the first that answers. */
static int show_for_others(struct cli *c, struct blob doc, const char *gateways)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_@,";
    struct buf names;
    const char *between = "";
    if (gateways[0] == '-' || strspn(gateways, letters) != strlen(gateways)) {
        return cli_usage(c, NULL,
                         "--gateway must be an SSH host name, or a list such as HOST,HOST");
    }
    buf_init(&names, CONFIG_MAX);
    if (for_each_host(doc, add_name, &names) > 0) {
        const bool several = strchr(gateways, ',') !=
                             NULL; /* Windows has no sh, and needs none for one */
        fprintf(c->out, "Host%s\n    ProxyCommand %s", buf_cstr(&names), several ? "sh -c \"" : "");
        for (const char *p = gateways; *p != '\0';) {
            size_t len = strcspn(p, ",");
            fprintf(c->out, "%sssh %.*s rap connect --stdio %%h", between, (int)len, p);
            between = " || ";
            p += len + (p[len] == ',');
        }
        fprintf(c->out, "%s\n", several ? "\"" : "");
    }
    cli_note(c,
             "add this output to ~/.ssh/config on a computer that has OpenSSH but not `rap`; that "
             "computer must be able to log in to %s without a password",
             gateways);
    buf_fini(&names);
    return CLI_OK;
}

static int show_list(struct cli *c, const struct use *u, struct blob doc)
{
    struct ssh_way w;
    struct errmsg em = ERRMSG_INIT;
    struct buf quoted;
    unsigned count = 0;
    int rc = ssh_find_way(c, &w);
    if (rc != CLI_OK) {
        return rc;
    }
    rc = keep_list(&w, &u->device, doc, true, &count, &em);
    if (rc != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    char *path = path_of_list();
    buf_init(&quoted, (size_t)2 * DEVICE_PATH_MAX);
    ssh_put_path(&quoted, path);
    fprintf(c->out, "# Your SSH resources in cluster %s (`rap ssh-config`).\nInclude \"%s\"\n",
            u->cluster_name, buf_cstr(&quoted));
    cli_note(c,
             "%ssave this output with `rap ssh-config > ~/.ssh/rap.conf`, and add `Include "
             "rap.conf` as the first line of ~/.ssh/config. Then ssh, scp, rsync, git and Ansible "
             "accept resource names, including resources granted later",
             count == 0 ? "you have no SSH resources yet; " : "");
    buf_fini(&quoted);
    free(path);
    return CLI_OK;
}

int cli_run_ssh_config(struct cli *c)
{
    struct use u;
    struct buf raw;
    struct blob doc;
    const char *gateways = cli_get(c, "gateway");
    buf_init(&raw, RPC_FRAME_MAX);
    int rc = use_hello(c, &u);
    rc = rc != CLI_OK ? rc : use_whoami(c, &u, &raw, &doc);
    if (rc == CLI_OK) {
        rc = gateways != NULL ? show_for_others(c, doc, gateways) : show_list(c, &u, doc);
    }
    use_fini(&u);
    buf_fini(&raw);
    return rc;
}
