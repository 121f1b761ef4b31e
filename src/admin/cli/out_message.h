/* The success message of a command, expanded from the `.done` template of its method.
 *
 *     {user}           the request's field `user`, as it was typed; a flag expands to nothing
 *     {answer.login}   the answer's field `login`
 *     [A|B|C]          the first alternative whose placeholders all have values, or nothing
 *
 * Brackets do not nest. A placeholder for an optional field must be in brackets:
 *
 *     "Created node group {name}[ in group {parent}]."
 *     "[{withdraw}Withdrew the verification of|Verified] capability {capability}."
 */
#ifndef RAP_ADMIN_OUT_MESSAGE_H
#define RAP_ADMIN_OUT_MESSAGE_H

#include "admin/cli/cli_priv.h"

/* Enough for CLI_MORE_MAX names in one message. */
#define OUT_MESSAGE_MAX 32768

/* Appends the message to ret. operands are in the order of the method's operand fields, and options come from c.
 * Outside brackets, a field that the answer lacks expands to "(unknown)". */
void out_message(const struct cli *c, const struct method *m, const char *const *operands,
                 struct blob answer, struct buf *ret);

#endif
