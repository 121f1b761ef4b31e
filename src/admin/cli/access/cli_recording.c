/* `rap session watch`: plays a recorded terminal, or writes its asciicast to a pipe or file. cli_statements.c prints statements. */
#include "admin/cli/access/cli_statements.h"

#include "admin/cli/access/statement_output.h"
#include "base/clock.h"
#include "base/os/terminal.h"
#include "wire/messages/recording_gap.h"
#include "wire/protocol.h"

#define AUDIT_AGAIN_MS 1800000 /* the API allows reading for an hour after each audited request */
#define NOT_UPLOADED "recording_not_uploaded"
#define UPLOAD_WAIT_MS 5000 /* a serving node uploads every second */
#define UPLOAD_POLL_MS 250
#define PAUSE_MAX_MS 2000 /* nobody waits while somebody thought */

/* What a terminal shows is bytes that some host chose: here they draw, and do not ask the terminal of who watches, reach its clipboard or
 * change its keys and mouse. So only what is known to draw gets there, in whole sequences. */
struct screen {
    unsigned columns, rows; /* the most that it had so far */
    bool desktop, told, has_output;
    enum { TEXT_, ESCAPED, CHOICE, CONTROL, STRING } at;
    char control[64]; /* ESC [ ..., or ESC ( ... */
    size_t len;
};

static bool is_one_of(char c, const char *all)
{
    return c != '\0' && strchr(all, c) != NULL;
}

/* ESC [ ? 1;25 h: of modes those that change the picture. */
static void show_modes(const char *modes, char c, FILE *out)
{
    static const unsigned drawing[] = {5, 6, 7, 25, 47, 1047, 1048, 1049, 2026};
    const bool own = modes[0] == '?';
    for (const char *m = modes + own; *m != '\0'; m += strcspn(m, ";"), m += *m == ';') {
        const unsigned long mode = strtoul(m, NULL, 10);
        bool draws = !own && mode == 4;
        for (size_t i = 0; own && i < ARRAY_SIZE(drawing); i++) {
            draws = draws || mode == drawing[i];
        }
        if (draws) {
            (void)fprintf(out, "\x1b[%s%lu%c", own ? "?" : "", mode, c);
        }
    }
}

static void show_control(const struct screen *s, char c, FILE *out)
{
    const bool plain = strspn(s->control, "0123456789;:") == s->len;
    const bool own = s->control[0] == '?' && strspn(s->control + 1, "0123456789;") == s->len - 1;
    if ((c == 'h' || c == 'l') && (plain || own)) {
        show_modes(s->control, c, out);
    } else if (is_one_of(c, plain ? "@ABCDEFGHIJKLMPSTXZ`abdefgmrs" : own ? "JK" : "")) {
        (void)fprintf(out, "\x1b[%s%c", s->control, c);
    } else if (c == 'u' && s->len == 0) {
        (void)fputs("\x1b[u", out);
    }
}

static void show_byte(struct screen *s, char c, FILE *out)
{
    if (c == '\x1b') { /* whatever was before is over */
        s->at = ESCAPED;
        return;
    }
    if (c == '\x18' || c == '\x1a') {
        s->at = TEXT_;
        return;
    }
    switch (s->at) {
        case TEXT_:
            if ((unsigned char)c >= ' ' ? c != '\x7f' : is_one_of(c, "\a\b\t\n\v\f\r\x0e\x0f")) {
                (void)fputc(c, out);
            }
            return;
        case ESCAPED:
            s->len = 0;
            s->control[0] = '\0';
            s->at = c == '[' ? CONTROL : is_one_of(c, "]P_^X") ? STRING : TEXT_;
            if (c >= ' ' && c < '0') {
                s->control[s->len++] = c;
                s->at = CHOICE;
            } else if (is_one_of(c, "78DEHMc")) {
                (void)fprintf(out, "\x1b%c", c);
            }
            return;
        case CHOICE: /* of letters, or of their size */
            if (c >= ' ' && c < '0') {
                s->len = 2;
                return;
            }
            s->at = TEXT_;
            if (s->len == 1 && is_one_of(s->control[0], "()#") && c >= '0' && c <= '~') {
                (void)fprintf(out, "\x1b%c%c", s->control[0], c);
            }
            return;
        case CONTROL:
            if (c >= '@' && c <= '~') {
                s->at = TEXT_;
                show_control(s, c, out);
            } else if (c >= ' ' && c < '@' && s->len + 1 < sizeof s->control) {
                s->control[s->len++] = c;
                s->control[s->len] = '\0';
            }
            return;
        case STRING:
            s->at = c == '\a' ? TEXT_ : STRING;
            return;
    }
}

