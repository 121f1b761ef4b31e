/* The YAML reader for every file that users write (docs/reference/configuration.md#yaml-files). It turns a text into a tree in which
 * aliases and merge keys are resolved and keys are unique. Every error starts with the file name and the line. */
#ifndef RAP_ADMIN_CLI_YAML_DOC_H
#define RAP_ADMIN_CLI_YAML_DOC_H

#include "base/buf.h"
#include "base/err.h"

#define YAML_DEPTH_MAX 32
/* The size of a file with its aliases expanded. Each value counts 16 bytes in addition to its text. */
#define YAML_EXPANDED_MAX_BYTES (16u << 20)

enum yaml_kind { YAML_NULL, YAML_TEXT, YAML_LIST, YAML_MAP };

struct yaml_entry {
    const char *key;   /* NULL in a list */
    size_t line;       /* of the key, the list item or the start of the document */
    size_t begin, end; /* of the value, as offsets into the file's `text` */
    const struct yaml_value *value;
};

struct yaml_value {
    enum yaml_kind kind;
    size_t line;
    char *text;         /* as typed, so 0755 and yes stay text; NULL in a list or map */
    bool blank;         /* a null that is written as `key:` with no value */
    bool plain;         /* written without quotes, and not as a block */
    bool single_quoted; /* written as 'text' */
    bool folded;        /* YAML may have replaced line breaks in the text with spaces */
    bool flow;          /* a list or map in brackets */
    struct yaml_entry *entries;
    size_t count;

    /* Private to the reader. */
    size_t depth, expanded_bytes;
    struct yaml_value *next_allocated;
};

struct yaml_file {
    const char *name;
    struct errmsg *em;
    struct buf text;             /* in UTF-8, with LF line ends */
    struct yaml_value documents; /* a list, without the empty documents */
    struct yaml_value *allocated;
};

/* Parses text in UTF-8 or UTF-16. Returns 0 or -ERR_INVALID. The caller calls yaml_file_fini in both cases, and keeps
 * `name` and `em` valid until then. */
int yaml_file_parse(const char *name, struct blob text, struct yaml_file *ret, struct errmsg *em);
void yaml_file_fini(struct yaml_file *f);

/* Sets the file's error message and returns -ERR_INVALID. */
PRINTF_LIKE(3, 4) int yaml_wrong(const struct yaml_file *f, size_t line, const char *fmt, ...);

/* For formats with one document. *ret is NULL if the file is empty. */
int yaml_only_document(const struct yaml_file *f, const struct yaml_value **ret);
/* Returns NULL if the map has no such key. */
const struct yaml_value *yaml_find(const struct yaml_value *map, const char *key);
/* Whether the value is null, [] or {}. */
bool yaml_is_empty(const struct yaml_value *v);
/* Whether the key starts with "x-". A format may ignore such keys, so that they can hold anchors. */
bool yaml_is_extension(const char *key);
/* Whether the text is a word such as None or false, which a user hardly means as a name. */
bool yaml_looks_like_keyword(const char *text);

/* These refuse a value of another kind, and name it as `what`. The text belongs to the file. */
int yaml_get_text(const struct yaml_file *f, const char *what, const struct yaml_value *v,
                  const char **ret);
int yaml_get_flag(const struct yaml_file *f, const char *what, const struct yaml_value *v,
                  bool *ret);

#endif
