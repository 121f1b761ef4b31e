/* The question and the printed answer of `rap access explain`. The authority decides, and also words each state. */
#include "admin/cli/access/cli_access_request.h"

#include "admin/cli/cli_util.h"
#include "base/clock.h"
#include "base/quantity.h"
#include "wire/method.h"

#define LINE_MAX_BYTES 4096
#define FIELD_MAX_BYTES 2048

void access_explanation_path(struct buf *ret, const char *resource, const char *account)
{
    buf_init(ret, CLI_PATH_MAX);
    buf_add_str(ret, METHOD(access, explain)->path);
    client_query(ret, "resource", resource);
    client_query(ret, "account", account);
}

struct report {
    struct cli *c;
    struct buf line;
    struct blob checks;
};

/* Appends the prefix and the field, unless the field is null. */
static bool add_field(struct report *r, const char *prefix, struct blob doc, const char *key)
{
    char value[FIELD_MAX_BYTES];
    mp_find_str(doc, key, value, sizeof value);
    if (value[0] != '\0') {
        buf_addf(&r->line, "%s%s", prefix, value);
    }
    return value[0] != '\0';
}

static bool has_value(struct blob doc, const char *key, const char *wanted)
{
    char value[32];
    mp_find_str(doc, key, value, sizeof value);
    return strcmp(value, wanted) == 0;
}

static void end_line(struct report *r)
{
    out_line(r->c, buf_cstr(&r->line));
    buf_clear(&r->line);
}

static void print_field(struct report *r, const char *prefix, struct blob doc, const char *key)
{
    if (add_field(r, prefix, doc, key)) {
        end_line(r);
    }
}

static bool asks_about_the_past(const struct cli *c)
{
    const char *at = cli_get(c, "at");
    int64_t at_ms;
    return at != NULL && quantity_parse_time(at, &at_ms) == 0 && at_ms < clock_wall_ms();
}

static void print_verdict(struct report *r, struct blob doc)
{
    const bool allowed = has_value(doc, "verdict", "allow");
    const bool fails = allowed && has_value(doc, "connection", "fails");
    const bool limited = allowed && has_value(doc, "connection", "partial");
    if (fails || limited) {
        buf_add_str(&r->line, fails ? "blocked" : "partly blocked");
    } else {
        add_field(r, "", doc, "verdict");
    }
    add_field(r, ": ", doc, "login");
    buf_add_str(&r->line, fails || limited                       ? " is granted "
                          : allowed                              ? " can use "
                          : has_value(doc, "verdict", "request") ? " can request "
                                                                 : " cannot use ");
    add_field(r, add_field(r, "", doc, "account") ? "@" : "", doc, "resource");
    if (cli_get(r->c, "at") != NULL) {
        add_field(r, " at ", doc, "at");
    }
    add_field(r, " until ", doc, "until");
    buf_add_str(&r->line, fails     ? ", but cannot connect"
                          : limited ? ", but some connections fail"
                                    : "");
    end_line(r);
    if (allowed && !fails && !limited && !has_value(doc, "connection", "works")) {
        out_line(r->c, "The grants allow this, but the connection was not checked to its end.");
    }
    if (!allowed) {
        print_field(r, "", doc, "detail");
    }
    if (add_field(r, "Personal account: ", doc, "unix_account")) {
        const long long uid = mp_find_int(doc, "unix_uid");
        buf_addf(&r->line, uid == 0 ? " (gets its UID at the first login)" : " (UID %lld)", uid);
        end_line(r);
    }
    char detail[FIELD_MAX_BYTES];
    mp_find_str(doc, "detail", detail, sizeof detail);
    /* A database or a Kubernetes cluster has no other way to log in. */
    if (has_value(doc, "reason", "no_account") && has_value(doc, "resource_verdict", "allow") &&
        strstr(detail, "SSH") != NULL) {
        out_line(r->c,
                 "The connection is allowed, so the host may still accept a key or password.");
    }
    if (asks_about_the_past(r->c)) {
        out_line(r->c, "This uses the current grants. Run `rap audit list` to see past access.");
    }
}

static void print_grant(struct report *r, struct blob grant)
{
    static const struct {
        const char *key, *label;
    } terms[] = {
        {"accounts", "accounts "},   {"access_rules", "only to "},    {"hours", "schedule "},
        {"expires_at", "expires "},  {"max_session", "max session "}, {"record", "record "},
        {"clipboard", "clipboard "}, {"wireguard", "wireguard "},     {"reviewers", "reviewers "}};
    buf_add_str(&r->line, "  ");
    if (!add_field(r, "", grant, "name")) {
        out_cell(mp_find(grant, "id"), r->c->wide ? OUT_TEXT : OUT_ID, 0, &r->line);
    }
    add_field(r, has_value(grant, "source", "request") ? " (approved " : " (", grant, "source");
    add_field(r, " ", grant, "source_name");
    add_field(r, ", selects ", grant, "selected_by");
    print_field(r, ") ", grant, "detail");
    for (size_t i = 0; i < ARRAY_SIZE(terms); i++) {
        char *prefix = xasprintf("%s%s", r->line.len == 0 ? "    " : "; ", terms[i].label);
        add_field(r, prefix, grant, terms[i].key);
        free(prefix);
    }
    if (r->line.len > 0) {
        end_line(r);
    }
}

