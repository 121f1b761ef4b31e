#include "fuzz/login/login.h"

#include "base/text.h"

/* For one text with all that it refers to. Functions sign, and a template can refer to itself. */
#define FUNCTION_CALLS_MAX 12

static struct placeholder {
    char *tag;
    struct buf value;
    placeholder_fn *write;
} placeholders[64];
static size_t placeholder_count;
static struct buf defaults[TEMPLATE_COUNT], templates[TEMPLATE_COUNT];

static void replace(struct buf *b, struct blob text)
{
    buf_fini(b);
    buf_init(b, TEXT_MAX_BYTES);
    buf_add(b, text.data, text.len);
}

static struct placeholder *add_placeholder(const char *name)
{
    CHECK(placeholder_count < ARRAY_SIZE(placeholders));
    placeholders[placeholder_count].tag = xasprintf("<%s>", name);
    return &placeholders[placeholder_count++];
}

void define_function(const char *name, placeholder_fn *write)
{
    add_placeholder(name)->write = write;
}

void define_bytes(const char *name, struct blob value)
{
    replace(&add_placeholder(name)->value, value);
}

void define_hex(const char *name, struct blob value)
{
    char *hex = xmalloc(2 * value.len + 1);
    hex_encode(value.data, value.len, hex);
    define_bytes(name, blob_str(hex));
    free(hex);
}

void template_set(enum template_id t, struct blob text)
{
    replace(&templates[t], text);
}

void template_set_default(enum template_id t, struct blob text)
{
    replace(&defaults[t], text);
    template_set(t, text);
}

void template_set_default_json(enum template_id t, const char *text)
{
    char *json = cluster_double_quotes(text);
    template_set_default(t, blob_str(json));
    free(json);
}

void templates_reset(void)
{
    for (size_t t = 0; t < TEMPLATE_COUNT; t++) {
        replace(&templates[t], buf_blob(&defaults[t]));
    }
}

static const struct placeholder *placeholder_at(const uint8_t *text, size_t len)
{
    for (size_t i = 0; text[0] == '<' && i < placeholder_count; i++) {
        const char *tag = placeholders[i].tag;
        if (strlen(tag) <= len && memcmp(text, tag, strlen(tag)) == 0) {
            return &placeholders[i];
        }
    }
    return NULL;
}

void expand_text(struct blob text, struct buf *out)
{
    static unsigned depth, calls;
    if (depth++ == 0) {
        calls = 0;
    }
    for (size_t at = 0; at < text.len;) {
        const struct placeholder *p = placeholder_at(text.data + at, text.len - at);
        if (p == NULL) {
            buf_add(out, text.data + at, 1);
        } else if (p->write == NULL) {
            buf_add(out, p->value.data, p->value.len);
        } else if (calls++ < FUNCTION_CALLS_MAX) {
            p->write(out);
        }
        at += p == NULL ? 1 : strlen(p->tag);
    }
    depth--;
}

void expand_template(enum template_id t, struct buf *out)
{
    expand_text(buf_blob(&templates[t]), out);
}
