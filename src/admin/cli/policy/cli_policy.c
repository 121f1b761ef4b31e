#include "admin/cli/policy/cli_policy.h"

#include "admin/cli/access/cli_resource.h"
#include "admin/cli/cli_util.h"
#include "admin/cli/policy/policy_calls.h"
#include "admin/cli/policy/policy_mistakes.h"
#include "admin/cli/policy/policy_report.h"
#include "admin/cli/policy/policy_write.h"
#include "pki/policy_digest.h"
#include "base/text_file.h"

#define RESOURCE_LIST_MAX_BYTES (8u << 20) /* a larger file is a policy, and is parsed only once */
#define SEE_HELP "see `rap help apply` for the format"

static int fetch_objects(struct cli *c, struct policy_objects *ret, struct buf *doc)
{
    struct errmsg em = ERRMSG_INIT;
    int rc = policy_fetch(c, doc);
    if (rc != CLI_OK) {
        return rc;
    }
    rc = policy_objects_decode(buf_blob(doc), ret, &em);
    return rc == 0 ? CLI_OK
                   : cli_fail(c, rc, NULL, "cannot read the cluster's policy: %s",
                              em.text[0] != '\0' ? em.text : err_text(rc));
}

/* Spells the desktop role of each node as the files do, and as `desktop` by default. files may be NULL. */
static void respell_desktop_roles(struct policy_objects *current, struct policy_objects *files)
{
    for (size_t i = 0; current->has_desktop_role && i < current->count; i++) {
        struct policy_object *o = &current->items[i];
        struct policy_object *wanted = files == NULL || o->kind != POLICY_NODE
                                           ? NULL
                                           : policy_objects_find(files, o->kind, o->name);
        if (wanted != NULL && policy_uses_adapter_roles(wanted)) {
            continue;
        }
        if (wanted != NULL) {
            policy_fold_adapter_roles(wanted);
        }
        if (policy_uses_adapter_roles(o)) {
            const bool unchanged = policy_object_is_as_applied(o);
            uint8_t digest[PKI_HASH_BYTES];
            policy_fold_adapter_roles(o);
            policy_object_digest(o, digest);
            if (unchanged) {
                memcpy(o->applied, digest, sizeof o->applied);
            }
        }
    }
}

/* --- rap export --- */

static int choose_policy_name(struct cli *c, const struct policy_objects *all, const char **ret)
{
    *ret = cli_get(c, "policy");
    if (*ret != NULL) {
        return text_is_name(*ret, strlen(*ret))
                   ? CLI_OK
                   : cli_usage(c, NULL, "--policy must be 1 to 63 characters of a-z, 0-9 and -");
    }
    for (size_t i = 0; i < all->count; i++) {
        const char *owner = all->items[i].owner;
        if (owner != NULL && *ret != NULL && strcmp(owner, *ret) != 0) {
            return cli_usage(c, "add --policy NAME",
                             "the cluster has several policies, such as %s and %s", *ret, owner);
        }
        *ret = owner != NULL ? owner : *ret;
    }
    *ret = *ret != NULL ? *ret : "default";
    return CLI_OK;
}

int cli_run_export(struct cli *c)
{
    struct policy_objects all = {.count = 0};
    const char *policy = NULL;
    AUTO_BUF(doc, POLICY_DOC_MAX_BYTES);
    AUTO_BUF(text, POLICY_FILE_MAX_BYTES);
    int rc = fetch_objects(c, &all, &doc);
    if (rc == CLI_OK && c->json) {
        out_json(c, buf_blob(&doc));
    } else if (rc == CLI_OK) {
        rc = choose_policy_name(c, &all, &policy);
    }
    if (rc == CLI_OK && !c->json) {
        respell_desktop_roles(&all, NULL);
        policy_write(&all, policy, &text);
        if (text.err != 0) {
            rc = cli_fail(c, text.err, "delete unused resources, grants or labels",
                          "the policy exceeds the limit of %u MiB for a file",
                          POLICY_FILE_MAX_BYTES >> 20);
        } else if (fwrite(text.data, 1, text.len, c->out) != text.len || fflush(c->out) != 0) {
            rc = cli_fail(c, -ERR_IO, "check the free space of the destination",
                          "cannot write the policy to standard output");
        }
    }
    policy_objects_fini(&all);
    return rc;
}

