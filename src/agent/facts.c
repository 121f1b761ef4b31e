#include "agent/agent.h"
#include "agent/host.h"
#include "base/file.h"
#include "base/os/host.h"
#include "base/text.h"
#include "wire/limits.h"
#include "package/build.h"
#include "pki/pki.h"

#include <uv.h>

/* os-release(5): NAME=value, the value maybe in double quotes. */
static void read_os(char *out, size_t size)
{
    struct buf text;
    buf_init(&text, 64u << 10);
    if (file_read("/etc/os-release", &text, NULL) == 0) {
        static const char key[] = "PRETTY_NAME=";
        for (const char *p = buf_cstr(&text); *p != '\0'; p += strcspn(p, "\n"), p += *p == '\n') {
            if (strncmp(p, key, sizeof key - 1) == 0) {
                p += sizeof key - 1;
                p += *p == '"';
                (void)snprintf(out, size, "%.*s", (int)strcspn(p, "\"\n"), p);
                break;
            }
        }
    }
    buf_fini(&text);
}

void host_facts_probe(struct host_facts *ret)
{
    uv_utsname_t u;
    char hostname[UV_MAXHOSTNAMESIZE];
    size_t size = sizeof hostname;
    *ret = (struct host_facts){
        .os = "unknown", .cpus = os_cpu_count(), .memory_bytes = uv_get_total_memory()};
    if (uv_os_gethostname(hostname, &size) == 0) {
        text_copy(ret->hostname, sizeof ret->hostname, blob_str(hostname));
    }
    if (uv_os_uname(&u) != 0) {
        return;
    }
    /* A libuv that was built with MinGW calls the system MINGW32_NT. */
    (void)snprintf(ret->kernel, sizeof ret->kernel, "%.64s %.64s",
                   OS_IS_WINDOWS ? "Windows NT" : u.sysname, u.release);
    text_copy(ret->arch, sizeof ret->arch, blob_str(u.machine));
    if (strcmp(u.sysname, "Linux") == 0) {
        read_os(ret->os, sizeof ret->os);
    } else {
        /* On Windows, `version` is the product's name, such as "Windows 11 Pro". It is empty if the registry has none. */
        const bool named = OS_IS_WINDOWS && u.version[0] != '\0';
        text_copy(ret->os, sizeof ret->os, blob_str(named ? u.version : OS_NAME));
    }
}

/* The length of the clean UTF-8 character at s (RFC 3629), 0 when there is none. */
static size_t clean_char(const char *s, size_t len)
{
    for (size_t n = 1; n <= 4 && n <= len; n++) {
        if (text_is_clean(s, n)) {
            return n;
        }
    }
    return 0;
}

static void add_string(struct buf *out, const char *key, const char *value)
{
    size_t len = strlen(value);
    buf_addf(out, "\"%s\":\"", key);
    for (size_t i = 0; i < len;) {
        size_t n = clean_char(value + i, len - i);
        if (n == 0) {
            buf_add_str(out, "?");
            n = 1;
        } else if (value[i] == '"' || value[i] == '\\') {
            buf_addf(out, "\\%c", value[i]);
        } else {
            buf_add(out, value + i, n);
        }
        i += n;
    }
    buf_add_str(out, "\"");
}

void host_facts_json(const struct host_facts *f, struct buf *out)
{
    buf_add_str(out, "{");
    add_string(out, "os", f->os);
    buf_add_str(out, ",");
    add_string(out, "kernel", f->kernel);
    buf_add_str(out, ",");
    add_string(out, "arch", f->arch);
    buf_addf(out, ",\"cpus\":%llu,\"memory_bytes\":%llu,", (unsigned long long)f->cpus,
             (unsigned long long)f->memory_bytes);
    add_string(out, "hostname", f->hostname);
    buf_add_str(out, "}");
}

/* Every byte may come out as two: the fixed sizes keep the whole under the bound. */
_Static_assert(2 * sizeof(struct host_facts) + 384 <= FACTS_MAX_BYTES, "facts fit");

/* Lets a client recognise one host in several clusters. machine-id(5) requires a keyed hash, because the id itself is
 * confidential. Clones of an image can share the id, so the fact is for display only. */
static void add_host_id(struct buf *out)
{
    enum { MACHINE_ID_DIGITS = 32, HOST_ID_BYTES = 8 };
    uint8_t mac[PKI_HASH_BYTES];
    char hex[2 * HOST_ID_BYTES + 1];
    struct buf id;
    buf_init(&id, 256);
    if (!OS_IS_WINDOWS && file_read("/etc/machine-id", &id, NULL) == 0 &&
        strspn(buf_cstr(&id), "0123456789abcdef") == MACHINE_ID_DIGITS) {
        pki_hmac_sha256(blob_of(id.data, MACHINE_ID_DIGITS), blob_str("rap-host"), mac);
        hex_encode(mac, HOST_ID_BYTES, hex);
        buf_addf(out, ",\"host\":\"%s\"", hex);
    }
    buf_fini(&id);
}

void agent_facts(struct buf *out)
{
    struct host_facts f;
    host_facts_probe(&f);
    host_facts_json(&f, out);
    if (out->err == 0) {
        out->len--; /* The facts of the running program go before the closing brace. */
        add_host_id(out);
        buf_addf(out, ",\"system\":\"%s\",\"build\":\"%llu\"}", build_own()->system,
                 (unsigned long long)build_own()->number);
    }
}

void agent_join_facts(const char *data_dir, struct buf *out)
{
    enum { DIRECTORY_ID_BYTES = 8 };
    uint8_t hash[PKI_HASH_BYTES];
    char hex[2 * DIRECTORY_ID_BYTES + 1];
    pki_sha256(blob_str(data_dir), hash);
    hex_encode(hash, DIRECTORY_ID_BYTES, hex);
    agent_facts(out);
    if (out->err == 0) {
        out->len--; /* the closing brace */
        buf_addf(out, ",\"directory\":\"%s\"}", hex);
    }
}
