/* Files in YAML that name several things: what is wrong with one is said with the file's name and the line. */
#ifndef RAP_ADMIN_CLI_YAML_DOC_H
#define RAP_ADMIN_CLI_YAML_DOC_H

#include "base/err.h"

#include <yaml.h>

struct yaml_doc {
    const char *file; /* for messages */
    yaml_document_t doc;
    struct errmsg *em;
};

/* -ERR_INVALID. */
PRINTF_LIKE(3, 4) int yaml_wrong(const struct yaml_doc *d, size_t line, const char *fmt, ...);
/* Loads the next document of the text into d->doc. After 0 the caller calls yaml_document_delete. At the end of the
 * text the document has no root. */
int yaml_load(struct yaml_doc *d, yaml_parser_t *parser);
size_t yaml_line(const yaml_node_t *n);
const yaml_node_t *yaml_at(struct yaml_doc *d, int index);

#endif