/* --- rap apply --- */

struct apply {
    struct cli *c;
    struct policy_options options;
    struct policy_source source;
    struct policy_objects current;
    struct policy_diff diff;
    struct policy_stepper stepper; /* has a diff if the plan exceeds one command */
    struct policy_outstanding outstanding;
    struct buf preview;
    char hash[(2 * PKI_HASH_BYTES) + 1];
    bool check, applied;
};

static int make_plan_once(struct apply *a)
{
    struct buf doc;
    buf_init(&doc, POLICY_DOC_MAX_BYTES);
    buf_clear(&a->preview);
    policy_stepper_fini(&a->stepper);
    a->stepper.diff = NULL;
    policy_diff_fini(&a->diff);
    policy_objects_fini(&a->current);
    int rc = fetch_objects(a->c, &a->current, &doc);
    buf_fini(&doc);
    if (rc != CLI_OK) {
        return rc;
    }
    a->options.now_ms = clock_wall_ms();
    respell_desktop_roles(&a->current, &a->source.objects);
    policy_diff_make(&a->source, &a->current, &a->options, &a->diff);
    hex_encode(a->diff.sha256, sizeof a->diff.sha256, a->hash);
    if (a->diff.conflicts.len > 0 || a->diff.too_large ||
        (a->diff.change_count == 0 && a->source.test_count == 0)) {
        return CLI_OK;
    }
    if (a->diff.plan.len > 0) {
        rc = policy_call(a->c, METHOD(policy, preview), buf_blob(&a->diff.plan), &a->preview);
        if (rc != CLI_OK || !policy_has_reason(mp_find(buf_blob(&a->preview), "refusal"),
                                               "policy_plan_too_large")) {
            return rc;
        }
    }
    a->stepper = (struct policy_stepper){.c = a->c,
                                         .diff = &a->diff,
                                         .current = &a->current,
                                         .will_apply = !a->check && !a->c->dry_run};
    return policy_stepper_preview(&a->stepper, &a->preview);
}

/* The user has seen no plan yet, so a concurrent change only costs another attempt. */
static int make_plan(struct apply *a)
{
    int rc = make_plan_once(a);
    for (int attempt = 1;
         rc == CLI_OK && attempt < POLICY_ATTEMPTS_MAX &&
         policy_has_reason(mp_find(buf_blob(&a->preview), "refusal"), "policy_revision_changed");
         attempt++) {
        rc = make_plan_once(a);
    }
    return rc;
}

/* The index in a refusal is that within a step. */
static size_t find_refused_change(const struct apply *a, struct blob refusal)
{
    char kind[32], name[POLICY_NAME_MAX_BYTES + 1];
    size_t index = 0;
    if (a->stepper.diff == NULL) {
        return (size_t)mp_find_int(refusal, "change");
    }
    mp_find_str(refusal, "kind", kind, sizeof kind);
    mp_find_str(refusal, "name", name, sizeof name);
    for (; index < a->diff.change_count; index++) {
        const struct policy_difference *change = &a->diff.changes[index];
        const struct policy_object *o = change->wanted != NULL ? change->wanted : change->current;
        if (strcmp(o->name, name) == 0 && strcmp(policy_schema_of(o->kind)->noun, kind) == 0) {
            break;
        }
    }
    return index;
}

