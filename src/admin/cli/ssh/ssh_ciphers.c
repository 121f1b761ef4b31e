#include "admin/cli/ssh/ssh_ciphers.h"

#include "admin/cli/ssh/ssh_setting.h"
#include "base/file.h"
#include "base/os/files.h"
#include "base/process/subprocess.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

#define SYSTEM_SSH_CONFIG "/etc/ssh/ssh_config"
#define SSH_CONFIG_BYTES_MAX (1U << 20)

void ssh_ciphers_option(struct blob settings, char ret[SSH_CIPHERS_OPTION_MAX])
{
    char order[SSH_CIPHERS_OPTION_MAX - sizeof "Ciphers"] = "";
    struct blob all, name;
    ret[0] = '\0';
    if (!ssh_setting_find(settings, "Ciphers", &all) || all.len >= sizeof order) {
        return;
    }
    struct blob rest = all;
    if (!account_list_next(&rest, &name) || !text_contains(name, "chacha20")) {
        return;
    }
    while (account_list_next(&rest, &name)) {
        if (text_contains(name, "-gcm")) {
            (void)account_list_add(order, sizeof order - 1, name);
        }
    }
    while (account_list_next(&all, &name)) {
        (void)account_list_add(order, sizeof order - 1, name);
    }
    (void)snprintf(ret, SSH_CIPHERS_OPTION_MAX, "Ciphers %s", order);
}

static bool user_chooses_ciphers(void)
{
    struct blob value;
    char *home = os_home_dir();
    if (home == NULL) {
        return false;
    }
    AUTO_BUF(text, SSH_CONFIG_BYTES_MAX);
    char *path = path_join(home, ".ssh/config");
    const int rc = file_read(path, &text, NULL);
    free(path);
    free(home);
    return rc == 0 && ssh_setting_find(buf_blob(&text), "Ciphers", &value);
}

/* ssh must not read the user's configuration here, because a `Match exec` in it may run rap. */
void ssh_ciphers_default_option(char ret[SSH_CIPHERS_OPTION_MAX])
{
    const char *config = file_exists(SYSTEM_SSH_CONFIG) ? SYSTEM_SSH_CONFIG : "none";
    const char *const argv[] = {"ssh",     "-G", "-F", config, "-o", "CanonicalizeHostname=no",
                                "any.rap", NULL};
    AUTO_BUF(settings, SSH_CONFIG_BYTES_MAX);
    if (!user_chooses_ciphers()) {
        (void)subprocess_run(
            &(struct subprocess){.argv = argv, .out = SUBPROCESS_CAPTURE, .output = &settings},
            NULL);
    }
    ssh_ciphers_option(buf_blob(&settings), ret);
}
