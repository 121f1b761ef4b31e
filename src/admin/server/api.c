#include "admin/server/api.h"

#include "json/json.h"
#include "base/clock.h"
#include "base/text.h"
#include "wire/limits.h"
#include "wire/messages/person_msg.h"
#include "wire/mp.h"

static int fault_set(struct api_fault *f, int rc, int status, const char *pointer, const char *fmt,
                     ...) PRINTF_LIKE(5, 6);
static int fault_set(struct api_fault *f, int rc, int status, const char *pointer, const char *fmt,
                     ...)
{
    va_list ap;
    f->status = status;
    f->code = err_slug(rc);
    (void)snprintf(f->pointer, sizeof f->pointer, "%s", pointer);
    va_start(ap, fmt);
    (void)vsnprintf(f->em.text, sizeof f->em.text, fmt, ap);
    va_end(ap);
    return rc;
}

bool api_unescape(struct blob in, bool plus_is_space, char *out, size_t out_size)
{
    size_t n = 0;
    for (size_t i = 0; i < in.len; i++) {
        char c = (char)in.data[i];
        if (c == '%') {
            if (in.len - i < 3) {
                return false;
            }
            char pair[3] = {(char)in.data[i + 1], (char)in.data[i + 2], '\0'};
            uint8_t byte;
            if (hex_decode(pair, &byte, 1) != 0) {
                return false;
            }
            c = (char)byte;
            i += 2;
        } else if (c == '+' && plus_is_space) {
            c = ' ';
        }
        if (n + 1 >= out_size) {
            return false;
        }
        out[n++] = c;
    }
    out[n] = '\0';
    return text_is_clean(out, n);
}

enum fit { FITS, FITS_BADLY, FITS_NOT };

/* Puts the value of "{id}" in ret_id. FITS_BADLY: the path has the shape, but that value is not
 * acceptable. */
static enum fit path_fit(const char *template, struct blob path, char *ret_id, size_t size)
{
    const char *p = (const char *)path.data;
    const char *end = p + path.len;
    enum fit fit = FITS;
    while (*template != '\0') {
        if (*template != '{') {
            if (p == end || *p != *template) {
                return FITS_NOT;
            }
            p++;
            template ++;
            continue;
        }
        const char *stop = memchr(p, '/', (size_t)(end - p));
        stop = stop == NULL ? end : stop;
        if (stop == p) {
            return FITS_NOT;
        }
        if (!api_unescape(blob_of(p, (size_t)(stop - p)), false, ret_id, size)) {
            fit = FITS_BADLY;
        }
        p = stop;
        template = strchr(template, '}') + 1;
    }
    return p == end ? fit : FITS_NOT;
}

static bool verb_is(const struct method *m, const char *verb)
{
    /* HEAD is GET without the body, which the server leaves out by itself (RFC 9110 9.3.2). */
    bool head = strcmp(verb, "HEAD") == 0 && strcmp(m->http, "GET") == 0;
    return head || strcmp(verb, m->http) == 0;
}

static int find_method(const char *verb, struct blob path, const struct method **ret, char *id,
                       size_t id_size, struct api_fault *f)
{
    bool any = false;
    f->allow[0] = '\0';
    for (const struct method *m = methods; m->name != NULL; m++) {
        enum fit fit = path_fit(m->path, path, id, id_size);
        if (fit == FITS_NOT) {
            continue;
        }
        if (fit == FITS_BADLY) {
            return fault_set(f, -ERR_INVALID, 400, "", "the path has invalid encoding");
        }
        if (verb_is(m, verb)) {
            *ret = m;
            return 0;
        }
        any = true;
        size_t n = strlen(f->allow);
        (void)snprintf(f->allow + n, sizeof f->allow - n, "%s%s", n == 0 ? "" : ", ",
                       strcmp(m->http, "GET") == 0 ? "GET, HEAD" : m->http);
    }
    if (!any) {
        return fault_set(f, -ERR_NOT_FOUND, 404, "", "unknown API path");
    }
    (void)fault_set(f, -ERR_UNSUPPORTED, 405, "",
                    "method %.16s is not allowed for this path (allowed: %s)", verb, f->allow);
    f->code = "method_not_allowed";
    return -ERR_UNSUPPORTED;
}

/* Reading one request: what was said of each parameter so far, and the document being written. */
struct parse {
    struct api_request *req;
    struct api_fault *fault;
    struct mp_writer w;
    struct mp_doc doc;
    bool seen[METHOD_FIELDS_MAX];
};