static void print_obstacle(struct report *r, struct blob obstacle)
{
    print_field(r, "  ", obstacle, "detail");
    print_field(r, "    ", obstacle, "command");
}

static void print_check(struct report *r, struct blob check)
{
    static const char indent[] = "               ";
    buf_addf(&r->line, "  %-13s",
             has_value(check, "result", "passed")    ? "passed"
             : has_value(check, "result", "failed")  ? "FAILED"
             : has_value(check, "result", "warning") ? "warning"
                                                     : "not checked");
    print_field(r, "", check, "detail");
    print_field(r, indent, check, "fix");
    if (add_field(r, "               On ", check, "node")) {
        if (add_field(r, ": ", check, "node_command")) {
            end_line(r);
        }
        buf_clear(&r->line);
    }
}

static bool is_among_checks(const struct report *r, struct blob obstacle)
{
    struct mp_reader items;
    mp_reader_init(&items, r->checks);
    for (uint32_t n = mp_get_array(&items, PAGE_MAX); n > 0; n--) {
        if (blob_equal(mp_find(mp_skip(&items), "reason"), mp_find(obstacle, "reason"))) {
            return true;
        }
    }
    return false;
}

/* A step that fails is also an obstacle, and is printed with the other steps. */
static void print_obstacles(struct report *r, struct blob list)
{
    const char *title = "\nConnection problems\n";
    struct mp_reader items;
    mp_reader_init(&items, list);
    for (uint32_t n = mp_get_array(&items, PAGE_MAX); n > 0; n--) {
        const struct blob obstacle = mp_skip(&items);
        if (!is_among_checks(r, obstacle)) {
            fputs(title, r->c->out);
            title = "";
            print_obstacle(r, obstacle);
        }
    }
}

static void print_refusal(struct report *r, struct blob refusal)
{
    if (mp_find(refusal, "at").len == 0) {
        return;
    }
    fputs("\nLast refused connection\n", r->c->out);
    add_field(r, "  ", refusal, "at");
    add_field(r, " as ", refusal, "account");
    print_field(r, ": ", refusal, "detail");
    if (mp_find_bool(refusal, "outdated")) {
        out_line(r->c, "  The configuration has changed since then, so try again.");
    }
}

static void print_device(struct report *r, struct blob device)
{
    add_field(r, "  ", device, "name");
    add_field(r, ": ", device, "verdict");
    print_field(r, ". ", device, "detail");
}

static void print_command(struct report *r, struct blob command)
{
    const char *actor = has_value(command, "run_by", "user") ? "the user"
                        : has_value(command, "run_by", "approver")
                            ? "a reviewer or an administrator"
                            : "an administrator";
    buf_addf(&r->line, "  %s %s:", mp_find_bool(command, "alternative") ? "Or, as" : "As", actor);
    end_line(r);
    print_field(r, "    ", command, "command");
}

static uint32_t print_section(struct report *r, const char *title, struct blob list,
                              void (*print)(struct report *r, struct blob item))
{
    struct mp_reader items;
    mp_reader_init(&items, list);
    const uint32_t count = mp_get_array(&items, PAGE_MAX);
    if (count > 0) {
        fprintf(r->c->out, "\n%s\n", title);
    }
    for (uint32_t i = 0; i < count; i++) {
        print(r, mp_skip(&items));
    }
    return count;
}

void access_print_explanation(struct cli *c, struct blob doc)
{
    struct report r = {.c = c, .checks = mp_find(doc, "checks")};
    buf_init(&r.line, LINE_MAX_BYTES);
    print_verdict(&r, doc);
    const int64_t omitted = mp_find_int(doc, "grant_count") -
                            print_section(&r, "Grants", mp_find(doc, "grants"), print_grant);
    if (omitted > 0) {
        fprintf(c->out, "  and %lld more\n", (long long)omitted);
    }
    (void)print_section(&r, "Grants that do not apply", mp_find(doc, "near_misses"),
                        print_obstacle);
    print_obstacles(&r, mp_find(doc, "obstacles"));
    if (has_value(doc, "verdict", "allow")) {
        (void)print_section(&r, "Checks by the serving node", r.checks, print_check);
    }
    print_refusal(&r, mp_find(doc, "last_refusal"));
    (void)print_section(&r, "Devices that differ", mp_find(doc, "devices"), print_device);
    (void)print_section(&r, "To get access", mp_find(doc, "commands"), print_command);
    buf_fini(&r.line);
}
