/* A log entry, its commands and their bodies, as apply reads them. */
#include "fuzz/fuzz.h"
#include "fuzz/support/samples.h"

#include "wire/cmd.h"

union any_body {
#define MEMBER(NAME, num, name, ...) struct name name;
    CMD_KINDS(MEMBER)
};

/* What was decoded encodes to what decodes to the same. */
static void check_round_trip(const struct msg_desc *d, const void *msg, size_t bound)
{
    struct buf out;
    union {
        union any_body body;
        struct cmd cmd;
        struct cmd_entry entry;
        struct cmd_cert cert;
    } again;
    buf_init(&out, bound + 16);
    msg_encode(d, msg, &out);
    CHECK(out.err == 0); /* never longer than what it was decoded from */
    CHECK(msg_decode(d, MSG_STRICT, buf_blob(&out), &again) == 0);
    CHECK(msg_equal(d, msg, &again));
    buf_fini(&out);
}

static void command(struct blob in)
{
    struct cmd c;
    union any_body body;
    if (msg_decode(&cmd_desc, MSG_STRICT, in, &c) != 0) {
        return;
    }
    check_round_trip(&cmd_desc, &c, in.len);
    const struct msg_desc *d = cmd_body_desc(c.kind);
    CHECK((d == NULL) == (cmd_kind_name(c.kind) == NULL));
    if (d != NULL && msg_decode(d, MSG_STRICT, c.body, &body) == 0) {
        fuzz_observe("decoded %s", d->name);
        check_round_trip(d, &body, c.body.len);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct blob in = blob_of(data, size);
    struct cmd_entry entry;
    struct cmd_cert cert;
    if (msg_decode(&cmd_entry_desc, MSG_STRICT, in, &entry) == 0) {
        check_round_trip(&cmd_entry_desc, &entry, size);
        struct mp_reader r;
        mp_reader_init(&r, entry.commands.raw);
        for (uint32_t i = 0; i < entry.commands.count && r.err == 0; i++) {
            command(mp_get_bin(&r, ENTRY_MAX_BYTES));
        }
    }
    command(in);
    if (msg_decode(&cmd_cert_desc, MSG_STRICT, in, &cert) == 0) {
        check_round_trip(&cmd_cert_desc, &cert, size);
    }
    return 0;
}

static void add_entry_with(uint64_t kind)
{
    const struct msg_desc *desc = cmd_body_desc(kind);
    AUTO_BUF(body, SAMPLE_MAX);
    AUTO_BUF(encoded, SAMPLE_MAX);
    AUTO_BUF(list, SAMPLE_MAX);
    AUTO_BUF(input, SAMPLE_MAX);
    struct mp_writer w;
    sample_encode(desc, &body);
    const struct cmd c = {.kind = kind,
                          .request_id = {.b = {1}},
                          .time_ms = 1,
                          .actor_kind = blob_str(ACTOR_SYSTEM),
                          .body = buf_blob(&body)};
    msg_encode(&cmd_desc, &c, &encoded);
    mp_writer_init(&w, &list);
    mp_put_bin(&w, buf_blob(&encoded));
    const struct cmd_entry entry = {
        .version = CMD_VERSION, .term = 1, .commands = {.raw = buf_blob(&list), .count = 1}};
    msg_encode(&cmd_entry_desc, &entry, &input);
    fuzz_seed(desc->name, buf_blob(&input), desc->name);
}

void fuzz_generate_seeds(void)
{
#define SEED(NAME, num, ...) add_entry_with(num);
    CMD_KINDS(SEED)
}
