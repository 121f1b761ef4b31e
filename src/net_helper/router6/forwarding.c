#include "net_helper/router6/forwarding.h"

#include "net_helper/links6.h"
#include "net_helper/lro.h"
#include "net_helper/state.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define FORCE "force_forwarding"
#define ACCEPT_RA_ALWAYS '2'
/* No device can have these names. In the record, ALL stands for the global setting, and DEFAULT means that
 * conf/default/forwarding was on before. */
#define ALL "all"
#define DEFAULT "default"

static bool device_set_has(const struct device_set *set, const char *device)
{
    for (size_t i = 0; i < set->count; i++) {
        if (strcmp(set->name[i], device) == 0) {
            return true;
        }
    }
    return false;
}

bool device_set_add(struct device_set *set, const char *device)
{
    if (device_set_has(set, device)) {
        return true;
    }
    if (set->count == DEVICE_SET_MAX) {
        return false;
    }
    (void)snprintf(set->name[set->count++], IF_NAMESIZE, "%.*s", IF_NAMESIZE - 1, device);
    return true;
}

/* --- settings --- */

static bool is_on(const char *device, const char *setting)
{
    return links6_read_setting(device, setting) > '0';
}

bool ipv6_is_disabled(void)
{
    return links6_read_setting(ALL, "disable_ipv6") != '0';
}

void ipv6_enable_on(const char *device)
{
    if (is_on(device, "disable_ipv6")) {
        (void)links6_write_setting(device, "disable_ipv6",
                                   '0'); /* the device's route fails otherwise */
    }
}

/* --- the record --- */

static void read_record(struct device_set *ret)
{
    char path[STATE_PATH_MAX], device[IF_NAMESIZE];
    state_file("ipv6", path);
    ret->count = 0;
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        return;
    }
    while (fscanf(f, "%15s", device) == 1 && device_set_add(ret, device)) {
    }
    (void)fclose(f);
}

static int write_record(const struct device_set *record)
{
    char path[STATE_PATH_MAX], next[STATE_PATH_MAX];
    state_file("ipv6", path);
    if (record->count == 0) {
        return unlink(path) == 0 || errno == ENOENT ? 0 : -errno;
    }
    state_file("ipv6-next", next);
    FILE *f = fopen(next, "we");
    if (f == NULL) {
        return -errno;
    }
    for (size_t i = 0; i < record->count; i++) {
        (void)fprintf(f, "%s\n", record->name[i]);
    }
    return fclose(f) == 0 && rename(next, path) == 0 ? 0 : -errno;
}

/* --- the global setting --- */

static int is_device_or_default(const struct dirent *e)
{
    return strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0 &&
           strcmp(e->d_name, ALL) != 0;
}

/* Changes conf/all/forwarding and nothing else. The kernel copies the value to every device. It also deletes the default routes
 * from router advertisements, except on devices whose accept_ra is 2. */
static int set_global(char value)
{
    struct dirent **entries;
    const int count = scandir(LINKS6_CONF, &entries, is_device_or_default, NULL);
    if (count < 0) {
        return -errno;
    }
    struct {
        char forwarding;
        bool accepts_ra;
    } *before = calloc((size_t)count + 1, sizeof *before);
    for (int i = 0; before != NULL && i < count; i++) {
        const char *device = entries[i]->d_name;
        before[i].forwarding = links6_read_setting(device, "forwarding");
        before[i].accepts_ra = before[i].forwarding == '0' && strcmp(device, DEFAULT) != 0 &&
                               links6_read_setting(device, "accept_ra") == '1' &&
                               links6_write_setting(device, "accept_ra", ACCEPT_RA_ALWAYS) == 0;
    }
    const int rc = before == NULL ? -ENOMEM : links6_write_setting(ALL, "forwarding", value);
    /* A write fails only for a device that has been deleted meanwhile. */
    for (int i = 0; rc == 0 && i < count; i++) {
        if (before[i].forwarding != value && before[i].forwarding != 0) {
            (void)links6_write_setting(entries[i]->d_name, "forwarding", before[i].forwarding);
        }
    }
    for (int i = 0; i < count; i++) {
        if (before != NULL && before[i].accepts_ra) {
            (void)links6_write_setting(entries[i]->d_name, "accept_ra", '1');
        }
        free(entries[i]);
    }
    free(entries);
    free(before);
    return rc;
}

