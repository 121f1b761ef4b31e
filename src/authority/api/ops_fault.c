/* What calls about faults become. */
#include "authority/api/fault_tell.h"
#include "authority/api/ops_impl.h"
#include "authority/state/rows.h"
#include "base/clock.h"

/* Nodes by name, each an element or several with commas between them. */
static int arg_nodes(struct prepare *p, const char *key, struct buf *out, struct mp_list *ret)
{
    struct mp_reader r;
    struct mp_writer w;
    char text[4096];
    mp_writer_init(&w, out);
    mp_reader_init(&r, mp_find(p->args, key));
    uint32_t n = mp_get_array(&r, FAULT_NODES_MAX);
    *ret = (struct mp_list){.count = 0};
    for (uint32_t i = 0; i < n; i++) {
        struct blob s = mp_get_str(&r, sizeof text - 1);
        (void)snprintf(text, sizeof text, "%.*s", (int)s.len, (const char *)s.data);
        char *rest = text;
        for (char *word; (word = strsep(&rest, ",")) != NULL;) {
            struct uuid id;
            int rc = query_resolve(p->fsm, &rows_nodes, word, &id, p->em);
            if (rc == 0 && ret->count == FAULT_NODES_MAX) {
                rc = errmsg_set(p->em, -ERR_TOO_LARGE, "a fault can target at most %d nodes",
                                FAULT_NODES_MAX);
            }
            if (rc != 0) {
                return rc;
            }
            mp_put_uuid(&w, &id);
            ret->count++;
        }
    }
    ret->raw = buf_blob(out);
    return r.err != 0 && mp_find(p->args, key).len > 0 ? -ERR_INVALID : 0;
}

/* "50ms", "-30s" or "2.5%", in ms or permille. */
static int arg_amount(struct prepare *p, int64_t *ret)
{
    char text[32];
    int64_t ms = 0;
    char *end = text;
    mp_find_str(p->args, "amount", text, sizeof text);
    if (text[0] == '\0') {
        return 0;
    }
    if (text[strlen(text) - 1] != '%') {
        bool back = text[0] == '-';
        *ret = clock_parse_duration(text + (back || text[0] == '+'), &ms) != 0 ? 0
               : back                                                          ? -ms
                                                                               : ms;
    } else {
        double share = text[0] >= '0' && text[0] <= '9' ? strtod(text, &end) : 0;
        *ret = strcmp(end, "%") == 0 && share <= 100 ? (int64_t)(share * 10 + 0.5) : 0;
    }
    return *ret != 0 ? 0
                     : errmsg_set(
                           p->em, -ERR_INVALID,
                           "--amount must be a duration such as 50ms or a percentage such as 10%%");
}

/* Its unit has to be the kind's. */
static int check_unit(struct prepare *p, const struct fault *f)
{
    char text[32];
    enum fault_kind kind;
    int rc = fault_check(f, &kind, p->em);
    mp_find_str(p->args, "amount", text, sizeof text);
    if (rc != 0 || text[0] == '\0') {
        return rc;
    }
    bool share = strchr(text, '%') != NULL;
    return share == (fault_unit_of(kind) == FAULT_PERMILLE)
               ? 0
               : errmsg_set(p->em, -ERR_INVALID, "%s: --amount must be a %s",
                            fault_kind_names[kind],
                            share ? "duration such as 50ms" : "percentage such as 10%");
}

int op_fault_inject(struct prepare *p)
{
    struct buf nodes;
    struct buf from;
    struct buf bytes;
    struct fault f = {.fault_id = prepare_id(p),
                      .kind = prepare_text(p, "kind"),
                      .one_way = mp_find_int(p->args, "one_way") != 0,
                      .for_ms = (uint64_t)mp_find_int(p->args, "for_ms")};
    struct fault_inject body = {.in_ms = FAULT_LEAD_MS,
                                .reason = prepare_text(p, "reason"),
                                .force = mp_find_int(p->args, "force") != 0};
    buf_init(&nodes, FAULT_BYTES_MAX);
    buf_init(&from, FAULT_BYTES_MAX);
    buf_init(&bytes, FAULT_BYTES_MAX);
    int rc = body.reason.len > REASON_MAX_BYTES
                 ? errmsg_set(p->em, -ERR_TOO_LARGE, "the reason must be at most %d bytes long",
                              REASON_MAX_BYTES)
                 : arg_nodes(p, "nodes", &nodes, &f.nodes);
    rc = rc != 0 ? rc : arg_nodes(p, "from", &from, &f.from);
    rc = rc != 0 ? rc : arg_amount(p, &f.amount);
    rc = rc != 0 ? rc : check_unit(p, &f);
    if (rc == 0) {
        msg_encode(&fault_desc, &f, &bytes);
        body.fault = buf_blob(&bytes);
        op_put_body(p, CMD_FAULT_INJECT, &body);
        rc = bytes.err;
    }
    buf_fini(&nodes);
    buf_fini(&from);
    buf_fini(&bytes);
    return rc;
}

int op_fault_clear(struct prepare *p)
{
    char text[64];
    struct mp_writer w;
    struct mp_doc d;
    struct fault_clear body = {.outcome = blob_str("cleared"),
                               .reason = prepare_text(p, "reason"),
                               .until_ms = mp_find_int(p->args, "until_ms")};
    mp_find_str(p->args, "id", text, sizeof text);
    int rc = text[0] == '\0' ? 0 : query_resolve(p->fsm, &rows_faults, text, &body.fault_id, p->em);
    if (rc == 0 && body.reason.len > REASON_MAX_BYTES) {
        rc = errmsg_set(p->em, -ERR_TOO_LARGE, "the reason must be at most %d bytes long",
                        REASON_MAX_BYTES);
    }
    if (rc != 0) {
        return rc;
    }
    mp_writer_init(&w, &p->out->extra); /* put there by whoever told the nodes (fault.c) */
    mp_doc_begin(&w, &d);
    char silent[512];
    mp_find_str(p->args, "not_reached", silent, sizeof silent);
    mp_doc_str(&w, &d, "not_reached", silent[0] == '\0' ? NULL : silent);
    mp_doc_end(&w, &d);
    op_put_body(p, CMD_FAULT_CLEAR, &body);
    return 0;
}