static int report_refusal(struct apply *a, struct blob refusal)
{
    char code[64], reason[ERR_REASON_MAX + 1], detail[512];
    const size_t index = find_refused_change(a, refusal);
    mp_find_str(refusal, "code", code, sizeof code);
    mp_find_str(refusal, "reason", reason, sizeof reason);
    mp_find_str(refusal, "detail", detail, sizeof detail);
    const int rc = err_from_slug(code);
    if (mp_find(refusal, "change").len == 0 || index >= a->diff.change_count) {
        return cli_fail(a->c, rc, "nothing was changed", "%s", detail);
    }
    const struct policy_difference *change = &a->diff.changes[index];
    const struct policy_object *o = change->wanted;
    if (o == NULL) {
        return cli_fail(a->c, rc, "remove the cause, and run the command again",
                        "cannot delete %s %s: %s", policy_schema_of(change->current->kind)->noun,
                        change->current->name, detail);
    }
    /* A name that does not exist is a mistake in the files. */
    return cli_fail(a->c, rc == -ERR_NOT_FOUND ? -ERR_INVALID : rc,
                    "correct the file, and run the command again", "%s:%zu: %s %s: %s", o->file,
                    policy_refused_line(o, reason, detail), policy_schema_of(o->kind)->noun,
                    o->name, detail);
}

static int report_failed_tests(struct apply *a)
{
    struct mp_reader r;
    bool invalid = false;
    mp_reader_init(&r, mp_find(buf_blob(&a->preview), "failed_tests"));
    const uint32_t count = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, UINT32_MAX) : 0;
    for (uint32_t i = 0; i < count; i++) {
        char actual[16];
        mp_find_str(mp_skip(&r), "actual", actual, sizeof actual);
        invalid = invalid || strcmp(actual, "invalid") == 0;
    }
    return count == 0 ? CLI_OK
                      : cli_fail(a->c, invalid ? -ERR_INVALID : -ERR_CONFLICT,
                                 "correct the policy or its tests",
                                 "%u policy test%s failed, so nothing was changed", count,
                                 count == 1 ? "" : "s");
}

/* The reason that the plan cannot be applied, as an exit code. */
static int judge_plan(struct apply *a)
{
    const struct blob refusal = mp_find(buf_blob(&a->preview), "refusal");
    const char *reviewed = cli_get(a->c, "plan");
    if (a->check && policy_diff_has_drift(&a->diff) && a->preview.len == 0) {
        return CLI_OK;
    }
    if (a->diff.conflicts.len > 0) {
        return cli_fail(a->c, -ERR_CONFLICT, "resolve the listed conflicts",
                        "the files conflict with the cluster, so nothing was changed");
    }
    if (a->diff.too_large) {
        return cli_fail(a->c, -ERR_TOO_LARGE, "apply the changes in several parts",
                        "the plan exceeds the limit of %u MiB", POLICY_OBJECTS_MAX_BYTES >> 20);
    }
    const int rc = refusal.len > 0 ? report_refusal(a, refusal) : report_failed_tests(a);
    if (rc == CLI_OK && reviewed != NULL && a->diff.change_count > 0 &&
        strncasecmp(reviewed, a->hash, strlen(reviewed)) != 0) {
        return cli_fail(a->c, -ERR_CONFLICT, "review the new plan",
                        "the plan is %.*s and not %s, because the files or the cluster changed",
                        POLICY_PLAN_ID_LEN, a->hash, reviewed);
    }
    return rc;
}

static void note_outstanding(struct cli *c, struct policy_outstanding left)
{
    cli_note(c, "%zu removal%s and %zu edit%s are outstanding%s", left.removals,
             left.removals == 1 ? "" : "s", left.edits, left.edits == 1 ? "" : "s",
             left.removals + left.edits > 0 ? ", so access that the files revoke may still work"
                                            : "");
}

