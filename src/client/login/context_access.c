#include "client/login/context_access.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "base/os/process.h"
#include "client/daemon/computer.h"
#include "client/login/computer.h"
#include "client/login/context.h"
#include "client/login/renewal.h"

#define PREPARE_INTERVAL_MS 15000
#define CHAIN_LENGTH 3

bool context_access_init(struct context_access *a, const char *name)
{
    struct context context;
    *a = (struct context_access){.who = {.data_dir = a->data_dir, .device = &a->device}};
    if (context_find(name, &context, NULL) != 0 || computer_dir(name, a->data_dir, NULL) != 0 ||
        context_device(&context, &a->device, NULL) != 0) {
        return false;
    }
    text_copy(a->name, sizeof a->name, blob_str(name));
    return true;
}

void context_access_fini(struct context_access *a)
{
    device_fini(&a->device);
}

/* Returns false if the node has not joined, or if its certificate has expired. */
static bool read_node_id(const char *data_dir, struct uuid *ret)
{
    struct buf der[CHAIN_LENGTH];
    struct pki_cert cert;
    char *path = path_join(data_dir, "member/node.crt");
    for (size_t i = 0; i < ARRAY_SIZE(der); i++) {
        buf_init(&der[i], CERT_DER_MAX);
    }
    const bool valid = pki_pem_load(path, der, ARRAY_SIZE(der), NULL) == 0 &&
                       pki_cert_parse(buf_blob(&der[0]), &cert, NULL) == 0 &&
                       cert.not_after_ms > clock_wall_ms();
    if (valid) {
        *ret = cert.node_id;
    }
    for (size_t i = 0; i < ARRAY_SIZE(der); i++) {
        buf_fini(&der[i]);
    }
    free(path);
    return valid;
}

static bool is_renewal_due(const char *context)
{
    struct renewal renewal;
    const bool due = renewal_read(context, &renewal) && renewal.due_ms <= clock_wall_ms();
    pki_wipe(&renewal, sizeof renewal);
    return due;
}

bool context_access_prepare(struct context_access *a)
{
    const bool joined = read_node_id(a->data_dir, &a->who.node_id);
    const uint64_t now_ms = clock_mono_ms();
    if ((!joined || is_renewal_due(a->name)) &&
        (a->prepared_ms == 0 || now_ms - a->prepared_ms >= PREPARE_INTERVAL_MS)) {
        char program[] = "rap", command[] = NAMES_COMMAND;
        char *option = xasprintf(CONTEXT_PREPARE_OPTION "%s", a->name);
        a->prepared_ms = now_ms;
        os_spawn_detached((char *const[]){program, command, option, NULL});
        free(option);
    }
    return joined;
}
