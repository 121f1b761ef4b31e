/* S20: a secret is with who needs it, and nowhere else - not in a log, an image, a message between
 * members, a row for PostgreSQL or a line of the program's own log.
 *
 * The secrets are those that the product makes and handles in what the simulation runs of it: of join
 * tokens (ops_enroll.c makes them, enroll.c hears them from hosts), the key of an issuing CA (issue.c)
 * and PostgreSQL's password (ops_mirror.c). To be found for little, each begins with a run of the byte
 * 0xaa, which reads as a run of one character in every form, whatever stands before it: "aa" in hex and
 * "qqqq" in base64. So some aligned word of any copy is one of four. */
#include "sim.h"

#include "authority/api/ops_impl.h"
#include "authority/api/calls.h"
#include "base/db_pages.h"
#include "base/log.h"

#define MARK 0xaa
#define MARK_BYTES 16
/* Certificates made in earnest, per mille: each costs as much as a hundred entries. */
#define REAL_CERTS 15
/* An administrator's attempts to hand over a password, per mille of commands. */
#define PASSWORDS 2

struct secrets {
    struct prng rng; /* of its own: the rest of a world is not to depend on it */
    struct calling calling;
    struct authority a;
    struct new_ids ids;
    const struct node *at; /* that prepares something */
};

/* The functions below replace some that know of no world. */
static struct secrets *current;

void sim_rng_bytes(void *out, size_t len) __asm__("__wrap_rng_bytes");
int64_t sim_wall_ms(void) __asm__("__wrap_clock_wall_ms");
uint64_t sim_mono_ms(void) __asm__("__wrap_clock_mono_ms");
void sim_log_write(enum log_level level, enum log_module module, const char *phrase,
                   const char *fmt, ...) __asm__("__wrap_log_write") PRINTF_LIKE(4, 5);
void real_log_write(enum log_level level, enum log_module module, const char *phrase,
                    const char *fmt, ...) __asm__("__real_log_write") PRINTF_LIKE(4, 5);

/* A secret has 32 bytes; ids and serial numbers have fewer. What is asked for before there is a world is the same in each. */
void sim_rng_bytes(void *out, size_t len)
{
    if (current == NULL) {
        memset(out, 0, len);
        return;
    }
    prng_bytes(&current->rng, out, len);
    if (len == PKI_KEY_BYTES) {
        memset(out, MARK, MARK_BYTES);
    }
}

int64_t sim_wall_ms(void)
{
    return current == NULL || current->at == NULL ? 0 : node_wall_ms(current->at);
}

uint64_t sim_mono_ms(void)
{
    return current == NULL || current->at == NULL ? 0 : node_mono_ms(current->at);
}

void secrets_clock(const struct node *n)
{
    current->at = n;
}

void sim_log_write(enum log_level level, enum log_module module, const char *phrase,
                   const char *fmt, ...)
{
    char text[1024];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    if (current != NULL) {
        secrets_seek(current->at->w, "a line of the log", blob_str(text));
    }
    if (log_enabled(level)) {
        real_log_write(level, module, phrase, "%s", text);
    }
}

void secrets_seek(struct world *w, const char *where, struct blob bytes)
{
    const uint64_t each = 0x0101010101010101u;
    bool found = false;
    for (size_t i = 0; i + 8 <= bytes.len; i += 8) {
        uint64_t v;
        memcpy(&v, bytes.data + i, sizeof v);
        found |= v == each * MARK || v == each * 'q' || v == each * 'a' || v == each * 'A';
    }
    if (found) {
        violate(w, "S20: a secret is in %s", where);
    }
}

void secrets_seek_state(struct node *n)
{
    struct db_image *im;
    CHECK(fsm_freeze(n->fsm, &im) == 0);
    uint8_t *page = xmalloc(db_image_page_bytes(im));
    for (uint32_t i = 0; i < db_image_pages(im) && !n->w->violated; i++) {
        db_image_read(im, i, page);
        secrets_seek(n->w, "the state", blob_of(page, db_image_page_bytes(im)));
    }
    free(page);
    db_image_free(im);
}

/* --- the leader's preparations --- */

/* Of the process: reading it costs more than a world's use of it. */
static struct pki_key *issuing_key(void)
{
    static struct pki_key *key;
    key = key == NULL ? recovery_key_of("K"
                                        "qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq")
                      : key;
    return key;
}

