/* Where the commands differ from the API's methods (decision 0181).
 *
 * In a command line, a word in capitals is a placeholder. Each table ends with NULL. */
#ifndef RAP_ADMIN_CLI_COMMANDS_FORMS_H
#define RAP_ADMIN_CLI_COMMANDS_FORMS_H

/* The first words of a method's name, and the words that its command has instead. The first row that matches applies. */
struct cli_method_name {
    const char *method;
    const char *command; /* NULL: the method has no command of its own */
};
extern const struct cli_method_name cli_method_names[];
/* A form is a way to type a command that runs another method. The command gets the operand, option or value that its
 * line adds. The first row that matches applies. */
struct cli_form {
    const char *target; /* Users cannot type this line, unless it is the `show` of the same noun. */
    const char *typed;
};
extern const struct cli_form cli_forms[];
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
/* Commands for other programs and for debugging RAP, which `rap help internals` lists in place of `rap help all`. */
extern const char *const cli_internal[];

#endif
