#include "admin/cli/fault_injection/cli_scenario.h"

#include "admin/cli/cli_yaml_doc.h"
#include "base/quantity.h"
#include "base/text.h"

#define STREAM_MS_MAX 90000

struct reading {
    struct yaml_file in;
};

static int take_text(const struct reading *r, const char *key, const struct yaml_value *v,
                     char *out, size_t size)
{
    const char *text = "";
    const int rc = yaml_get_text(&r->in, key, v, &text);
    if (rc != 0) {
        return rc;
    }
    if (text[0] == '\0' || strlen(text) >= size) {
        return yaml_wrong(&r->in, v->line, "%s must be a single value of at most %zu characters",
                          key, size - 1);
    }
    (void)snprintf(out, size, "%s", text);
    return 0;
}

/* Reads "a1,a2" or a list of names as names separated by commas. */
static int read_names(const struct reading *r, const char *key, const struct yaml_value *v,
                      char out[SCENARIO_WORD_MAX])
{
    if (v->kind != YAML_LIST) {
        return take_text(r, key, v, out, SCENARIO_WORD_MAX);
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < v->count; i++) {
        size_t len = strlen(out);
        if (len + 2 >= SCENARIO_WORD_MAX) {
            return yaml_wrong(&r->in, v->line, "%s lists too many nodes", key);
        }
        if (i > 0) {
            out[len++] = ',';
        }
        rc = take_text(r, key, v->entries[i].value, out + len, SCENARIO_WORD_MAX - len);
    }
    return rc;
}

/* "leader within 10s" */
static int take_expectation(const struct reading *r, const struct yaml_value *v,
                            struct scenario_step *s)
{
    static const struct {
        const char *text;
        enum expectation expect;
        int64_t ms;
    } known[] = {
        {"leader", EXPECT_LEADER, 10000},
        {"refused in the minority", EXPECT_REFUSED, 15000},
        {"nothing acknowledged is lost", EXPECT_KEPT, 20000},
        {"streams survive", EXPECT_STREAM, 60000},
    };
    char text[SCENARIO_WORD_MAX];
    int rc = take_text(r, "expect", v, text, sizeof text);
    if (rc != 0) {
        return rc;
    }
    char *within = strstr(text, " within ");
    int64_t ms = 0;
    if (within != NULL) {
        *within = '\0';
        if (quantity_parse_duration(within + strlen(" within "), &ms) != 0 || ms == 0) {
            return yaml_wrong(&r->in, v->line,
                              "\"within\" must be followed by a duration such as 10s");
        }
    }
    const char *best = NULL;
    for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
        if (strcmp(text, known[i].text) == 0) {
            s->expect = known[i].expect;
            s->ms = ms == 0 ? known[i].ms : ms;
            (void)snprintf(s->word, sizeof s->word, "%s", text);
            return 0;
        }
        best = text_nearest(text, best, known[i].text);
    }
    return yaml_wrong(&r->in, v->line,
                      "unknown expectation \"%.80s\": use \"leader within T\", \"refused in the "
                      "minority\", \"nothing acknowledged is lost\" or \"streams survive\"%s%s",
                      text, best == NULL ? "" : "; did you mean ", best == NULL ? "" : best);
}

static int take_wait(const struct reading *r, const struct yaml_value *v, struct scenario_step *s)
{
    char text[32];
    int rc = take_text(r, "wait", v, text, sizeof text);
    return rc != 0 || quantity_parse_duration(text, &s->ms) == 0
               ? rc
               : yaml_wrong(&r->in, v->line, "wait must be a duration such as 5s");
}

static int take_pair(const struct reading *r, const char *key, const struct yaml_value *v,
                     struct scenario_step *s, unsigned *acts)
{
    static const char *const words[] = {"inject", "clear",  "wait",
                                        "leader", "stream", "expect"}; /* enum step_kind */
    if (strcmp(key, "nodes") == 0 || strcmp(key, "from") == 0) {
        return read_names(r, key, v, strcmp(key, "from") == 0 ? s->from : s->nodes);
    }
    if (strcmp(key, "amount") == 0) {
        return take_text(r, key, v, s->amount, sizeof s->amount);
    }
    if (strcmp(key, "for") == 0) {
        return take_text(r, key, v, s->lasts, sizeof s->lasts);
    }
    if (strcmp(key, "one_way") == 0 || strcmp(key, "force") == 0) {
        return yaml_get_flag(&r->in, key, v, strcmp(key, "force") == 0 ? &s->force : &s->one_way);
    }
    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (strcmp(key, words[i]) == 0) {
            (*acts)++;
            s->kind = (enum step_kind)i;
            return s->kind == STEP_WAIT     ? take_wait(r, v, s)
                   : s->kind == STEP_EXPECT ? take_expectation(r, v, s)
                                            : take_text(r, key, v, s->word, sizeof s->word);
        }
    }
    return yaml_wrong(&r->in, v->line, "unknown step field \"%.64s\"", key);
}

