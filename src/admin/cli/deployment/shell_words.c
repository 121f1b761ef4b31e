#include "admin/cli/deployment/shell_words.h"

#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ_"
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define DIGITS "0123456789"
#define USE_A_SHELL "use `run: [/bin/sh, -c, '...']`"

struct splitter {
    const char *at;
    struct shell_words_options options;
    struct buf *out;
    struct errmsg *em;
};

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static const char *skip_continuations(const char *at)
{
    while (at[0] == '\\' && at[1] == '\n') {
        at += 2;
    }
    return at;
}

static int refuse_syntax(const struct splitter *s, char c, const char *meaning)
{
    return errmsg_set(s->em, -ERR_INVALID,
                      "%c %s in a shell, but no shell runs the command: put the text in single "
                      "quotes to pass it unchanged, or " USE_A_SHELL,
                      c, meaning);
}

static int refuse_unterminated(const struct splitter *s)
{
    return errmsg_set(s->em, -ERR_INVALID, "unterminated quote: add the closing quote");
}

/* Returns NULL for a character that has no special meaning outside quotes. */
static const char *special_meaning(char c)
{
    return c == '$'              ? "expands a variable"
           : c == '`'            ? "substitutes the output of a command"
           : c == '*'            ? "matches file names"
           : is_one_of(c, "<>")  ? "redirects input or output"
           : is_one_of(c, "|&;") ? "separates commands"
           : is_one_of(c, "()")  ? "groups commands"
                                 : NULL;
}

/* Refuses a backslash that was meant to continue the line, but escapes a space. */
static int check_backslash(const struct splitter *s)
{
    const size_t blanks = strspn(s->at + 1, " \t");
    if (blanks > 0 && s->options.folded) {
        return errmsg_set(s->em, -ERR_INVALID,
                          "YAML joins these lines, so a backslash cannot continue them: remove the "
                          "backslash, or start the block with |");
    }
    if (blanks > 0 && s->at[1 + blanks] == '\n') {
        return errmsg_set(s->em, -ERR_INVALID,
                          "a space follows the backslash at the end of a line: remove the space");
    }
    return 0;
}

static int read_single_quoted(struct splitter *s)
{
    const char *end = strchr(s->at + 1, '\'');
    if (end == NULL) {
        return refuse_unterminated(s);
    }
    buf_add(s->out, s->at + 1, (size_t)(end - s->at - 1));
    s->at = end + 1;
    return 0;
}

static int read_double_quoted(struct splitter *s)
{
    for (s->at = skip_continuations(s->at + 1); *s->at != '"';
         s->at = skip_continuations(s->at + 1)) {
        const char c = *s->at;
        if (c == '\0') {
            return refuse_unterminated(s);
        }
        if (c == '`' || (c == '$' && is_one_of(*skip_continuations(s->at + 1),
                                               UPPER LOWER DIGITS "{([@*#?-$!"))) {
            return refuse_syntax(s, c, special_meaning(c));
        }
        if (c == '\\' && s->options.folded && check_backslash(s) != 0) {
            return -ERR_INVALID;
        }
        s->at += c == '\\' && is_one_of(s->at[1], "$`\"\\");
        buf_add(s->out, s->at, 1);
    }
    s->at++;
    return 0;
}

static int read_escaped(struct splitter *s)
{
    if (s->at[1] == '\0') {
        return errmsg_set(s->em, -ERR_INVALID, "the text ends with a backslash: remove it");
    }
    const int rc = check_backslash(s);
    buf_add(s->out, s->at + 1, 1);
    s->at += 2;
    return rc;
}

static bool starts_ipv6_address(const char *at)
{
    const size_t len = strspn(at + 1, DIGITS "abcdefABCDEF:.");
    return at[1 + len] == ']' && memchr(at + 1, ':', len) != memrchr(at + 1, ':', len);
}

/* A shell passes a pattern unchanged if it matches no file. Options and URLs are not file names, so ? and [...] are
 * accepted in them. */
static bool may_be_file_name(const char *word)
{
    return word[0] != '-' && strstr(word, "://") == NULL;
}

