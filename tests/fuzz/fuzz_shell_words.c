/* The splitter for `run` as text: quoting the words and splitting them again gives the same words. */
#include "fuzz/fuzz.h"

#include "admin/cli/deployment/shell_words.h"

static void put_quoted(struct blob words, struct buf *out)
{
    for (size_t i = 0; i < words.len; i++) {
        const char c = (char)words.data[i];
        buf_add_str(out, i == 0 || words.data[i - 1] == '\0' ? "'" : "");
        buf_add_str(out, c == '\0' ? "' " : c == '\'' ? "'\\''" : (char[]){c, '\0'});
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = xasprintf("%.*s", (int)size, size == 0 ? "" : (const char *)data);
    for (unsigned mode = 0; mode < 4; mode++) {
        struct shell_words_options options = {.command = (mode & 1) != 0,
                                              .folded = (mode & 2) != 0};
        struct errmsg em = ERRMSG_INIT;
        struct buf words, quoted, again;
        buf_init(&words, size + 1);
        buf_init(&quoted, 4 * size + 8);
        buf_init(&again, quoted.max);
        if (shell_words_split(text, options, &words, &em) == 0) {
            put_quoted(buf_blob(&words), &quoted);
            CHECK(shell_words_split(buf_cstr(&quoted), options, &again, &em) == 0);
            CHECK(blob_equal(buf_blob(&words), buf_blob(&again)));
        } else {
            CHECK(em.text[0] != '\0');
        }
        buf_fini(&words);
        buf_fini(&quoted);
        buf_fini(&again);
    }
    CHECK(shell_find_variable(text).len <= size);
    free(text);
    return 0;
}
