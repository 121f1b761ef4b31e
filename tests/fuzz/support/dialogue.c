#include "fuzz/support/dialogue.h"

#include "fuzz/support/seed.h"

#include "agent/observer/mysql_protocol.h"

#include <endian.h>

#define PIECE_MAX_BYTES 127

static void put_postgres_body(struct blob body, struct buf *out)
{
    const uint32_t len = htobe32((uint32_t)(sizeof len + body.len));
    buf_add(out, &len, sizeof len);
    buf_add(out, body.data, body.len);
}

void dialogue_put_turn(const struct dialogue_turn *turn, struct buf *out)
{
    const struct blob all = blob_of(turn->bytes, turn->len);
    const struct blob rest = blob_of(all.data + 1, all.len - 1);
    switch (turn->framing) {
        case FRAMING_RAW:
            buf_add(out, all.data, all.len);
            break;
        case FRAMING_STARTUP:
            put_postgres_body(all, out);
            break;
        case FRAMING_POSTGRES:
            buf_add(out, all.data, 1);
            put_postgres_body(rest, out);
            break;
        case FRAMING_MYSQL:
            mysql_put_message(out, all.data[0], rest, blob_str(""));
            break;
    }
}

static void put_turn_in_pieces(const struct dialogue_turn *turn, struct buf *out)
{
    AUTO_BUF(message, SIZE_MAX);
    dialogue_put_turn(turn, &message);
    for (size_t at = 0; at < message.len; at += PIECE_MAX_BYTES) {
        const size_t len = message.len - at < PIECE_MAX_BYTES ? message.len - at : PIECE_MAX_BYTES;
        buf_add(out, &(uint8_t){(uint8_t)(len << 1 | turn->from_client)}, 1);
        buf_add(out, message.data + at, len);
    }
}

void dialogue_seeds(const struct dialogue *dialogues, size_t count)
{
    for (const struct dialogue *d = dialogues; d < dialogues + count; d++) {
        AUTO_BUF(input, SIZE_MAX);
        buf_add(&input, &d->options, 1);
        for (size_t i = 0; i < DIALOGUE_TURNS_MAX && d->turns[i].len > 0; i++) {
            put_turn_in_pieces(&d->turns[i], &input);
        }
        fuzz_seed(d->name, buf_blob(&input), d->expected);
    }
}
