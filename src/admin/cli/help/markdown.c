/* The CLI reference of the manual. */
#include "admin/cli/help/help.h"

#include <ctype.h>

#define COLUMNS 120
#define PARAGRAPH_MAX_BYTES 8192

/* Escapes the characters that Markdown would interpret outside code spans. */
static void put_text(FILE *out, const char *text, struct help_margins margins)
{
    bool in_code = false;
    AUTO_BUF(escaped, PARAGRAPH_MAX_BYTES);
    for (const char *p = text; *p != '\0'; p++) {
        in_code = in_code != (*p == '`');
        if (!in_code && strchr("*<[\\", *p) != NULL) {
            buf_add_str(&escaped, "\\");
        }
        buf_add(&escaped, p, 1);
    }
    CHECK(escaped.err == 0);
    help_put_wrapped(out, buf_cstr(&escaped), margins);
}

static void put_section(FILE *out, const char *title)
{
    fprintf(out, "\n## %s\n", title);
}

static void put_command(FILE *out, const char *name, const char *usage)
{
    fprintf(out, "\n### rap %s\n\n```text\n%s\n```\n", name, usage);
}

static void put_paragraph(FILE *out, const char *text)
{
    fputc('\n', out);
    put_text(out, text, (struct help_margins){.columns = COLUMNS});
}

static void put_label(FILE *out, const char *text)
{
    fprintf(out, "\n%s:\n\n", text);
}

static void put_term(FILE *out, const char *term, const char *meaning)
{
    char *item = xasprintf("- `%s`: %s", term, meaning);
    put_text(out, item, (struct help_margins){.indent = 2, .columns = COLUMNS});
    free(item);
}

static void put_code(FILE *out, const char *lines)
{
    fprintf(out, "```sh\n%s```\n", lines);
}

/* Prints a link to the heading with this title, followed by an optional command. */
static void put_contents_entry(FILE *out, const char *title, const char *topic)
{
    fprintf(out, "- [%s](#", title);
    for (const char *p = title; *p != '\0'; p++) {
        if (isalnum((unsigned char)*p) || *p == ' ' || *p == '-') {
            fputc(*p == ' ' ? '-' : tolower((unsigned char)*p), out);
        }
    }
    fputc(')', out);
    if (topic != NULL) {
        fprintf(out, " (`rap help %s`)", topic);
    }
    fputc('\n', out);
}

void help_generate_markdown(FILE *out)
{
    static const struct help_format markdown = {.section = put_section,
                                                .command = put_command,
                                                .paragraph = put_paragraph,
                                                .label = put_label,
                                                .term = put_term,
                                                .code = put_code};
    fputs("# CLI reference\n\n"
          "<!-- Do not edit. `rap completion markdown` generates this page from the command table. "
          "-->\n\n"
          "This page describes every `rap` command. `rap help` and `man rap` show the same text.\n",
          out);
    put_label(out, "Commands");
    for (const struct help_section *section = help_sections; section->title != NULL; section++) {
        put_contents_entry(out, section->title, NULL);
    }
    put_label(out, "Topics");
    for (const struct help_topic *topic = help_topics; topic->name != NULL; topic++) {
        put_contents_entry(out, topic->title, topic->name);
    }
    help_put_reference(&markdown, out);
}
