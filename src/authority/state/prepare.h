/* What the leader makes of a request: the body of a command, by the command's own row (command.h). It reads the applied state
 * and the arguments of the call, and decides times and ids. */
#ifndef RAP_AUTHORITY_PREPARE_H
#define RAP_AUTHORITY_PREPARE_H

#include "authority/state/fsm.h"
#include "authority/state/tenant_view.h"

struct method;

/* Ids are no secrets: one question to the kernel, which costs as much as a tenth of a command, is enough for many. */
struct new_ids {
    uint8_t random[240];
    size_t left;
};

struct prepare {
    struct fsm *fsm;
    struct new_ids *ids;
    struct blob args; /* a document; keys as method_key has them */
    int64_t now_ms;
    struct tenant tenant; /* in whose view names are resolved */
    struct errmsg *em;
    struct prepare_memory *memory; /* of texts that stand in no argument */

    /* For what needs more than the state (api/ops_impl.h): */
    struct authority *a;
    const struct op_input *in;
    struct op_prepared *out;
};

struct uuid prepare_id(const struct prepare *p);
/* A text argument as a view into the arguments; empty when absent. */
struct blob prepare_text(const struct prepare *p, const char *key);
/* enum cmd_switch of a flag: absent is SWITCH_KEEP. */
uint64_t prepare_switch(const struct prepare *p, const char *key);
/* Room for so many bytes until the command is encoded. */
void *prepare_memory(struct prepare *p, size_t len);
int prepare_too_long(const struct prepare *p, const char *key, size_t max);
/* -ERR_INVALID when it is empty. */
int prepare_reason_given(const struct prepare *p, struct blob reason);

/* Refuses arguments that came with a level above `known` and that of the state: a leader that knows no more would overlook them.
 * Needs fsm, args and em of p. */
int prepare_check_known(struct prepare *p, const struct method *m, uint64_t kind, unsigned known);

/* The encoded body of the command `kind` that the method asks for. */
int prepare_command(struct prepare *p, const struct method *m, uint64_t kind, struct buf *ret_body);

/* Whether that command will need step-up authentication. A name that resolves to nothing is no error here, so the answer does not
 * disclose which names exist. Needs fsm, ids, args, now_ms and em of p. */
int prepare_step_up_applies(struct prepare *p, const struct method *m, uint64_t kind, bool *ret);

#endif
