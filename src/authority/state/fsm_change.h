/* The columns of a row that the current entry has changed. */
#ifndef RAP_AUTHORITY_FSM_CHANGE_H
#define RAP_AUTHORITY_FSM_CHANGE_H

#include "authority/state/fsm_impl.h"

/* A reader at the value of the column. It is empty if the row is from before its table had the column. */
struct mp_reader fsm_change_column(struct fsm *f, const struct fsm_change *c, const char *column);
/* The id in the column; "" for NULL. */
const char *fsm_change_id(struct fsm *f, const struct fsm_change *c, const char *column,
                          char ret[UUID_TEXT_MAX]);

#endif
