#include "authority/nouns/access/grants/tzdata.h"

#include "base/file.h"
#include "base/text.h"
#include "base/time_zone.h"

#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

#define TZIF_MAX_BYTES (64u << 10)
#define TZIF_HEADER_BYTES 44
#define TZIF_TYPE_BYTES 6
#define ZONE_NAME_BYTES 64

/* --- TZif files --- */

/* The 64-bit part of a file. */
struct tzif {
    const uint8_t *times, *type_indexes, *types;
    size_t count;
    struct blob footer;
};

static uint64_t tzif_number(const uint8_t *p, size_t bytes)
{
    uint64_t n = 0;
    for (size_t i = 0; i < bytes; i++) {
        n = n << 8 | p[i];
    }
    return n;
}

static int64_t tzif_time(const struct tzif *z, size_t i)
{
    return (int64_t)tzif_number(z->times + 8 * i, 8);
}

static int64_t tzif_offset_before(const struct tzif *z, size_t i)
{
    const size_t type = i == 0 ? 0 : z->type_indexes[i - 1];
    return (int32_t)tzif_number(z->types + TZIF_TYPE_BYTES * type, 4);
}

/* Takes a header and its data block from `rest`. Refuses leap seconds, because such a file does not use Unix time. */
static bool tzif_take_block(struct blob *rest, uint64_t time_bytes, struct tzif *ret)
{
    enum { UT_FLAGS, STANDARD_FLAGS, LEAP_SECONDS, TIMES, TYPES, CHARACTERS, COUNTS };
    uint64_t n[COUNTS] = {0};
    if (rest->len < TZIF_HEADER_BYTES || memcmp(rest->data, "TZif", 4) != 0) {
        return false;
    }
    for (size_t i = 0; i < COUNTS; i++) {
        n[i] = tzif_number(rest->data + 20 + 4 * i, 4);
    }
    const uint64_t size = TZIF_HEADER_BYTES + n[TIMES] * (time_bytes + 1) +
                          n[TYPES] * TZIF_TYPE_BYTES + n[CHARACTERS] + n[STANDARD_FLAGS] +
                          n[UT_FLAGS];
    if (size > rest->len || n[LEAP_SECONDS] != 0) {
        return false;
    }
    ret->count = n[TIMES];
    ret->times = rest->data + TZIF_HEADER_BYTES;
    ret->type_indexes = ret->times + n[TIMES] * time_bytes;
    ret->types = ret->type_indexes + n[TIMES];
    *rest = blob_of(rest->data + size, rest->len - size);
    for (size_t i = 0; i < ret->count; i++) {
        if (ret->type_indexes[i] >= n[TYPES]) {
            return false;
        }
    }
    return ret->count == 0 || n[TYPES] > 0;
}

static bool tzif_parse(struct blob rest, struct tzif *ret)
{
    if (!tzif_take_block(&rest, 4, ret) || !tzif_take_block(&rest, 8, ret) || rest.len < 2 ||
        rest.data[0] != '\n' || rest.data[rest.len - 1] != '\n') {
        return false;
    }
    ret->footer = blob_of(rest.data + 1, rest.len - 2);
    return text_is_clean((const char *)ret->footer.data, ret->footer.len);
}

/* Many files list transitions that their footer describes as well. Returns how many transitions come before those. */
static size_t count_irregular(const struct tzif *z, size_t first, int64_t from_s,
                              struct blob footer_rule)
{
    size_t count = z->count;
    for (struct zone_offset regular; count > first; count--) {
        const int64_t begins_s = count - 1 > first ? tzif_time(z, count - 2) : from_s;
        if (time_zone_offset(footer_rule, begins_s, &regular) != 1 ||
            regular.east_s != tzif_offset_before(z, count - 1) ||
            regular.until_s < tzif_time(z, count - 1)) {
            break;
        }
    }
    return count;
}

