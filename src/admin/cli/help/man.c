/* The man page. */
#include "admin/cli/help/help.h"

#include "package/build.h"

#include <ctype.h>

/* In roff, a dot or quote at the start of a line is a request, and a bare '-' is a hyphen. */
static void put_escaped(FILE *out, const char *text)
{
    for (const char *p = text; *p != '\0'; p++) {
        if ((p == text || p[-1] == '\n') && (*p == '.' || *p == '\'')) {
            fputs("\\&", out);
        }
        if (*p == '-' || *p == '\\') {
            fputs(*p == '-' ? "\\-" : "\\e", out);
        } else {
            fputc(*p, out);
        }
    }
}

static void put_section(FILE *out, const char *title)
{
    fputs(".SH ", out);
    for (const char *p = title; *p != '\0'; p++) {
        fputc(toupper((unsigned char)*p), out);
    }
    fputc('\n', out);
}

static void put_command(FILE *out, const char *name, const char *usage)
{
    (void)name;
    fputs(".SS ", out);
    put_escaped(out, usage);
    fputc('\n', out);
}

static void put_paragraph(FILE *out, const char *text)
{
    fputs(".PP\n", out);
    put_escaped(out, text);
    fputc('\n', out);
}

static void put_label(FILE *out, const char *text)
{
    fprintf(out, ".PP\n%s:\n", text);
}

static void put_term(FILE *out, const char *term, const char *meaning)
{
    fputs(".TP\n\\fB", out);
    put_escaped(out, term);
    fputs("\\fR\n", out);
    put_escaped(out, meaning);
    fputc('\n', out);
}

static void put_code(FILE *out, const char *lines)
{
    fputs(".RS\n.nf\n", out);
    put_escaped(out, lines);
    fputs(".fi\n.RE\n", out);
}

void help_generate_man(FILE *out)
{
    static const struct help_format man = {.section = put_section,
                                           .command = put_command,
                                           .paragraph = put_paragraph,
                                           .label = put_label,
                                           .term = put_term,
                                           .code = put_code};
    fprintf(out, ".TH RAP 1 \"\" \"rap %s\" \"User Commands\"\n", build_version());
    fputs(".SH NAME\nrap \\- secure access to private hosts and services\n"
          ".SH SYNOPSIS\n\\fBrap\\fR \\fINOUN\\fR [\\fIVERB\\fR] [\\fIOPERANDS\\fR] "
          "[\\fIOPTIONS\\fR]\n",
          out);
    help_put_reference(&man, out);
    put_section(out, "Files");
    put_term(out, CLI_DATA_DIR, "The data directory");
    put_term(out, CLI_DATA_DIR "/rap.sock", "The local API socket");
    put_term(out, CLI_SERVICE_CONFIG, "The configuration file of the service");
}