static int check_step(const struct reading *r, const struct scenario_step *s, unsigned acts)
{
    if (acts != 1) {
        return yaml_wrong(
            &r->in, s->line,
            "a step must have exactly one of inject, clear, wait, leader, stream and expect");
    }
    if (s->kind == STEP_INJECT && (s->nodes[0] == '\0' || s->lasts[0] == '\0')) {
        return yaml_wrong(&r->in, s->line, "an inject step requires `nodes` and `for`");
    }
    int64_t ms;
    if (s->kind == STEP_INJECT && quantity_parse_duration(s->lasts, &ms) != 0) {
        return yaml_wrong(&r->in, s->line, "`for` must be a duration such as 10s, not \"%s\"",
                          s->lasts);
    }
    if (s->kind == STEP_STREAM &&
        (quantity_parse_duration(s->lasts, &ms) != 0 || ms < 1000 || ms > STREAM_MS_MAX)) {
        return yaml_wrong(&r->in, s->line, "a stream step requires `for`, between 1s and 90s");
    }
    if (s->kind == STEP_LEADER && strcmp(s->word, "here") != 0 &&
        strcmp(s->word, "elsewhere") != 0) {
        return yaml_wrong(&r->in, s->line,
                          "leader must be \"here\" or \"elsewhere\" in a scenario step");
    }
    return 0;
}

/* There is one stream, and what is expected of it comes later. */
static int check_stream(const struct reading *r, const struct scenario *all,
                        const struct scenario_step *s)
{
    bool open = false;
    for (const struct scenario_step *b = all->steps; b < s; b++) {
        open = open || b->kind == STEP_STREAM;
    }
    if (s->kind == STEP_STREAM && open) {
        return yaml_wrong(&r->in, s->line, "a scenario can have only one stream step");
    }
    return s->kind == STEP_EXPECT && s->expect == EXPECT_STREAM && !open
               ? yaml_wrong(&r->in, s->line,
                            "\"streams survive\" requires an earlier `- stream: NODE` step")
               : 0;
}

static int take_step(struct reading *r, const struct yaml_value *n, struct scenario *out)
{
    unsigned acts = 0;
    int rc = 0;
    if (n->kind != YAML_MAP || out->count == SCENARIO_STEPS_MAX) {
        return yaml_wrong(&r->in, n->line,
                          "expected at most %d steps, each a mapping such as `- inject: partition`",
                          SCENARIO_STEPS_MAX);
    }
    struct scenario_step *s = &out->steps[out->count++];
    s->line = (unsigned)n->line;
    for (size_t i = 0; rc == 0 && i < n->count; i++) {
        rc = take_pair(r, n->entries[i].key, n->entries[i].value, s, &acts);
    }
    rc = rc != 0 ? rc : check_step(r, s, acts);
    return rc != 0 ? rc : check_stream(r, out, s);
}

static int take_all(struct reading *r, struct scenario *out)
{
    const struct yaml_value *root = NULL;
    int rc = yaml_only_document(&r->in, &root);
    if (rc != 0) {
        return rc;
    }
    if (root == NULL || root->kind != YAML_MAP) {
        return yaml_wrong(&r->in, 1, "a scenario must have a name and steps");
    }
    for (const struct yaml_entry *e = root->entries; e != NULL && e < root->entries + root->count;
         e++) {
        if (strcmp(e->key, "name") == 0) {
            rc = take_text(r, e->key, e->value, out->name, sizeof out->name);
        } else if (strcmp(e->key, "steps") == 0 && e->value->kind == YAML_LIST) {
            for (size_t i = 0; rc == 0 && i < e->value->count; i++) {
                rc = take_step(r, e->value->entries[i].value, out);
            }
        } else if (!yaml_is_extension(e->key)) {
            rc = yaml_wrong(
                &r->in, e->line,
                "unexpected \"%.40s\": a scenario consists of a name and a list of steps", e->key);
        }
        if (rc != 0) {
            return rc;
        }
    }
    return out->count > 0 ? 0 : yaml_wrong(&r->in, 1, "the scenario has no steps");
}

int scenario_parse(const char *file, struct blob text, struct scenario *ret, struct errmsg *em)
{
    struct reading r;
    *ret = (struct scenario){.name = "scenario"};
    int rc = yaml_file_parse(file, text, &r.in, em);
    if (rc == 0) {
        rc = take_all(&r, ret);
    }
    yaml_file_fini(&r.in);
    return rc;
}