static void show_text(struct screen *s, const char *json, size_t len, FILE *out)
{
    for (size_t i = 0; i < len; i++) {
        unsigned c = (unsigned char)json[i];
        if (c == '\\' && i + 5 < len &&
            json[i + 1] == 'u') { /* the recorder escapes in no other way */
            char hex[5] = "";
            memcpy(hex, json + i + 2, 4);
            c = (unsigned)strtoul(hex, NULL, 16);
            i += 5;
        } else if (c == 0xc2 && i + 1 < len && (unsigned char)json[i + 1] < 0xa0) {
            i++; /* U+0080 to U+009F: to some terminals U+009D is ESC ] */
            continue;
        }
        show_byte(s, (char)c, out);
    }
}

/* What was drawn for more room is out of place in less. */
static void tell_size(struct cli *c, struct screen *s)
{
    const struct os_terminal_size w = os_terminal_size(c->out);
    if (!s->told && w.rows != 0 && (w.columns < s->columns || w.rows < s->rows)) {
        s->told = true;
        cli_note(c,
                 "the recorded terminal had %u columns and %u lines, but this terminal has %u and "
                 "%u; if the output looks wrong, enlarge the window and run the command again",
                 s->columns, s->rows, w.columns, w.rows);
    }
}

static void grow(struct screen *s, unsigned columns, unsigned rows)
{
    s->columns = columns > s->columns ? columns : s->columns;
    s->rows = rows > s->rows ? rows : s->rows;
}

/* Reads `before` and a number of up to five digits, and moves *at behind them. */
static bool take_number(const char **at, const char *before, unsigned *ret)
{
    if (strncmp(*at, before, strlen(before)) != 0) {
        return false;
    }
    const char *digits = *at + strlen(before);
    const size_t count = strspn(digits, "0123456789");
    if (count == 0 || count > 5) {
        return false;
    }
    *ret = (unsigned)strtoul(digits, NULL, 10);
    *at = digits + count;
    return true;
}

/* Reads the first line of a recording, before anything is drawn. */
static void take_head(struct cli *c, struct screen *s, const char *line, size_t len)
{
    static const char desktop[] = "\", \"desktop\": true}";
    unsigned columns, rows;
    s->desktop = len >= sizeof desktop && strcmp(line + len + 1 - sizeof desktop, desktop) == 0;
    if (!s->desktop && take_number(&line, "{\"version\": 2, \"width\": ", &columns) &&
        take_number(&line, ", \"height\": ", &rows)) {
        grow(s, columns, rows);
        tell_size(c, s);
    }
}

/* [12.345, "o", "text"] */
static void play_line(struct cli *c, struct screen *s, const char *line, size_t len, double speed,
                      double *at)
{
    static const char middle[] = ", \"o\", \"";
    char *end;
    unsigned columns, rows;
    if (line[0] == '{') {
        take_head(c, s, line, len);
    }
    const double when = line[0] == '[' ? strtod(line + 1, &end) : 0;
    if (line[0] != '[' || strncmp(end, middle, sizeof middle - 1) != 0 || len < 3) {
        const char *rest = line[0] == '[' ? end : "";
        if (take_number(&rest, ", \"r\", \"", &columns) && take_number(&rest, "x", &rows)) {
            grow(s, columns, rows);
        }
        return;
    }
    const double pause_ms = (when - *at) * 1000 / speed;
    const char *text = end + sizeof middle - 1;
    if (text + 2 > line + len) { /* the recorded host may be compromised */
        return;
    }
    *at = when;
    if (pause_ms >= 1) {
        (void)fflush(c->out);
        clock_pause_ms(pause_ms > PAUSE_MAX_MS ? PAUSE_MAX_MS : (uint32_t)pause_ms);
    }
    show_text(s, text, (size_t)(line + len - 2 - text), c->out);
}