static const struct method_field *field_of(const struct method *m, enum method_place in,
                                           struct blob name, size_t *ret_index)
{
    for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        if (m->fields[i].in == in && blob_equal(name, blob_str(m->fields[i].name))) {
            *ret_index = i;
            return &m->fields[i];
        }
    }
    return NULL;
}

static void pointer_to(const char *lead, struct blob name, char out[96])
{
    int len = name.len > 60 || !text_is_clean((const char *)name.data, name.len) ? 0
                                                                                 : (int)name.len;
    (void)snprintf(out, 96, "%s%.*s", lead, len, (const char *)name.data);
}

static int parse_uint(const char *text, uint64_t *ret)
{
    uint64_t v = 0;
    if (text[0] == '\0' || strlen(text) > 9) {
        return -ERR_INVALID;
    }
    for (const char *c = text; *c != '\0'; c++) {
        if (*c < '0' || *c > '9') {
            return -ERR_INVALID;
        }
        v = v * 10 + (uint64_t)(*c - '0');
    }
    *ret = v;
    return 0;
}

/* A value that came as text: path, query, or a string in the body. */
static int put_text(struct parse *p, const struct method_field *field, const char *pointer,
                    const char *text)
{
    uint64_t number;
    int64_t ms;
    switch (field->type) {
        case METHOD_STR:
            mp_doc_str(&p->w, &p->doc, method_key(field), text);
            return 0;
        case METHOD_UINT:
            if (field->in != METHOD_QUERY || parse_uint(text, &number) != 0) {
                return fault_set(p->fault, -ERR_INVALID, 400, pointer,
                                 "%s must be a non-negative integer", field->name);
            }
            if (strcmp(field->name, "limit") == 0 && (number == 0 || number > PAGE_MAX)) {
                return fault_set(p->fault, -ERR_INVALID, 400, pointer,
                                 "limit must be between 1 and %d", PAGE_MAX);
            }
            mp_doc_int(&p->w, &p->doc, method_key(field), (int64_t)number);
            return 0;
        case METHOD_DURATION:
            if (clock_parse_duration(text, &ms) != 0) {
                return fault_set(p->fault, -ERR_INVALID, 400, pointer,
                                 "%s must be a duration such as \"30s\", \"15m\" or \"1h\"",
                                 field->name);
            }
            mp_doc_int(&p->w, &p->doc, method_key(field), ms);
            return 0;
        case METHOD_STRS:
        case METHOD_REQUESTS:
            return fault_set(p->fault, -ERR_INVALID, 400, pointer, "%s must be a list",
                             field->name);
        case METHOD_BOOL:
            break;
    }
    return fault_set(p->fault, -ERR_INVALID, 400, pointer, "%s must be true or false", field->name);
}

/* Copies a text of the body; false when it is too long or has control characters. */
static bool body_text(struct mp_reader *r, char out[API_VALUE_MAX])
{
    struct blob s = mp_get_str(r, API_VALUE_MAX - 1);
    if (r->err != 0 || !text_is_clean((const char *)s.data, s.len)) {
        return false;
    }
    memcpy(out, s.data, s.len);
    out[s.len] = '\0';
    return true;
}

static int put_list(struct parse *p, const struct method_field *field, const char *pointer,
                    struct mp_reader *r)
{
    char text[API_VALUE_MAX];
    uint32_t n = mp_get_array(r, 64);
    if (r->err != 0) {
        return fault_set(p->fault, -ERR_INVALID, 400, pointer,
                         "%s must be a list of at most 64 items", field->name);
    }
    mp_doc_key(&p->w, &p->doc, method_key(field));
    mp_put_array(&p->w, n);
    for (uint32_t i = 0; i < n; i++) {
        if (!body_text(r, text)) {
            return fault_set(p->fault, -ERR_INVALID, 400, pointer, "%s must be a list of strings",
                             field->name);
        }
        mp_put_str(&p->w, text);
    }
    return 0;
}