/* `unquoted_len` is the length of the word before its first quote or backslash. */
static int check_program(const struct splitter *s, const char *word, size_t unquoted_len)
{
    static const char *const keywords[] = {"!",    "{",    "}",     "case", "do",  "done",
                                           "elif", "else", "esac",  "fi",   "for", "if",
                                           "in",   "then", "until", "while"};
    const size_t name_len = strspn(word, UPPER LOWER DIGITS);
    if (is_one_of(word[0], UPPER LOWER) && word[name_len] == '=' && name_len < unquoted_len) {
        return errmsg_set(
            s->em, -ERR_INVALID,
            "%.*s= sets a variable in a shell, but no shell runs the command: set the "
            "variable in `env`",
            (int)(name_len < 60 ? name_len : 60), word);
    }
    for (size_t i = 0; unquoted_len == SIZE_MAX && i < ARRAY_SIZE(keywords); i++) {
        if (strcmp(word, keywords[i]) == 0) {
            return errmsg_set(
                s->em, -ERR_INVALID,
                "\"%s\" is a shell keyword, but no shell runs the command: " USE_A_SHELL, word);
        }
    }
    return 0;
}

static int read_word(struct splitter *s, bool is_program)
{
    const size_t start = s->out->len;
    size_t unquoted_len = SIZE_MAX;
    bool in_brackets = false;
    char pattern = '\0';
    if (*s->at == '~') {
        return refuse_syntax(s, '~', "expands to a home directory");
    }
    for (; *s->at != '\0' && !is_one_of(*s->at, " \t\n"); s->at = skip_continuations(s->at)) {
        const char c = *s->at;
        if (special_meaning(c) != NULL) {
            return refuse_syntax(s, c, special_meaning(c));
        }
        if (is_one_of(c, "'\"\\")) {
            unquoted_len = unquoted_len == SIZE_MAX ? s->out->len - start : unquoted_len;
            const int rc = c == '\''  ? read_single_quoted(s)
                           : c == '"' ? read_double_quoted(s)
                                      : read_escaped(s);
            if (rc != 0) {
                return rc;
            }
            continue;
        }
        if (c == '?' || (c == ']' && in_brackets)) {
            pattern = c == '?' ? '?' : '[';
        }
        in_brackets = in_brackets || (c == '[' && !starts_ipv6_address(s->at));
        buf_add(s->out, s->at++, 1);
    }
    buf_add(s->out, "", 1);
    CHECK(s->out->err == 0);
    const char *word = (const char *)s->out->data + start;
    if (pattern != '\0' && may_be_file_name(word)) {
        return refuse_syntax(s, pattern, "matches file names");
    }
    return is_program ? check_program(s, word, unquoted_len) : 0;
}

int shell_words_split(const char *text, struct shell_words_options options, struct buf *out,
                      struct errmsg *em)
{
    struct splitter s = {.at = text, .options = options, .out = out, .em = em};
    bool has_words = false, command_ended = false;
    const char *word_end = NULL;
    while (*(s.at = skip_continuations(s.at)) != '\0') {
        if (is_one_of(*s.at, " \t\n")) {
            command_ended = command_ended || (*s.at == '\n' && has_words && options.command);
            s.at++;
        } else if (*s.at == '#') {
            /* Only a whole line is certainly a comment: `--channel #ops` is not meant as one. */
            if (options.folded ||
                (has_words && memchr(word_end, '\n', (size_t)(s.at - word_end)) == NULL)) {
                return errmsg_set(em, -ERR_INVALID,
                                  "# starts a comment in a shell, which would drop the words after "
                                  "it: quote the word, or remove the comment");
            }
            s.at += strcspn(s.at, "\n");
        } else if (command_ended) {
            return errmsg_set(em, -ERR_INVALID,
                              "a line break starts a second command at \"%.*s\": end the previous "
                              "line with a backslash, or " USE_A_SHELL,
                              (int)strcspn(s.at, " \t\n"), s.at);
        } else {
            const int rc = read_word(&s, options.command && !has_words);
            if (rc != 0) {
                return rc;
            }
            has_words = true;
            word_end = s.at;
        }
    }
    return 0;
}

struct blob shell_find_variable(const char *text)
{
    for (const char *at = text; (at = strchr(at, '$')) != NULL; at++) {
        if (at[1] == '{' && is_one_of(at[2], UPPER LOWER)) {
            const size_t len = 2 + strspn(at + 2, UPPER LOWER DIGITS);
            return blob_of(at, len + (at[len] == '}'));
        }
        const size_t len = 1 + strspn(at + 1, UPPER DIGITS);
        if (is_one_of(at[1], UPPER) && !is_one_of(at[len], LOWER)) {
            return blob_of(at, len);
        }
    }
    return blob_of(NULL, 0);
}