static void play(struct cli *c, struct screen *s, char *text, double speed, double *at)
{
    char *next;
    for (char *line = text;
         (next = strchr(line, '\n')) != NULL && !ferror(c->out) && !(c->gone != NULL && *c->gone);
         line = next + 1) {
        *next = '\0';
        play_line(c, s, line, (size_t)(next - line), speed, at);
    }
    (void)fflush(c->out);
}

void cli_note_recording_gaps(struct cli *c, struct blob session)
{
    char status[16], names[256];
    mp_find_str(session, "recording_status", status, sizeof status);
    mp_find_str(session, "recording_gaps", names, sizeof names);
    for (uint64_t gaps = recording_gaps_parse(names); gaps != 0; gaps &= gaps - 1) {
        cli_note(c, "this recording is incomplete: %s", recording_gap_text(gaps));
    }
    if (strcmp(status, "unconfirmed") == 0) {
        cli_note(c, "this recording may be incomplete, because its end has not been confirmed");
    }
}

/* Records the playback in the audit log, and replaces `session` with the answer. */
static int start_playback(struct cli *c, struct buf *session)
{
    struct buf path;
    util_path(&path, "/v1/sessions/", c->operands[0], "/watch");
    buf_clear(session);
    const int rc = client_send(c, "POST", &path, blob_of(NULL, 0), session);
    buf_fini(&path);
    return rc;
}

/* Replaces `doc` with the lines from an offset on. */
static int fetch_lines(struct cli *c, int64_t from, struct buf *doc)
{
    char number[24];
    struct buf path;
    (void)snprintf(number, sizeof number, "%lld", (long long)from);
    util_path(&path, "/v1/sessions/", c->operands[0], "/recording");
    client_query(&path, "from", number);
    buf_clear(doc);
    const int rc = client_get(c, &path, doc);
    buf_fini(&path);
    return rc;
}

/* Waits for the first upload of a session that has just begun. */
static int fetch_first_lines(struct cli *c, struct buf *doc)
{
    const uint64_t until_ms = clock_mono_ms() + UPLOAD_WAIT_MS;
    for (;; clock_pause_ms(UPLOAD_POLL_MS)) {
        const bool waits = clock_mono_ms() < until_ms;
        c->expected_reason = waits ? NOT_UPLOADED : NULL;
        const int rc = fetch_lines(c, 0, doc);
        c->expected_reason = NULL;
        if (rc == CLI_OK || !waits ||
            !blob_equal(statement_member(buf_blob(doc), "reason"), blob_str(NOT_UPLOADED))) {
            return rc;
        }
    }
}