/* Parses one request of a batch as if it had come by itself. */
static int parse_batched(struct blob item, struct api_request *ret, struct api_fault *fault)
{
    char http[API_VALUE_MAX], target[API_VALUE_MAX];
    struct mp_reader members, method, path;
    const struct blob body = mp_find(item, "body");
    mp_reader_init(&members, item);
    mp_reader_init(&method, mp_find(item, "method"));
    mp_reader_init(&path, mp_find(item, "path"));
    if (mp_get_map(&members, 3) != (body.len > 0 ? 3 : 2) || !body_text(&method, http) ||
        !body_text(&path, target) || strlen(target) > PERSON_TARGET_MAX) {
        return fault_set(fault, -ERR_INVALID, 400, "",
                         "a request of a batch must have a method, a path, and optionally a body");
    }
    if (strncmp(target, METHOD(batch, apply)->path, strlen(METHOD(batch, apply)->path)) == 0) {
        return fault_set(fault, -ERR_INVALID, 400, "", "a batch cannot contain another batch");
    }
    struct buf json;
    buf_init(&json, API_BODY_MAX);
    mp_reader_init(&members, body);
    int rc = body.len == 0 || mp_peek(&members) == MP_NIL ? 0 : json_from_doc(body, 0, &json);
    const struct api_input in = {.method = http,
                                 .target = target,
                                 .content_type = "application/json",
                                 .body = buf_blob(&json)};
    rc = rc != 0 ? fault_set(fault, rc, err_http(rc), "", "cannot read the body: %s", err_text(rc))
                 : api_parse(&in, ret, fault);
    buf_fini(&json);
    if (rc == 0 && ret->dry_run) {
        api_request_fini(ret);
        return fault_set(fault, -ERR_INVALID, 400, "", "dry_run applies only to the whole batch");
    }
    return rc;
}

static int put_requests(struct parse *p, const struct method_field *field, const char *pointer,
                        struct mp_reader *r)
{
    const uint32_t n = mp_get_array(r, BATCH_REQUESTS_MAX);
    if (r->err != 0 || n == 0) {
        return fault_set(p->fault, -ERR_INVALID, 400, pointer,
                         "%s must be a list of 1 to %d requests", field->name, BATCH_REQUESTS_MAX);
    }
    mp_doc_key(&p->w, &p->doc, method_key(field));
    mp_put_array(&p->w, n);
    for (uint32_t i = 0; i < n; i++) {
        struct api_request one;
        struct api_fault fault;
        struct mp_doc d;
        const int rc = parse_batched(mp_skip(r), &one, &fault);
        if (rc != 0) {
            char inner[sizeof fault.pointer];
            const bool in_body = fault.pointer[0] == '/';
            (void)snprintf(inner, sizeof inner, API_BATCH_POINTER "%u%s%.64s", i,
                           in_body ? "/body" : "", in_body ? fault.pointer : "");
            return fault_set(p->fault, -ERR_INVALID, 400, inner, "%s", fault.em.text);
        }
        mp_doc_begin(&p->w, &d);
        mp_doc_str(&p->w, &d, "method", one.method->name);
        mp_doc_key(&p->w, &d, "args");
        mp_put_raw(&p->w, buf_blob(&one.args));
        mp_doc_end(&p->w, &d);
        api_request_fini(&one);
    }
    return 0;
}

static int put_body_value(struct parse *p, const struct method_field *field, const char *pointer,
                          struct mp_reader *r)
{
    enum mp_type type = mp_peek(r);
    if (type == MP_UINT && field->type == METHOD_UINT) {
        uint64_t number = mp_get_u64(r);
        if (number > INT32_MAX) {
            return fault_set(p->fault, -ERR_INVALID, 400, pointer, "%s is too large", field->name);
        }
        mp_doc_int(&p->w, &p->doc, method_key(field), (int64_t)number);
        return 0;
    }
    if (type == MP_BOOL && field->type == METHOD_BOOL) {
        mp_doc_int(&p->w, &p->doc, method_key(field), mp_get_bool(r));
        return 0;
    }
    if (type == MP_ARRAY && field->type == METHOD_STRS) {
        return put_list(p, field, pointer, r);
    }
    if (type == MP_ARRAY && field->type == METHOD_REQUESTS) {
        return put_requests(p, field, pointer, r);
    }
    if (type != MP_STR) {
        return fault_set(p->fault, -ERR_INVALID, 400, pointer, "%s has the wrong type",
                         field->name);
    }
    const int max_bytes = field->max_bytes != 0 ? field->max_bytes : API_VALUE_MAX - 1;
    const struct blob value = mp_get_str(r, (size_t)max_bytes);
    if (r->err != 0 || !text_is_clean((const char *)value.data, value.len)) {
        return fault_set(p->fault, -ERR_INVALID, 400, pointer,
                         "%s must be at most %d bytes, without control characters", field->name,
                         max_bytes);
    }
    char *text = xmalloc(value.len + 1);
    text_copy(text, value.len + 1, value);
    const int rc = put_text(p, field, pointer, text);
    explicit_bzero(text, value.len);
    free(text);
    return rc;
}

