/* A scenario for `rap fault run`: what is broken when, and what must hold meanwhile. YAML; docs/operate/fault-injection.md describes it. */
#ifndef RAP_ADMIN_CLI_SCENARIO_H
#define RAP_ADMIN_CLI_SCENARIO_H

#include "base/buf.h"
#include "base/err.h"

#define SCENARIO_STEPS_MAX 64
#define SCENARIO_WORD_MAX 256

enum step_kind {
    STEP_INJECT, /* word: the kind of fault */
    STEP_CLEAR,
    STEP_WAIT,   /* ms */
    STEP_LEADER, /* word: here, elsewhere */
    STEP_STREAM, /* word: to whom; for so long */
    STEP_EXPECT,
};
enum expectation {
    EXPECT_LEADER,  /* a decision is taken within ms */
    EXPECT_REFUSED, /* none is taken here, and that is said, within ms */
    EXPECT_KEPT,    /* nothing acknowledged is lost */
    EXPECT_STREAM,  /* the stream that was opened came to its end */
};

struct scenario_step {
    enum step_kind kind;
    enum expectation expect;
    unsigned line;
    int64_t ms;
    bool one_way, force;
    char word[SCENARIO_WORD_MAX];
    char nodes[SCENARIO_WORD_MAX], from[SCENARIO_WORD_MAX]; /* names, or words like "leader" */
    char amount[32], lasts[32];
};
struct scenario {
    char name[SCENARIO_WORD_MAX];
    struct scenario_step steps[SCENARIO_STEPS_MAX];
    size_t count;
};

/* file: for messages, which begin with it and the line. -ERR_INVALID. */
int scenario_parse(const char *file, struct blob text, struct scenario *ret, struct errmsg *em);

#endif