/* `doc` has the first lines. */
static int play_recording(struct cli *c, struct buf *session, struct buf *doc, int64_t speed,
                          struct screen *screen)
{
    uint64_t audited_ms = clock_mono_ms();
    double at = 0;
    int rc = CLI_OK;
    while (rc == CLI_OK) {
        const struct blob text = statement_member(buf_blob(doc), "text");
        if (c->columns == 0) {
            (void)fwrite(text.data, 1, text.len, c->out);
        } else {
            char *copy = xasprintf("%.*s", (int)text.len, (const char *)text.data);
            play(c, screen, copy, (double)speed, &at);
            free(copy);
        }
        if (!mp_find_bool(buf_blob(doc), "more") || ferror(c->out) ||
            (c->gone != NULL && *c->gone)) {
            break;
        }
        if (clock_mono_ms() - audited_ms > AUDIT_AGAIN_MS) {
            rc = start_playback(c, session);
            audited_ms = clock_mono_ms();
        }
        rc = rc != CLI_OK ? rc : fetch_lines(c, mp_find_int(buf_blob(doc), "next"), doc);
    }
    screen->has_output = at > 0;
    if (screen->has_output) { /* as a program left it that was not ended */
        fprintf(c->out, "\x1b[?1049l\x1b"
                        "7\x1b[r\x1b"
                        "8\x1b[4l\x1b(B\x0f\x1b[?5l\x1b[?6l\x1b[?7h\x1b[0m\x1b[?25h\r\n");
        tell_size(c, screen);
    }
    return rc;
}

/* The header of a recording with events has their protocol. */
static enum protocol_family recorded_family(struct blob doc)
{
    static const char key[] = "\"protocol\": \"";
    char header[1024];
    text_copy(header, sizeof header, statement_member(doc, "text"));
    header[strcspn(header, "\n")] = '\0';
    const char *found = strstr(header, key);
    const char *name = found == NULL ? "" : found + strlen(key);
    return protocol_family(blob_of(name, strcspn(name, "\"")));
}

static bool has_statement_filter(const struct cli *c)
{
    return cli_get(c, "search") != NULL || cli_get(c, "since") != NULL ||
           cli_get(c, "until") != NULL;
}

static int show_recording(struct cli *c, struct buf *session, struct buf *doc, int64_t speed)
{
    struct screen screen = {.at = TEXT_};
    const enum protocol_family family = recorded_family(buf_blob(doc));
    if (family == FAMILY_OTHER && has_statement_filter(c)) {
        return cli_usage(c, "leave out these options",
                         "--search, --since and --until apply only to database and Kubernetes "
                         "sessions");
    }
    if (family != FAMILY_OTHER &&
        (family != FAMILY_KUBERNETES || c->json || has_statement_filter(c))) {
        return cli_statements_watch(c, buf_blob(session));
    }
    const int rc = play_recording(c, session, doc, speed, &screen);
    if (rc == CLI_OK && c->columns != 0 && !screen.has_output) {
        if (family == FAMILY_KUBERNETES) {
            return cli_statements_watch(c, buf_blob(session));
        }
        cli_note(c, screen.desktop
                        ? "this is a desktop recording: play it in the web console, under Sessions"
                        : "the recording has no output");
    }
    cli_note_recording_gaps(c, buf_blob(session));
    return rc;
}

int cli_run_session_watch(struct cli *c)
{
    const bool selects_sessions = cli_get(c, "resource") != NULL || cli_get(c, "user") != NULL;
    struct buf doc, session;
    int64_t speed = 1;
    int rc = cli_get_count(c, "speed", &speed);
    if (rc != CLI_OK) {
        return rc;
    }
    if (c->operands[0] == NULL) {
        return selects_sessions || has_statement_filter(c)
                   ? cli_statements_search(c)
                   : cli_usage(c, "`rap session list --all` shows the ids",
                               "specify the ID of a session, or select sessions with --resource, "
                               "--user or --since");
    }
    if (selects_sessions) {
        return cli_usage(c, "leave out one of them",
                         "an ID cannot be combined with --resource or --user");
    }
    buf_init(&session, CLIENT_DOC_MAX);
    buf_init(&doc, CLIENT_DOC_MAX);
    rc = start_playback(c, &session);
    if (rc == CLI_OK && !c->dry_run) {
        rc = fetch_first_lines(c, &doc);
    }
    if (rc == CLI_OK && !c->dry_run) {
        rc = show_recording(c, &session, &doc, speed);
    } else {
        cli_note_recording_gaps(c, buf_blob(&session));
    }
    buf_fini(&doc);
    buf_fini(&session);
    return rc;
}