static int parse_body(struct parse *p, const struct api_input *in)
{
    struct buf doc;
    buf_init(&doc, (size_t)4 * API_BODY_MAX);
    struct errmsg em = ERRMSG_INIT;
    int rc = json_to_doc(in->body, &doc, &em);
    if (rc != 0) {
        rc = fault_set(p->fault, rc, err_http(rc), "", "body: %s", em.text);
        goto out;
    }
    struct mp_reader r;
    mp_reader_init(&r, buf_blob(&doc));
    uint32_t n = mp_get_map(&r, UINT32_MAX);
    for (uint32_t i = 0; i < n; i++) {
        struct blob name = mp_get_str(&r, SIZE_MAX);
        char pointer[96];
        size_t at = 0;
        pointer_to("/", name, pointer);
        const struct method_field *field = field_of(p->req->method, METHOD_BODY, name, &at);
        if (field == NULL) {
            rc = fault_set(p->fault, -ERR_INVALID, 400, pointer,
                           "the request body has an unknown field");
            goto out;
        }
        if (mp_peek(&r) == MP_NIL) { /* null is the same as absent */
            mp_get_nil(&r);
            continue;
        }
        p->seen[at] = true;
        rc = put_body_value(p, field, pointer, &r);
        if (rc != 0) {
            goto out;
        }
    }
out:
    buf_fini(&doc);
    return rc;
}

static int parse_flag(struct parse *p, const char *pointer, const char *text, bool *ret)
{
    if (strcmp(text, "true") != 0 && strcmp(text, "false") != 0) {
        return fault_set(p->fault, -ERR_INVALID, 400, pointer, "%s must be true or false",
                         pointer + 1);
    }
    *ret = text[0] == 't';
    return 0;
}

static int query_value(struct parse *p, const char *name, const char *value, uint32_t *seen_common)
{
    static const char *const common[] = {"stale", "dry_run", "timeout"};
    enum method_kind kind = p->req->method->kind;
    char pointer[96];
    size_t at = 0;
    int64_t ms;
    pointer_to("?", blob_str(name), pointer);
    for (uint32_t i = 0; i < ARRAY_SIZE(common); i++) {
        if (strcmp(name, common[i]) != 0) {
            continue;
        }
        if ((*seen_common & 1u << i) != 0) {
            return fault_set(p->fault, -ERR_INVALID, 400, pointer, "%s is given more than once",
                             name);
        }
        *seen_common |= 1u << i;
        if (i == 0 && kind == METHOD_READ) {
            return parse_flag(p, pointer, value, &p->req->stale);
        }
        if (i == 1 && kind == METHOD_CHANGE) {
            return parse_flag(p, pointer, value, &p->req->dry_run);
        }
        if (i == 2) {
            if (clock_parse_duration(value, &ms) != 0 || ms < 1 || ms > API_TIMEOUT_MAX_MS) {
                return fault_set(p->fault, -ERR_INVALID, 400, pointer,
                                 "timeout must be a duration of at most %us",
                                 API_TIMEOUT_MAX_MS / 1000);
            }
            p->req->timeout_ms = (uint32_t)ms;
            return 0;
        }
    }
    const struct method_field *field = field_of(p->req->method, METHOD_QUERY, blob_str(name), &at);
    if (field == NULL) {
        return fault_set(p->fault, -ERR_INVALID, 400, pointer, "unknown query parameter");
    }
    if (p->seen[at]) {
        return fault_set(p->fault, -ERR_INVALID, 400, pointer, "%s is given more than once",
                         field->name);
    }
    p->seen[at] = true;
    return put_text(p, field, pointer, value);
}

static int parse_query(struct parse *p, const char *query)
{
    uint32_t seen_common = 0;
    while (*query != '\0') {
        size_t len = strcspn(query, "&");
        const char *eq = memchr(query, '=', len);
        size_t name_len = eq == NULL ? len : (size_t)(eq - query);
        char name[64];
        char value[API_VALUE_MAX];
        value[0] = '\0';
        if (len > 0) {
            if (!api_unescape(blob_of(query, name_len), true, name, sizeof name) ||
                (eq != NULL &&
                 !api_unescape(blob_of(eq + 1, len - name_len - 1), true, value, sizeof value))) {
                return fault_set(p->fault, -ERR_INVALID, 400, "?",
                                 "the query string has invalid encoding");
            }
            int rc = query_value(p, name, value, &seen_common);
            if (rc != 0) {
                return rc;
            }
        }
        query += len;
        query += *query == '&';
    }
    return 0;
}