/* A program that turns the global setting on also turns on the default for new devices, even if rap-net was first. */
static bool host_is_router(const struct device_set *record)
{
    return is_on(ALL, "forwarding") &&
           (!device_set_has(record, ALL) ||
            (is_on(DEFAULT, "forwarding") && !device_set_has(record, DEFAULT)));
}

static bool kernel_forwards_per_device(void)
{
    return links6_read_setting(ALL, FORCE) != 0;
}

/* --- both kinds of kernel --- */

static void find_bridges(struct device_set *ret)
{
    DIR *devices = opendir(LINKS6_CONF);
    if (devices == NULL) {
        return;
    }
    for (const struct dirent *e = readdir(devices); e != NULL; e = readdir(devices)) {
        char path[64];
        (void)snprintf(path, sizeof path, "/sys/class/net/%.*s/bridge", IF_NAMESIZE - 1, e->d_name);
        if (access(path, F_OK) == 0 && !device_set_add(ret, e->d_name)) {
            break;
        }
    }
    (void)closedir(devices);
}

void forwarding6_plan(const struct device_set *wanted, struct forwarding6_guard *ret)
{
    struct device_set record;
    read_record(&record);
    memset(ret, 0, sizeof *ret);
    if (wanted->count == 0 || host_is_router(&record)) {
        return;
    }
    ret->all_devices = !kernel_forwards_per_device();
    for (size_t i = 0; !ret->all_devices && i < wanted->count; i++) {
        if (!is_on(wanted->name[i], FORCE) || device_set_has(&record, wanted->name[i])) {
            (void)device_set_add(&ret->devices, wanted->name[i]); /* it is as large as `wanted` */
        }
    }
    find_bridges(&ret->bridges);
}

static int enable_device(struct device_set *record, const char *device)
{
    int rc = device_set_add(record, device) ? write_record(record) : -ENOSPC;
    rc = rc != 0 ? rc : links6_write_setting(device, FORCE, '1');
    const int fd = rc != 0 ? -1 : socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0) {
        lro_disable(fd, device);
        (void)close(fd);
    }
    return rc;
}

int forwarding6_enable(const struct device_set *wanted)
{
    struct device_set record = {.count = 0};
    int rc = 0;
    if (wanted->count == 0 || is_on(ALL, "forwarding")) {
        return 0;
    }
    if (!kernel_forwards_per_device()) {
        (void)device_set_add(&record, ALL);
        if (is_on(DEFAULT, "forwarding")) {
            (void)device_set_add(&record, DEFAULT);
        }
        rc = write_record(&record);
        rc = rc != 0 ? rc : set_global('1');
        if (rc != 0) {
            (void)write_record(&(struct device_set){.count = 0});
        }
        return rc;
    }
    read_record(&record);
    for (size_t i = 0; rc == 0 && i < wanted->count; i++) {
        if (links6_read_setting(wanted->name[i], FORCE) == '0') {
            rc = enable_device(&record, wanted->name[i]);
        }
    }
    return rc;
}

void forwarding6_reduce(const struct device_set *wanted)
{
    struct device_set record, kept = {.count = 0};
    read_record(&record);
    const bool router = host_is_router(&record);
    for (size_t i = 0; i < record.count; i++) {
        const char *name = record.name[i];
        const bool global = strcmp(name, ALL) == 0 || strcmp(name, DEFAULT) == 0;
        if (!router && (global ? wanted->count > 0 : device_set_has(wanted, name))) {
            (void)device_set_add(&kept, name);
        } else if (!global) {
            (void)links6_write_setting(name, FORCE, '0'); /* fails if the device has been deleted */
        } else if (!router && is_on(ALL, "forwarding")) {
            (void)set_global('0');
        }
    }
    if (kept.count != record.count) {
        (void)write_record(&kept); /* the next call tries again */
    }
}