bool tzdata_rule_from_file(const char *name, struct blob file, int64_t now_s,
                           char ret[ZONE_RULE_MAX_BYTES + 1])
{
    const int64_t from_s = now_s > TZDATA_YEAR_S ? now_s - TZDATA_YEAR_S : 0;
    struct zone_offset offset;
    struct tzif z;
    size_t first = 0;
    if (!tzif_parse(file, &z)) {
        return false;
    }
    while (first < z.count && tzif_time(&z, first) <= from_s) {
        first++;
    }
    AUTO_BUF(rule, TZIF_MAX_BYTES);
    buf_addf(&rule, "%s %.*s", name, (int)z.footer.len, (const char *)z.footer.data);
    const size_t end = count_irregular(&z, first, from_s, buf_blob(&rule));
    buf_clear(&rule);
    buf_add_str(&rule, name);
    for (size_t i = first; i < end && i < first + ZONE_TRANSITIONS_MAX; i++) {
        buf_addf(&rule, " %lld=%lld", (long long)tzif_time(&z, i),
                 (long long)tzif_offset_before(&z, i));
    }
    if (end - first <= ZONE_TRANSITIONS_MAX && z.footer.len > 0) {
        buf_addf(&rule, " %.*s", (int)z.footer.len, (const char *)z.footer.data);
    }
    const bool usable = rule.err == 0 && rule.len <= ZONE_RULE_MAX_BYTES &&
                        time_zone_offset(buf_blob(&rule), now_s, &offset) == 1;
    if (usable) {
        text_copy(ret, ZONE_RULE_MAX_BYTES + 1, buf_blob(&rule));
    }
    return usable;
}

/* --- names --- */

enum zone_match { ZONE_UNKNOWN, ZONE_SIMILAR, ZONE_EXACT };

/* Appends the entry that `part` names to `path`, or else the most similar one. No entry with a dot counts, so no name leaves the
 * directory. */
static enum zone_match append_entry(struct buf *path, struct blob part)
{
    char typed[GRANT_HOURS_MAX_BYTES + 1], best[NAME_MAX + 1] = "";
    enum zone_match match = ZONE_UNKNOWN;
    DIR *dir = opendir(buf_cstr(path));
    if (dir == NULL) {
        return ZONE_UNKNOWN;
    }
    text_copy(typed, sizeof typed, part);
    for (int pass = ZONE_EXACT; pass >= ZONE_SIMILAR && match == ZONE_UNKNOWN; pass--) {
        rewinddir(dir);
        for (const struct dirent *e; match != ZONE_EXACT && (e = readdir(dir)) != NULL;) {
            const char *entry = e->d_name;
            const bool fits = pass == ZONE_EXACT
                                  ? time_zone_names_match(part, blob_str(entry))
                                  : text_nearest(typed, best[0] == '\0' ? NULL : best, entry) ==
                                        entry;
            if (fits && strchr(entry, '.') == NULL) {
                text_copy(best, sizeof best, blob_str(entry));
                match = (enum zone_match)pass;
            }
        }
    }
    (void)closedir(dir); /* it was only read */
    buf_addf(path, "/%s", best);
    return match;
}

static enum zone_match find_zone_file(const char *directory, struct blob name, struct buf *ret_path)
{
    enum zone_match match = ZONE_EXACT;
    struct stat info;
    buf_clear(ret_path);
    buf_add_str(ret_path, directory);
    for (size_t from = 0, i = 0; match != ZONE_UNKNOWN && i <= name.len; i++) {
        if (i == name.len || name.data[i] == '/') {
            const enum zone_match part = append_entry(ret_path,
                                                      blob_of(name.data + from, i - from));
            match = part < match ? part : match;
            from = i + 1;
        }
    }
    return stat(buf_cstr(ret_path), &info) == 0 && S_ISREG(info.st_mode) ? match : ZONE_UNKNOWN;
}

/* Browsers report former names such as Asia/Calcutta, for which some distributions install no file. The lines "L TARGET ALIAS" of
 * tzdata.zi still list them. */