static bool is_json(const char *content_type)
{
    static const char json[] = "application/json";
    if (content_type == NULL || strncasecmp(content_type, json, strlen(json)) != 0) {
        return false;
    }
    char after = content_type[strlen(json)];
    return after == '\0' || after == ';' || after == ' ';
}

static bool takes_body(const struct method *m)
{
    return m->kind == METHOD_CHANGE || m->kind == METHOD_ACTION;
}

static int check_body(const struct api_input *in, const struct method *m, struct api_fault *f)
{
    if (in->body.len == 0) {
        return 0;
    }
    if (in->body.len > API_BODY_MAX) {
        return fault_set(f, -ERR_TOO_LARGE, 413, "", "the request body exceeds %u bytes",
                         API_BODY_MAX);
    }
    if (!takes_body(m)) {
        return fault_set(f, -ERR_INVALID, 400, "", "a read request must not have a body");
    }
    if (!is_json(in->content_type)) {
        (void)fault_set(f, -ERR_UNSUPPORTED, 415, "", "the body must be application/json");
        f->code = "unsupported_media_type";
        return -ERR_UNSUPPORTED;
    }
    return 0;
}

static int check_required(struct parse *p)
{
    const struct method_field *params = p->req->method->fields;
    for (size_t i = 0; i < METHOD_FIELDS_MAX && params[i].name != NULL; i++) {
        if (params[i].required && !p->seen[i]) {
            char pointer[96];
            pointer_to(params[i].in == METHOD_BODY ? "/" : "?", blob_str(params[i].name), pointer);
            return fault_set(p->fault, -ERR_INVALID, 400, pointer, "%s is missing", params[i].name);
        }
    }
    return 0;
}

int api_parse(const struct api_input *in, struct api_request *ret, struct api_fault *fault)
{
    *fault = (struct api_fault){.status = 0};
    *ret = (struct api_request){.timeout_ms = API_TIMEOUT_DEFAULT_MS};
    buf_init(&ret->args, API_ARGS_MAX);
    char id[API_VALUE_MAX];
    id[0] = '\0';
    struct parse p = {.req = ret, .fault = fault};
    mp_writer_init(&p.w, &ret->args);

    const char *query = strchr(in->target, '?');
    size_t path_len = query == NULL ? strlen(in->target) : (size_t)(query - in->target);
    int rc = find_method(in->method, blob_of(in->target, path_len), &ret->method, id, sizeof id,
                         fault);
    if (rc == 0) {
        rc = check_body(in, ret->method, fault);
    }
    if (rc == 0 && in->idempotency_key != NULL && ret->method->kind == METHOD_CHANGE &&
        (uuid_parse(in->idempotency_key, &ret->request_id) != 0 || uuid_is_nil(&ret->request_id))) {
        rc = fault_set(fault, -ERR_INVALID, 400, "",
                       "Idempotency-Key must be a UUID in lower case");
    }
    if (rc != 0) {
        goto out;
    }
    mp_doc_begin(&p.w, &p.doc);
    for (size_t i = 0; i < METHOD_FIELDS_MAX && ret->method->fields[i].name != NULL; i++) {
        if (ret->method->fields[i].in == METHOD_PATH) {
            mp_doc_str(&p.w, &p.doc, method_key(&ret->method->fields[i]), id);
            p.seen[i] = true;
        }
    }
    rc = parse_query(&p, query == NULL ? "" : query + 1);
    if (rc == 0 && in->body.len > 0) {
        rc = parse_body(&p, in);
    }
    if (rc == 0) {
        rc = check_required(&p);
    }
    mp_doc_end(&p.w, &p.doc);
    if (rc == 0 && ret->args.err != 0) {
        rc = fault_set(fault, -ERR_TOO_LARGE, 413, "", "the arguments exceed %u bytes",
                       API_ARGS_MAX);
    }
out:
    if (rc != 0) {
        api_request_fini(ret);
    }
    return rc;
}

bool api_body_needs_login(const char *method, const char *target, struct blob body)
{
    const struct blob path = blob_of(target, strcspn(target, "?"));
    const struct method *m = NULL;
    struct api_fault fault = {.status = 0};
    char id[API_VALUE_MAX];
    return body.len > 0 && find_method(method, path, &m, id, sizeof id, &fault) == 0 &&
           takes_body(m) && strncmp(m->name, "login.", strlen("login.")) != 0;
}

void api_request_fini(struct api_request *r)
{
    buf_fini(&r->args);
}
