#include "package/build.h"

#include <inttypes.h>
#include <pthread.h>

#if defined(__x86_64__)
#define MACHINE "amd64"
#elif defined(__aarch64__)
#define MACHINE "arm64"
#else
#define MACHINE "other"
#endif

#ifdef RAP_STAMPED
#include <build_stamp.h> /* cmake/version.cmake writes it into the build directory. */
#else                    /* The simulators compile this file themselves and are never released. */
#define RAP_VERSION "0.0.0"
#define RAP_COMMIT ""
#define RAP_RELEASE "1"
#define RAP_SYSTEM "none"
#define RAP_FORMS "0,0,0,0"
#endif

#ifdef RAP_PORTABLE /* The program brings its libraries, so it runs on any distribution. */
#define SYSTEM "linux"
#else
#define SYSTEM RAP_SYSTEM
#endif

_Static_assert((char)-1 < 0, "replicas on all architectures need the same signedness of char");

/* In two parts, so that this file's own texts are not taken for the line. */
#define WORD_A "rap-build"
#define WORD_B ": number="
#define FORMAT_ " version=%31[0-9A-Za-z.+~-] system=%31[0-9a-z.-]%n"
#define FORMS_ " forms="

/* Read as it stands in memory: whoever changes the file has another release. */
static const volatile char line[] = WORD_A WORD_B RAP_RELEASE
    " version=" RAP_VERSION " system=" SYSTEM "-" MACHINE " forms=" RAP_FORMS "\n";

const char *build_store_word(enum build_store store)
{
    static const char *const words[] = {
#define WORD_(NAME, word) [STORE_##NAME] = word,
        BUILD_STORES_(WORD_)
#undef WORD_
    };
    return words[store];
}

static bool read_line(const char *text, struct build *ret)
{
    char *rest;
    int read = 0;
    struct build b = {.number = strtoull(text, &rest, 10)};
    if (sscanf(rest, FORMAT_, b.version, b.system, &read) != 2 || b.number == 0) {
        return false;
    }
    rest += read;
    if (strncmp(rest, FORMS_, sizeof FORMS_ - 1) == 0) {
        rest += sizeof FORMS_ - 2; /* before the first one, as the commas are */
        for (size_t i = 0; i < BUILD_STORES && (i == 0 || *rest == ','); i++) {
            b.forms[i] = (unsigned)strtoul(rest + 1, &rest, 10);
        }
    }
    *ret = b;
    return true;
}

static struct build own;

static void parse_own_line(void)
{
    char text[sizeof line];
    for (size_t i = 0; i < sizeof line; i++) {
        text[i] = line[i];
    }
    /* Not CHECK, which needs the log: rap-net links only this file and handover.c. */
    if (!read_line(text + sizeof WORD_A WORD_B - 1, &own)) {
        abort();
    }
}

const struct build *build_own(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, parse_own_line); /* It cannot fail on Linux. */
    return &own;
}

const char *build_version(void)
{
    return build_own()->version;
}

const char *build_commit(void)
{
    return RAP_COMMIT;
}

bool build_is_portable(void)
{
    return strcmp(SYSTEM, "linux") == 0;
}

bool build_is_outdated(struct blob version)
{
    const uint8_t *v = version.data;
    return version.len >= 4 && v[0] == '0' && v[1] == '.' && v[2] >= '1' && v[2] <= '3' &&
           v[3] == '.';
}

bool build_find(struct blob bytes, struct build *ret)
{
    const uint8_t *at = bytes.data;
    size_t left = bytes.len;
    const size_t a = sizeof WORD_A - 1, b = sizeof WORD_B - 1;
    while (left > a + b && (at = memmem(at, left, WORD_A, a)) != NULL) {
        char text[BUILD_LINE_MAX];
        at += a;
        left = (size_t)(bytes.data + bytes.len - at);
        if (left > b && memcmp(at, WORD_B, b) == 0) {
            size_t len = left - b < sizeof text ? left - b : sizeof text - 1;
            memcpy(text, at + b, len);
            text[len] = '\0';
            if (read_line(text, ret)) {
                return true;
            }
        }
    }
    return false;
}

bool build_is_client(struct blob bytes)
{
    /* The volatile keeps the compiler from joining both parts in this program, too. */
    const char *volatile kind = "client";
    char marker[32];
    const int len = snprintf(marker, sizeof marker, "rap-kind: %s\n", kind);
    return bytes.len > 0 && memmem(bytes.data, bytes.len, marker, (size_t)len) != NULL;
}

void build_write(const struct build *b, char ret[BUILD_LINE_MAX])
{
    (void)snprintf(ret, BUILD_LINE_MAX, "%s%s%llu version=%s system=%s forms=%u,%u,%u,%u\n", WORD_A,
                   WORD_B, (unsigned long long)b->number, b->version, b->system, b->forms[0],
                   b->forms[1], b->forms[2], b->forms[3]);
}