static int commit_steps(struct apply *a)
{
    const int rc = policy_stepper_apply(&a->stepper);
    if (rc != CLI_OK && a->stepper.applied > 0) {
        cli_note(a->c,
                 "the plan is only partly applied: it stopped after step %zu; run the command "
                 "again%s to apply the rest",
                 a->stepper.applied, cli_get(a->c, "plan") != NULL ? " with a new --plan" : "");
        a->outstanding = policy_steps_outstanding(&a->stepper.steps,
                                                  a->stepper.ends[a->stepper.applied - 1]);
        note_outstanding(a->c, a->outstanding);
    }
    return rc;
}

static int commit(struct apply *a)
{
    const size_t count = a->diff.change_count;
    char question[64];
    (void)snprintf(question, sizeof question, "Apply %zu change%s?", count, count == 1 ? "" : "s");
    (void)fflush(a->c->out); /* the plan stands above the question even if this fails */
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    int rc = cli_confirm(a->c, question);
    if (rc == CLI_OK && a->stepper.diff != NULL) {
        rc = commit_steps(a);
    } else if (rc == CLI_OK) {
        rc = policy_call(a->c, METHOD(policy, apply), buf_blob(&a->diff.plan), &doc);
        a->stepper.applied = rc == CLI_OK ? 1 : 0;
    }
    a->applied = rc == CLI_OK;
    if (a->applied && !a->c->json) {
        cli_tell(a->c, "Applied %zu change%s as revision %lld (plan %.*s).", count,
                 count == 1 ? "" : "s",
                 (long long)a->current.revision + (long long)a->stepper.applied, POLICY_PLAN_ID_LEN,
                 a->hash);
    }
    return rc;
}

/* Returns 0 for a plan that cannot be applied. */
static size_t count_steps(const struct apply *a)
{
    struct mp_reader failed;
    mp_reader_init(&failed, mp_find(buf_blob(&a->preview), "failed_tests"));
    if (a->diff.change_count == 0 || mp_get_array(&failed, UINT32_MAX) > 0 || failed.err != 0) {
        return 0;
    }
    return a->stepper.diff != NULL ? a->stepper.count : 1;
}

static int run_plan(struct apply *a)
{
    struct cli *c = a->c;
    struct policy_report report = {.source = &a->source,
                                   .diff = &a->diff,
                                   .preview = buf_blob(&a->preview),
                                   .revision = a->current.revision,
                                   .steps = count_steps(a)};
    if (!c->json) {
        policy_report_text(c, &report);
        (void)fflush(c->out); /* an error follows the plan in a shared log */
    }
    int rc = judge_plan(a);
    const bool applicable = rc == CLI_OK && !a->check && a->diff.change_count > 0;
    if (applicable && !c->dry_run) {
        rc = commit(a);
    } else if (applicable && !c->json) {
        cli_tell(c, "Nothing was changed. Applying this plan requires the role %s.",
                 method_right_name(a->diff.required_role));
    } else if (rc == CLI_OK && a->check && policy_diff_has_drift(&a->diff)) {
        cli_note(c, "the cluster differs from the files");
        rc = CLI_DEGRADED;
    }
    if (c->json) {
        report.applied = a->applied;
        report.outstanding = a->outstanding;
        report.applied_steps = a->stepper.applied;
        report.steps = a->applied ? a->stepper.applied : report.steps;
        policy_report_json(c, &report);
    }
    return rc;
}

static int read_options(struct apply *a)
{
    struct cli *c = a->c;
    const char *plan = cli_get(c, "plan");
    a->check = cli_get(c, "check") != NULL;
    a->options = (struct policy_options){.prune = cli_get(c, "prune") != NULL,
                                         .disown = cli_get(c, "disown") != NULL,
                                         .adopt = cli_get(c, "adopt") != NULL,
                                         .overwrite = cli_get(c, "overwrite") != NULL,
                                         .replace = cli_get(c, "replace") != NULL,
                                         .strict = cli_get(c, "strict") != NULL};
    if (a->options.prune && a->options.disown) {
        return cli_usage(c, NULL, "--prune and --disown cannot be used together");
    }
    if (a->options.strict && !a->check) {
        return cli_usage(c, NULL, "--strict requires --check");
    }
    if (plan != NULL && (strlen(plan) < POLICY_PLAN_ID_LEN ||
                         strspn(plan, "0123456789abcdefABCDEF") != strlen(plan))) {
        return cli_usage(c, NULL, "--plan must be at least the %d hex digits that a dry run prints",
                         POLICY_PLAN_ID_LEN);
    }
    return CLI_OK;
}

