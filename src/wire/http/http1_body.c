/* Finds the end of a message body. The lines between chunks (RFC 9112 section 7.1) are checked byte by byte, because the caller
 * forwards each byte before the next one has arrived. */
#include "wire/http/http1.h"

#define SIZE_DIGITS_MAX 15
#define SIZE_LINE_MAX 4096

enum chunk_state {
    AT_SIZE,
    AT_PADDING,   /* of a response: blanks after the size */
    AT_IGNORED,   /* of a response: extensions, which are not forwarded */
    AT_EXTENSION, /* after ";" */
    AT_EXTENSION_NAME,
    AT_EXTENSION_VALUE, /* after "=" */
    AT_EXTENSION_TOKEN,
    AT_EXTENSION_QUOTED,
    AT_EXTENSION_END, /* after the closing quote */
    AT_SIZE_LF,
    AT_DATA,
    AT_DATA_CR,
    AT_DATA_LF,
    AT_TRAILER_NAME,
    AT_TRAILER_VALUE,
    AT_TRAILER_LF,
    AT_LAST_LF,
    AT_ERROR,
};

void http1_body_begin(const struct http1_head *h, struct http1_body *ret)
{
    *ret = (struct http1_body){.framing = h->framing,
                               .left = h->framing == HTTP1_LENGTH ? h->length : 0,
                               .over = h->framing == HTTP1_NO_BODY,
                               .is_response = h->status != 0};
}

static int hex_of(uint8_t c)
{
    return c >= '0' && c <= '9'   ? c - '0'
           : c >= 'a' && c <= 'f' ? c - 'a' + 10
           : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                  : -1;
}

static bool is_token_byte(uint8_t c)
{
    return http1_is_token(blob_of(&c, 1));
}

/* The state after a size or a complete extension. */
static enum chunk_state after_item(const struct http1_body *b, uint8_t c)
{
    if (c == '\r') {
        return AT_SIZE_LF;
    }
    if (c == ';') {
        return b->is_response ? AT_IGNORED : AT_EXTENSION;
    }
    return b->is_response && (c == ' ' || c == '\t') ? AT_PADDING : AT_ERROR;
}

static enum chunk_state read_size(struct http1_body *b, uint8_t c)
{
    const int digit = hex_of(c);
    if (digit < 0) {
        return b->line > 1 ? after_item(b, c) : AT_ERROR;
    }
    b->left = b->left * 16 + (unsigned)digit;
    return b->line <= SIZE_DIGITS_MAX ? AT_SIZE : AT_ERROR;
}

/* `left` is the length of the name so far. Some parsers would apply a framing field in the trailer to the message. */
static enum chunk_state read_trailer_name(struct http1_body *b, uint8_t c)
{
    if (is_token_byte(c)) {
        if (b->left < sizeof b->name) {
            b->name[b->left++] = c;
        }
        b->has_trailer = true;
        return AT_TRAILER_NAME;
    }
    const struct blob name = blob_of(b->name, (size_t)b->left);
    b->left = 0;
    if (name.len == 0) {
        return c == '\r' ? AT_LAST_LF : AT_ERROR;
    }
    return c == ':' && !http1_is_framing_field(name) ? AT_TRAILER_VALUE : AT_ERROR;
}

static enum chunk_state next_state(struct http1_body *b, uint8_t c)
{
    const enum chunk_state at = b->at;
    switch (at) {
        case AT_SIZE:
            return read_size(b, c);
        case AT_PADDING:
        case AT_EXTENSION_END:
            return after_item(b, c);
        case AT_IGNORED:
            return c == '\r' ? AT_SIZE_LF : c == '\0' ? AT_ERROR : at;
        case AT_EXTENSION:
            return is_token_byte(c) ? AT_EXTENSION_NAME : AT_ERROR;
        case AT_EXTENSION_NAME:
            return c == '=' ? AT_EXTENSION_VALUE : is_token_byte(c) ? at : after_item(b, c);
        case AT_EXTENSION_VALUE:
            return c == '"'           ? AT_EXTENSION_QUOTED
                   : is_token_byte(c) ? AT_EXTENSION_TOKEN
                                      : AT_ERROR;
        case AT_EXTENSION_TOKEN:
            return is_token_byte(c) ? at : after_item(b, c);
        case AT_EXTENSION_QUOTED: /* Parsers disagree about whether a backslash escapes the quote. */
            return c == '"' ? AT_EXTENSION_END : c == '\\' || http1_is_control(c) ? AT_ERROR : at;
        case AT_SIZE_LF:
            b->line = 0;
            return c != '\n' ? AT_ERROR : b->left > 0 ? AT_DATA : AT_TRAILER_NAME;
        case AT_DATA_CR:
            return c == '\r' ? AT_DATA_LF : AT_ERROR;
        case AT_DATA_LF:
            b->line = 0;
            return c == '\n' ? AT_SIZE : AT_ERROR;
        case AT_TRAILER_NAME:
            return read_trailer_name(b, c);
        case AT_TRAILER_VALUE:
            return c == '\r' ? AT_TRAILER_LF : http1_is_control(c) ? AT_ERROR : at;
        case AT_TRAILER_LF:
            return c == '\n' ? AT_TRAILER_NAME : AT_ERROR;
        case AT_LAST_LF:
            b->over = c == '\n';
            return b->over ? at : AT_ERROR;
        case AT_DATA:
        case AT_ERROR:
            break;
    }
    return AT_ERROR;
}

static bool step(struct http1_body *b, uint8_t c, struct buf *out)
{
    const size_t limit = b->at < AT_DATA ? SIZE_LINE_MAX : HTTP1_HEAD_MAX;
    b->at = ++b->line <= limit ? next_state(b, c) : AT_ERROR;
    if (out != NULL && b->at != AT_PADDING && b->at != AT_IGNORED && b->at != AT_ERROR) {
        buf_add(out, &c, 1);
    }
    return b->at != AT_ERROR;
}

static bool lacks_cr(const struct http1_body *b, uint8_t c)
{
    return b->is_response && c == '\n' && b->at != AT_SIZE_LF && b->at != AT_DATA_LF &&
           b->at != AT_TRAILER_LF && b->at != AT_LAST_LF;
}

int http1_body_copy(struct http1_body *b, struct blob in, struct buf *out, struct blob *ret,
                    size_t *ret_taken)
{
    size_t i = 0;
    *ret = blob_of(NULL, 0);
    *ret_taken = 0;
    while (b->framing == HTTP1_CHUNKED && b->at != AT_DATA && !b->over && i < in.len) {
        const uint8_t c = in.data[i++];
        if ((lacks_cr(b, c) && !step(b, '\r', out)) || !step(b, c, out)) {
            return -ERR_MALFORMED;
        }
    }
    size_t n = in.len - i;
    if (!b->over && n > 0) {
        n = b->framing != HTTP1_TO_END && n > b->left ? (size_t)b->left : n;
        *ret = blob_of(in.data + i, n);
        i += n;
        b->left -= b->framing != HTTP1_TO_END ? n : 0;
        if (b->left == 0 && b->framing == HTTP1_CHUNKED) {
            b->at = AT_DATA_CR;
        }
        b->over = b->left == 0 && b->framing == HTTP1_LENGTH;
    }
    if (out != NULL) {
        buf_add(out, ret->data, ret->len);
    }
    *ret_taken = i;
    return 0;
}

int http1_body_take(struct http1_body *b, struct blob in, struct blob *ret, size_t *ret_taken)
{
    return http1_body_copy(b, in, NULL, ret, ret_taken);
}
