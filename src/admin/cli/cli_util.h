/* Short cuts that the command files share. */
#ifndef RAP_ADMIN_CLI_UTIL_H
#define RAP_ADMIN_CLI_UTIL_H

#include "admin/cli/client.h"
#include "admin/cli/out.h"
#include "base/text.h"

#define CLI_PATH_MAX 16384

/* A body under construction: util_body_begin, mp_doc_str(&b->w, &b->d, ...), util_body_end. */
struct util_body {
    struct buf bytes;
    struct mp_writer w;
    struct mp_doc d;
};
void util_body_begin(struct util_body *b);
struct blob util_body_end(struct util_body *b);
void util_body_fini(struct util_body *b);
/* "force": true when --force was given. */
void util_put_force(struct cli *c, struct util_body *b);
/* An option that may be given many times, as a list; nothing when it was not given. */
void util_put_list(struct cli *c, struct util_body *b, const char *option, const char *key);

/* "/v1/nodes/" + value + suffix; suffix may be "". The caller ends path with buf_fini. */
void util_path(struct buf *path, const char *prefix, const char *value, const char *suffix);

/* Whether an item with "node_id" and "name" or "node_name" is what the user typed: as the API finds nodes. */
bool util_is_called(struct blob item, const char *wanted);

/* The columns of a method's answer: how many. */
size_t cli_method_cols(const struct method *m, struct out_col ret[OUT_COLS_MAX]);

/* "localhost:22", "127.0.0.1", "[::1]:80". */
bool cli_is_loopback(const char *target);

/* What the options of this command say, as the method has them in its body. Exit code. */
int util_put_options(struct cli *c, const struct method *m, struct util_body *body);

/* Prints the success message of a change, a sentence that names the operands: "Deleted resource db." --wide also
 * prints the answer. With JSON output or --dry-run, the answer replaces the message. */
void util_done(struct cli *c, struct blob doc, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* As util_done, with the method's `.done` template. operands: in the order of the method's operand fields. */
void util_method_done(struct cli *c, const struct method *m, const char *const *operands,
                      struct blob doc);
/* Says the "warnings" of an answer on standard error; util_done does, too. */
void util_warnings(struct cli *c, struct blob doc);
/* Sends a mutation, and reports success as util_done does. */
int util_mutate(struct cli *c, const char *method, struct buf *path, struct blob body,
                const char *fmt, ...) PRINTF_LIKE(5, 6);
/* GET into doc (initialised here, ended by the caller, on errors too). */
int util_fetch(struct cli *c, const char *prefix, const char *value, struct buf *doc);
/* The cluster of the daemon that answers. */
int util_own_cluster(struct cli *c, struct uuid *ret);

/* What node.crt below a data directory says, for a node that may not run. False: there is none. */
bool cli_read_identity(const char *dir, struct pki_cert *ret);

/* A token's text, from what the cluster answered and our secret (cli_token.c). Exit code. */
int cli_token_text(struct cli *c, struct blob answer, const uint8_t secret[32], struct buf *out);

/* `rap cluster update --faults allow|forbid` (cli_fault.c). */
int cli_fault_allow(struct cli *c, const char *word);

/* --name as a node has it; a host's name (Web1.example.org) is turned into one, which is said. NULL: none
 * was given. What is neither comes back as it is, to be refused. */
const char *util_node_name(struct cli *c, char buf[TEXT_NAME_MAX + 1]);

/* As cli_get_count, but 0 is a number too. */
int util_get_number(struct cli *c, const char *name, int64_t *ret);

/* Warns of what the cluster loses with the node of this document. */
void util_note_sole_provider(struct cli *c, struct blob node);

#endif
