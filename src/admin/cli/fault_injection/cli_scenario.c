#include "admin/cli/fault_injection/cli_scenario.h"

#include "admin/cli/cli_yaml.h"
#include "admin/cli/cli_yaml_doc.h"
#include "base/clock.h"
#include "base/text.h"

#define STREAM_MS_MAX 90000

struct reading {
    struct yaml_doc in;
};

static int take_text(const struct reading *r, const char *key, const yaml_node_t *v, char *out,
                     size_t size)
{
    if (v->type != YAML_SCALAR_NODE || v->data.scalar.length == 0 ||
        v->data.scalar.length >= size ||
        strlen((const char *)v->data.scalar.value) != v->data.scalar.length) {
        return yaml_wrong(&r->in, yaml_line(v),
                          "%s must be a single value of at most %zu characters", key, size - 1);
    }
    (void)snprintf(out, size, "%s", (const char *)v->data.scalar.value);
    return 0;
}

static int take_flag(const struct reading *r, const char *key, const yaml_node_t *v, bool *ret)
{
    char text[8];
    int rc = take_text(r, key, v, text, sizeof text);
    return rc != 0 || cli_yaml_flag(text, ret)
               ? rc
               : yaml_wrong(&r->in, yaml_line(v), "%s must be true or false", key);
}

/* "leader within 10s" */
static int take_expectation(const struct reading *r, const yaml_node_t *v, struct scenario_step *s)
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
        if (clock_parse_duration(within + strlen(" within "), &ms) != 0 || ms == 0) {
            return yaml_wrong(&r->in, yaml_line(v),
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
    return yaml_wrong(&r->in, yaml_line(v),
                      "unknown expectation \"%.80s\": use \"leader within T\", \"refused in the "
                      "minority\", \"nothing acknowledged is lost\" or \"streams survive\"%s%s",
                      text, best == NULL ? "" : "; did you mean ", best == NULL ? "" : best);
}

static int take_wait(const struct reading *r, const yaml_node_t *v, struct scenario_step *s)
{
    char text[32];
    int rc = take_text(r, "wait", v, text, sizeof text);
    return rc != 0 || clock_parse_duration(text, &s->ms) == 0
               ? rc
               : yaml_wrong(&r->in, yaml_line(v), "wait must be a duration such as 5s");
}

static int take_pair(const struct reading *r, const char *key, const yaml_node_t *v,
                     struct scenario_step *s, unsigned *acts)
{
    const struct {
        const char *key;
        char *out;
        size_t size;
    } texts[] = {{"nodes", s->nodes, sizeof s->nodes},
                 {"from", s->from, sizeof s->from},
                 {"amount", s->amount, sizeof s->amount},
                 {"for", s->lasts, sizeof s->lasts}};
    static const char *const words[] = {"inject", "clear",  "wait",
                                        "leader", "stream", "expect"}; /* enum step_kind */
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        if (strcmp(key, texts[i].key) == 0) {
            return take_text(r, key, v, texts[i].out, texts[i].size);
        }
    }
    if (strcmp(key, "one_way") == 0 || strcmp(key, "force") == 0) {
        return take_flag(r, key, v, strcmp(key, "force") == 0 ? &s->force : &s->one_way);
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
    return yaml_wrong(&r->in, yaml_line(v), "unknown step field \"%.64s\"", key);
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
    if (s->kind == STEP_STREAM &&
        (clock_parse_duration(s->lasts, &ms) != 0 || ms < 1000 || ms > STREAM_MS_MAX)) {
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

static int take_step(struct reading *r, const yaml_node_t *n, struct scenario *out)
{
    unsigned acts = 0;
    int rc = 0;
    if (n->type != YAML_MAPPING_NODE || out->count == SCENARIO_STEPS_MAX) {
        return yaml_wrong(&r->in, yaml_line(n),
                          "expected at most %d steps, each a mapping such as `- inject: partition`",
                          SCENARIO_STEPS_MAX);
    }
    struct scenario_step *s = &out->steps[out->count++];
    s->line = (unsigned)yaml_line(n);
    for (const yaml_node_pair_t *p = n->data.mapping.pairs.start;
         rc == 0 && p < n->data.mapping.pairs.top; p++) {
        char key[64];
        rc = take_text(r, "a key", yaml_at(&r->in, p->key), key, sizeof key);
        rc = rc != 0 ? rc : take_pair(r, key, yaml_at(&r->in, p->value), s, &acts);
    }
    rc = rc != 0 ? rc : check_step(r, s, acts);
    return rc != 0 ? rc : check_stream(r, out, s);
}

static int take_all(struct reading *r, struct scenario *out)
{
    const yaml_node_t *root = yaml_document_get_root_node(&r->in.doc);
    if (root == NULL || root->type != YAML_MAPPING_NODE) {
        return yaml_wrong(&r->in, 1, "a scenario must have a name and steps");
    }
    for (const yaml_node_pair_t *p = root->data.mapping.pairs.start;
         p < root->data.mapping.pairs.top; p++) {
        const yaml_node_t *v = yaml_at(&r->in, p->value);
        char key[64];
        int rc = take_text(r, "a key", yaml_at(&r->in, p->key), key, sizeof key);
        if (rc == 0 && strcmp(key, "name") == 0) {
            rc = take_text(r, key, v, out->name, sizeof out->name);
        } else if (rc == 0 && strcmp(key, "steps") == 0 && v->type == YAML_SEQUENCE_NODE) {
            for (const yaml_node_item_t *i = v->data.sequence.items.start;
                 rc == 0 && i < v->data.sequence.items.top; i++) {
                rc = take_step(r, yaml_at(&r->in, *i), out);
            }
        } else if (rc == 0) {
            rc = yaml_wrong(
                &r->in, yaml_line(v),
                "unexpected \"%.40s\": a scenario consists of a name and a list of steps", key);
        }
        if (rc != 0) {
            return rc;
        }
    }
    return out->count > 0 ? 0 : yaml_wrong(&r->in, 1, "the scenario has no steps");
}

int scenario_parse(const char *file, struct blob text, struct scenario *ret, struct errmsg *em)
{
    struct reading r = {.in = {.file = file, .em = em}};
    yaml_parser_t parser;
    struct buf copy;
    *ret = (struct scenario){.name = "scenario"};
    buf_init(&copy, text.len + 1);
    buf_add(&copy, text.data, text.len);
    int rc = cli_yaml_refuse_tabs(file, copy.data, copy.len, em);
    if (rc != 0) {
        buf_fini(&copy);
        return rc;
    }
    CHECK(yaml_parser_initialize(&parser));
    yaml_parser_set_input_string(&parser, copy.data, copy.len);
    rc = yaml_load(&r.in, &parser);
    if (rc == 0) {
        rc = take_all(&r, ret);
        yaml_document_delete(&r.in.doc);
    }
    yaml_parser_delete(&parser);
    buf_fini(&copy);
    return rc;
}
