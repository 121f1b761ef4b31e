/* Each concept has one spelling in help, completions, messages and the manual (decision 0181). The spellings of earlier
 * releases keep working. tools/spellings.py reads these tables, and tools/check_manual rejects the old spellings.
 *
 * In a command line, a word in capitals is a placeholder. Each table ends with NULL. */
#ifndef RAP_ADMIN_CLI_COMMANDS_FORMS_H
#define RAP_ADMIN_CLI_COMMANDS_FORMS_H

struct cli_spelling {
    const char *old, *kept;
};

/* The first words of a command or method, and their replacement. The first row that matches applies. */
extern const struct cli_spelling cli_renamed[];
/* The kept command line runs the old command, which stays in the command table and is hidden. The kept command gets the
 * operand, option or value that its line adds. The first row that matches applies. */
extern const struct cli_spelling cli_forms[];
/* The options that only forms have. */
struct cli_form_option {
    const char *name, *help;
};
extern const struct cli_form_option cli_form_options[];
/* Commands whose method's summary does not cover their forms. */
struct cli_form_summary {
    const char *command, *summary;
};
extern const struct cli_form_summary cli_form_summaries[];
/* Hidden commands and options whose work another command already does. A row with an option hides only that option. */
extern const struct cli_spelling cli_replaced[];
/* Commands for other programs and for debugging RAP, which `rap help internals` lists in place of `rap help all`. */
extern const char *const cli_internal[];

#endif