static int read_policy(struct policy_source *s, const char *path, const struct buf *text,
                       struct errmsg *em)
{
    if (text == NULL) {
        return policy_source_read(s, path, em);
    }
    const int rc = policy_source_parse(s, strcmp(path, "-") == 0 ? "stdin" : path, buf_blob(text),
                                       em);
    return rc != 0 ? rc : policy_source_finish(s, path, em);
}

static void print_source_warnings(struct cli *c, const struct policy_source *s)
{
    for (size_t i = 0; i < s->warning_count; i++) {
        cli_note(c, "warning: %s", s->warnings[i]);
    }
    if (s->omitted_warnings > 0) {
        cli_note(c, "warnings that are not shown: %zu", s->omitted_warnings);
    }
}

static void add_preview_warnings(struct apply *a)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(buf_blob(&a->preview), "warnings"));
    for (uint32_t n = mp_get_array(&r, UINT16_MAX); n > 0 && r.err == 0; n--) {
        const struct blob text = mp_get_str(&r, UINT16_MAX);
        policy_source_warn(&a->source, "%.*s", (int)text.len, (const char *)text.data);
    }
}

/* text: the contents of the file; NULL if `path` is a directory. */
static int apply_policy(struct cli *c, const char *path, const struct buf *text)
{
    struct apply a = {.c = c};
    struct errmsg em = ERRMSG_INIT;
    buf_init(&a.preview, CLIENT_DOC_MAX);
    int rc = read_options(&a);
    if (rc == CLI_OK && read_policy(&a.source, path, text, &em) != 0) {
        rc = cli_fail(c, -ERR_INVALID, SEE_HELP, "%s", em.text);
    }
    if (rc == CLI_OK) {
        rc = make_plan(&a);
        add_preview_warnings(&a);
    }
    print_source_warnings(c, &a.source);
    if (rc == CLI_OK) {
        rc = run_plan(&a);
    }
    policy_stepper_fini(&a.stepper);
    policy_diff_fini(&a.diff);
    policy_objects_fini(&a.current);
    policy_source_fini(&a.source);
    buf_fini(&a.preview);
    return rc;
}

static int apply_resource_list(struct cli *c, const char *path, struct blob text)
{
    for (size_t i = 0; c->cmd->opts[i].name != NULL; i++) {
        const char *name = c->cmd->opts[i].name;
        if (cli_get(c, name) != NULL) {
            return cli_usage(c, SEE_HELP,
                             "--%s needs a policy, but %s is a plain list of resources", name,
                             path);
        }
    }
    return cli_apply_resource_list(c, path, text);
}

int cli_run_apply(struct cli *c)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf text;
    const char *path = c->operands[0];
    int rc;
    if (strcmp(path, "-") != 0 && policy_is_directory(path)) {
        return apply_policy(c, path, NULL);
    }
    if (text_file_read(path, POLICY_FILE_MAX_BYTES, &text, &em) != 0) {
        rc = cli_fail(c, -ERR_INVALID, SEE_HELP, "%s", em.text);
    } else if (text.len <= RESOURCE_LIST_MAX_BYTES && cli_is_resource_list(buf_blob(&text))) {
        rc = apply_resource_list(c, path, buf_blob(&text));
    } else {
        rc = apply_policy(c, path, &text);
    }
    buf_fini(&text);
    return rc;
}
