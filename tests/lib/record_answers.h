/* The format of tests/golden/answers_*.txt; record_answers.c describes it. */
#ifndef RAP_TESTS_RECORD_ANSWERS_H
#define RAP_TESTS_RECORD_ANSWERS_H

#include "authority/state/fsm.h"

/* Appends a tab, the kind of the command, its result code, and the reason of a refusal in brackets. */
void record_result(const struct fsm_result *result, struct buf *out);

#endif