static bool find_alias(const char *directory, struct blob name, char ret_target[ZONE_NAME_BYTES],
                       char ret_alias[ZONE_NAME_BYTES])
{
    char line[256];
    bool found = false;
    char *path = path_join(directory, "tzdata.zi");
    FILE *links = fopen(path, "re");
    free(path);
    if (links == NULL) {
        return false;
    }
    while (!found && fgets(line, sizeof line, links) != NULL) {
        found = line[0] == 'L' && sscanf(line, "L %63s %63s", ret_target, ret_alias) == 2 &&
                time_zone_names_match(name, blob_str(ret_alias));
    }
    (void)fclose(links); /* it was only read */
    return found;
}

static int read_zone_file(const char *path, const char *name, int64_t now_s,
                          char ret[ZONE_RULE_MAX_BYTES + 1], struct errmsg *em)
{
    AUTO_BUF(file, TZIF_MAX_BYTES);
    const bool usable = file_read(path, &file, &ERRMSG_INIT) == 0 &&
                        tzdata_rule_from_file(name, buf_blob(&file), now_s, ret);
    return usable ? 0
                  : errmsg_set(em, -ERR_UNSUPPORTED,
                               "the leader cannot use its time zone file %s, which is unreadable, "
                               "damaged or counts leap seconds",
                               path);
}

static int read_zone(const char *directory, struct blob name, int64_t now_s,
                     char ret[ZONE_RULE_MAX_BYTES + 1], struct errmsg *em)
{
    char target[ZONE_NAME_BYTES], alias[ZONE_NAME_BYTES];
    int rc;
    AUTO_BUF(path, SIZE_MAX);
    enum zone_match match = find_zone_file(directory, name, &path);
    const bool is_alias = match != ZONE_EXACT && find_alias(directory, name, target, alias);
    if (is_alias) {
        match = find_zone_file(directory, blob_str(target), &path);
    }
    if (match == ZONE_UNKNOWN) {
        rc = errmsg_set(em, -ERR_INVALID,
                        "there is no time zone %.*s in the leader's zone data; `timedatectl "
                        "list-timezones` lists the names",
                        (int)name.len, (const char *)name.data);
    } else {
        const char *found = buf_cstr(&path) + strlen(directory) + 1;
        rc = match == ZONE_EXACT
                 ? read_zone_file(buf_cstr(&path), is_alias ? alias : found, now_s, ret, em)
                 : errmsg_set(em, -ERR_INVALID, "there is no time zone %.*s; did you mean %s?",
                              (int)name.len, (const char *)name.data, found);
    }
    return rc;
}

/* Some systems have the directory, but only UTC in it. */
static bool has_zone_data(const char *directory)
{
    char *region = path_join(directory, "Europe");
    const bool exists = file_exists(region);
    free(region);
    return exists;
}

int tzdata_rule(struct blob name, int64_t now_s, char ret[ZONE_RULE_MAX_BYTES + 1],
                struct errmsg *em)
{
    const char *chosen = getenv("TZDIR");
    const char *directory = chosen != NULL && chosen[0] != '\0' ? chosen : "/usr/share/zoneinfo";
    if (time_zone_names_match(name, blob_str("UTC"))) {
        text_copy(ret, ZONE_RULE_MAX_BYTES + 1, blob_str("UTC UTC0"));
        return 0;
    }
    /* Some abbreviations are also files, but EST has no daylight saving time, and IST stands for three zones. */
    if (name.len == 0 || memchr(name.data, '/', name.len) == NULL) {
        return errmsg_set(em, -ERR_INVALID,
                          "%.*s is not the full name of a time zone; use a name such as "
                          "Europe/Berlin or America/New_York, or a fixed offset such as +01:00",
                          (int)name.len, (const char *)name.data);
    }
    if (!has_zone_data(directory)) {
        return errmsg_set(em, -ERR_UNSUPPORTED,
                          "the leader has no time zone data in %s; install the package tzdata on "
                          "every authority",
                          directory);
    }
    return read_zone(directory, name, now_s, ret, em);
}
