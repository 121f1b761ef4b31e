#include "admin/cli/monitoring/doctor_redundancy.h"

#include "admin/cli/access/cli_contexts.h"
#include "admin/cli/client.h"
#include "admin/cli/monitoring/cluster_survey.h"
#include "admin/cli/remote.h"
#include "base/text.h"
#include "client/login/computer.h"

#define REDUNDANCY_CHECK "redundancy"
#define REDUNDANCY_ASK_MS 2000

static bool fetch_document(struct cli *c, const char *path, struct buf *out)
{
    if (client_once(c, "GET", path, blob_of(NULL, 0), NULL, REDUNDANCY_ASK_MS, out) != 0) {
        buf_clear(out);
    }
    return out->len > 0;
}

static void fetch_single_points(struct cli *c, struct buf *out)
{
    AUTO_BUF(answer, CLIENT_DOC_MAX);
    if (fetch_document(c, "/v1/cluster/single-points", &answer)) {
        buf_add(out, answer.data, answer.len);
    }
}

/* The user's rights are read first, because the authority would count a refused request against the user. */
static void fetch_as_user(struct cli *c, struct buf *out)
{
    struct context context;
    AUTO_BUF(person, CLIENT_DOC_MAX);
    if (context_find(use_context_name(c), &context, NULL) != 0 ||
        remote_attach(c, &context, NULL) != 0) {
        return;
    }
    c->remote->is_established = true;
    if (fetch_document(c, "/v1/person", &person) &&
        survey_may_call(buf_blob(&person), "cluster.single_points")) {
        fetch_single_points(c, out);
    }
    remote_close(c);
}

void doctor_redundancy_fetch(struct cli *c, struct blob status, struct buf *out)
{
    char state[32];
    mp_find_str(status, "authority_state", state, sizeof state);
    if (strcmp(state, "none") != 0 && mp_find_bool(status, "quorum")) {
        fetch_single_points(c, out);
    } else if (mp_find_bool(status, "connected") && computer_is(c->data_dir)) {
        fetch_as_user(c, out);
    }
}

/* The text is cut at a character boundary, and before any control character. */
static void copy_text_of(struct blob item, const char *key, char *out, size_t size)
{
    mp_find_str(item, key, out, size);
    for (size_t len = strlen(out); len > 0 && !text_is_clean(out, len);) {
        out[--len] = '\0';
    }
}

void doctor_redundancy_report(struct blob doc,
                              void (*add)(void *data, const struct cli_check *check), void *data)
{
    const struct cli_check warning = {.check = REDUNDANCY_CHECK, .result = CLI_CHECK_WARN};
    const long long omitted = mp_find_int(doc, "omitted");
    const long long unreported = mp_find_int(doc, "unreported_count");
    struct mp_reader in;
    struct cli_check check;
    char kind[32];
    if (!mp_find_bool(doc, "evaluated")) {
        return;
    }
    const uint32_t count = survey_list(doc, "items", &in);
    for (uint32_t i = 0; i < count && in.err == 0; i++) {
        const struct blob item = mp_skip(&in);
        check = warning;
        check.code = kind;
        copy_text_of(item, "kind", kind, sizeof kind);
        copy_text_of(item, "node_name", check.subject, sizeof check.subject);
        copy_text_of(item, "detail", check.text, sizeof check.text);
        copy_text_of(item, "next", check.next, sizeof check.next);
        add(data, &check);
    }
    if (omitted > 0) {
        check = warning;
        check.code = "single_points_omitted";
        (void)snprintf(check.text, sizeof check.text,
                       "the list omits %lld more single point%s of failure", omitted,
                       omitted == 1 ? "" : "s");
        text_copy(check.next, sizeof check.next,
                  blob_str("remove the listed ones, and run `rap doctor` again"));
        add(data, &check);
    }
    if (count == 0) {
        check = (struct cli_check){.check = REDUNDANCY_CHECK, .code = "ok"};
        text_copy(check.text, sizeof check.text,
                  blob_str(unreported > 0 ? "no single point of failure is known, but some nodes "
                                            "have not reported to the current leader yet"
                                          : "no single point of failure was found"));
        add(data, &check);
    }
}
