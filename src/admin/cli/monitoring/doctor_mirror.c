#include "admin/cli/monitoring/doctor_mirror.h"

#include "admin/cli/client.h"
#include "base/text.h"

#define MIRROR_ASK_MS 3000
#define MIRROR_LAG_WARN_MS 10000
#define MIRROR_TEXT_MAX 400

static void set_mirror_result(struct cli_check *check, enum cli_check_result result,
                              const char *code, const char *text, const char *next)
{
    *check = (struct cli_check){.check = "mirror", .result = result, .code = code};
    text_copy(check->text, sizeof check->text, blob_str(text));
    text_copy(check->next, sizeof check->next, blob_str(next));
}

static void judge_mirror(struct blob d, struct cli_check *ret)
{
    char mode[16], state[16], alarm[32], error[256], text[MIRROR_TEXT_MAX];
    mp_find_str(d, "mode", mode, sizeof mode);
    mp_find_str(d, "state", state, sizeof state);
    mp_find_str(d, "alarm", alarm, sizeof alarm);
    (void)snprintf(text, sizeof text,
                   "the PostgreSQL mirror is %lld entries and %lld s behind (%s)",
                   (long long)mp_find_int(d, "lag_entries"),
                   (long long)(mp_find_int(d, "lag_ms") / 1000), state);
    bool follows = strcmp(state, "following") == 0 || strcmp(state, "verifying") == 0;
    mp_find_str(d, "last_error", error, sizeof error);
    if (!follows && error[0] != '\0') { /* the lag says little while nothing is committed */
        (void)snprintf(text, sizeof text, "the PostgreSQL mirror is not replicating (%s): %s",
                       state, error);
        for (size_t n = strlen(text); !text_is_utf8(text, n);) {
            text[--n] = '\0'; /* cut within a letter */
        }
    }
    if (alarm[0] != '\0') {
        set_mirror_result(
            ret, CLI_CHECK_FAIL, "mirror_alarm",
            "the PostgreSQL mirror has an alarm and cannot be trusted",
            "run `rap mirror status`, and see docs/operate/postgresql.md#mirror-alarms");
    } else if (strcmp(mode, "disabled") == 0) {
        set_mirror_result(ret, CLI_CHECK_PASS, "ok", "no mirror is configured", "");
    } else if (!mp_find_bool(d, "available")) {
        set_mirror_result(ret, CLI_CHECK_FAIL, "mirror_unavailable", text,
                          "run `rap mirror status`, and restore the connection to PostgreSQL");
    } else if (!follows || mp_find_int(d, "lag_ms") > MIRROR_LAG_WARN_MS) {
        set_mirror_result(ret, CLI_CHECK_WARN, "mirror_lagging", text, "rap mirror status");
    } else {
        set_mirror_result(ret, CLI_CHECK_PASS, "ok", text, "");
    }
}

void doctor_check_mirror(struct cli *c, void (*add)(void *data, const struct cli_check *check),
                         void *data)
{
    struct cli_check check;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    if (client_once(c, "GET", "/v1/mirror", blob_of(NULL, 0), NULL, MIRROR_ASK_MS, &doc) == 0) {
        judge_mirror(buf_blob(&doc), &check);
        add(data, &check);
    }
}
