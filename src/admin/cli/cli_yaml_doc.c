#include "admin/cli/cli_yaml_doc.h"

#include <stdarg.h>

int yaml_wrong(const struct yaml_doc *d, size_t line, const char *fmt, ...)
{
    char text[400];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    return errmsg_set(d->em, -ERR_INVALID, "%s:%zu: %s", d->file, line, text);
}

int yaml_load(struct yaml_doc *d, yaml_parser_t *parser)
{
    if (yaml_parser_load(parser, &d->doc)) {
        return 0;
    }
    return yaml_wrong(d, parser->problem_mark.line + 1, "%s%s%s",
                      parser->problem == NULL ? "invalid YAML" : parser->problem,
                      parser->context == NULL ? "" : " ",
                      parser->context == NULL ? "" : parser->context);
}

size_t yaml_line(const yaml_node_t *n)
{
    return n->start_mark.line + 1;
}

const yaml_node_t *yaml_at(struct yaml_doc *d, int index)
{
    return yaml_document_get_node(&d->doc, index);
}