void secrets_new(struct world *w)
{
    struct secrets *s = xcalloc(1, sizeof *s);
    struct authority *a = &s->a;
    struct errmsg em = ERRMSG_INIT;
    w->secrets = s;
    current = s;
    s->at = &w->nodes[0];
    prng_seed(&s->rng, w->seed);
    a->cfg.cluster_id = *recovery_cluster(w);
    pki_fingerprint(recovery_root_key(w), a->root_fingerprint);
    buf_init(&a->voter_addresses, TOKEN_ADDRESSES_MAX);
    buf_addf(&a->voter_addresses, "127.0.0.1:1");
    buf_init(&a->issuer_der, CERT_DER_MAX);
    a->issuer_key = issuing_key();
    struct pki_cert spec = {.kind = PKI_ISSUER,
                            .cluster_id = a->cfg.cluster_id,
                            .node_id = w->nodes[0].id,
                            .not_before_ms = sim_wall_ms() - PKI_ISSUER_LIFE_MS,
                            .not_after_ms = sim_wall_ms() + PKI_ISSUER_LIFE_MS};
    pki_serial_new(spec.serial);
    pki_key_public(a->issuer_key, spec.public_key);
    CHECK(pki_cert_issue(&spec, recovery_root(), recovery_root_der(w), &a->issuer_der, &em) == 0);
}

void secrets_free(struct world *w)
{
    current = NULL;
    buf_fini(&w->secrets->a.voter_addresses);
    buf_fini(&w->secrets->a.issuer_der);
    free(w->secrets);
}

static int prepare(struct node *n, int (*op)(struct prepare *p), struct blob args,
                   struct op_prepared *ret)
{
    struct secrets *s = n->w->secrets;
    struct errmsg em = ERRMSG_INIT;
    struct fsm_position at;
    const struct op_input in = {.args = args, .actor_kind = ACTOR_ADMIN, .actor_id = "uid:0"};
    *ret = (struct op_prepared){.kind = 0};
    buf_init(&ret->body, CMD_BODY_MAX);
    buf_init(&ret->extra, CMD_BODY_MAX);
    buf_init(&ret->more, CMD_BODY_MAX);
    s->at = n;
    s->a.fsm = n->fsm;
    s->a.calling = &s->calling;
    s->calling.token_https_generation = 0; /* The last state may have been another node's. */
    fsm_position(n->fsm, &at);
    struct prepare p = {.fsm = n->fsm,
                        .ids = &s->ids,
                        .args = args,
                        .a = &s->a,
                        .in = &in,
                        .now_ms = node_wall_ms(n),
                        .out = ret,
                        .em = &em};
    p.now_ms = p.now_ms > at.time_ms ? p.now_ms : at.time_ms;
    return op(&p);
}

static void forget(struct op_prepared *p)
{
    buf_fini(&p->body);
    buf_fini(&p->extra);
    buf_fini(&p->more);
}

void secrets_token(struct node *n, uint32_t ttl_ms, uint32_t uses, struct buf *ret_body,
                   struct uuid *ret_id, struct join_token *ret)
{
    struct buf args;
    struct op_prepared p;
    struct mp_writer mw;
    struct mp_doc d;
    struct errmsg em = ERRMSG_INIT;
    char text[TOKEN_TEXT_MAX];
    buf_init(&args, 256);
    mp_writer_init(&mw, &args);
    mp_doc_begin(&mw, &d);
    mp_doc_int(&mw, &d, "ttl_ms", ttl_ms);
    mp_doc_int(&mw, &d, "uses", uses);
    mp_doc_end(&mw, &d);
    CHECK(prepare(n, op_token_create, buf_blob(&args), &p) == 0);
    struct token_create body;
    CHECK(msg_decode(&token_create_desc, MSG_STRICT, buf_blob(&p.body), &body) == 0);
    *ret_id = body.token_id;
    buf_add(ret_body, p.body.data, p.body.len);
    /* The answer is for one person's eyes: what he copies to a host. */
    mp_find_str(buf_blob(&p.extra), "token", text, sizeof text);
    CHECK(token_parse(text, strlen(text), ret, &em) == 0);
    forget(&p);
    buf_fini(&args);
}

bool secrets_cert(struct node *n, const struct uuid *node_id, const uint8_t key[32],
                  struct buf *out)
{
    struct secrets *s = n->w->secrets;
    struct errmsg em = ERRMSG_INIT;
    if (prng_below(&s->rng, 1000) >= REAL_CERTS) {
        return false;
    }
    s->at = n;
    s->a.fsm = n->fsm;
    CHECK(issue_leaf(&s->a, node_id, key, out, &em) == 0);
    return true;
}

void secrets_password(struct node *n)
{
    struct secrets *s = n->w->secrets;
    struct op_prepared p;
    struct buf args;
    struct mp_writer mw;
    struct mp_doc d;
    if (prng_below(&s->rng, 1000) >= PASSWORDS || fsm_level(n->fsm) < LEVEL_OLDEST_LIVE) {
        return;
    }
    buf_init(&args, 256);
    mp_writer_init(&mw, &args);
    mp_doc_begin(&mw, &d);
    mp_doc_str(&mw, &d, "dsn", "host=/run dbname=rap user=rap password=qqqqqqqqqqqqqqqqqqqq");
    mp_doc_end(&mw, &d);
    int rc = prepare(n, op_mirror_enable, buf_blob(&args), &p);
    CHECK(rc == 0 || rc == -ERR_DENIED); /* not refused for anything else than the password */
    secrets_seek(n->w, "a command that enables the mirror", buf_blob(&p.body));
    forget(&p);
    buf_fini(&args);
}
