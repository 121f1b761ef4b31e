/* The input of fuzz_ssh_answer is a script. Each step replaces one part of a valid answer, which is verified at the end. */
#ifndef RAP_TESTS_FUZZ_SSH_ANSWER_INPUT_H
#define RAP_TESTS_FUZZ_SSH_ANSWER_INPUT_H

#include "fuzz/support/script.h"
#include "lib/ssh_scene.h"

/* A step's action. Each part comes after those that it contains. */
enum answer_part {
    PART_LEASE, /* A quorum signs it. */
    PART_ASK,   /* The device signs it. */
    PART_LOG,
    PART_CONFIG,
    PART_DOC,
    PART_PROOF,
    PART_ANSWER,
    PART_COUNT
};

/* The bits of the last step's argument, which change sshd's question. */
enum question_flag {
    OTHER_ACCOUNT = 1,
    OTHER_KEY = 2,
    RESTRICTED_KEY = 4,
    AFTER_LEASE = 8,
    OLD_ANCHOR = 16, /* It has the first root and no authority set. */
};

struct valid_answer {
    struct ssh_scene *scene;
    struct buf old_anchor, anchor, parts[PART_COUNT];
};

/* The same in every process. */
const struct valid_answer *valid_answer(void);

#endif
