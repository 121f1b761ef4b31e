/* Seeds in which a client and a server take turns. The input begins with a byte of options. Each piece of a turn then
 * follows a byte with its length and, in the lowest bit, whether the client sends it. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_DIALOGUE_H
#define RAP_TESTS_FUZZ_SUPPORT_DIALOGUE_H

#include "base/buf.h"

#define DIALOGUE_TURNS_MAX 16

/* A seed leaves out the length of a message. The framing determines where it is inserted. */
enum turn_framing {
    FRAMING_RAW,
    FRAMING_STARTUP,  /* the first message of a PostgreSQL client */
    FRAMING_POSTGRES, /* the first byte is the message's type */
    FRAMING_MYSQL,    /* the first byte is the packet's sequence number */
};

struct dialogue_turn {
    bool from_client;
    enum turn_framing framing;
    const char *bytes;
    size_t len;
};
#define CLIENT(framing, literal) {true, FRAMING_##framing, literal, sizeof(literal) - 1}
#define SERVER(framing, literal) {false, FRAMING_##framing, literal, sizeof(literal) - 1}

struct dialogue {
    const char *name;
    uint8_t options;
    const char *expected; /* as for fuzz_seed */
    struct dialogue_turn turns[DIALOGUE_TURNS_MAX];
};

/* Appends the bytes that the turn puts on the wire. */
void dialogue_put_turn(const struct dialogue_turn *turn, struct buf *out);
void dialogue_seeds(const struct dialogue *dialogues, size_t count);

/* Messages that several targets use, as the manuals of the databases define them. */
#define POSTGRES_STARTUP "\0\3\0\0user\0ana\0database\0shop\0search_path\0sales\0\0"
#define POSTGRES_LOGIN_OK "R\0\0\0\0"

#define MYSQL_WITH_TLS "\x89\x8a"
#define MYSQL_WITHOUT_TLS "\x89\x82"
#define MYSQL_GREETING(capabilities, plugin)                                \
    "\0\n8.4.0\0\7\0\0\0abcdefgh\0" capabilities "\xff\2\0\x38\0\x15" \
    "\0\0\0\0\0\0\0\0\0\0ijklmnopqrst\0" plugin "\0"
#define MYSQL_REPLY_HEAD(capabilities) \
    "\1" capabilities "\x38\0\0\0\0\1\xff\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
#define MYSQL_REPLY(plugin) MYSQL_REPLY_HEAD(MYSQL_WITHOUT_TLS) "ana\0\5proofshop\0" plugin "\0\4\1k\1v"
#define MYSQL_OK_PACKET(sequence) sequence "\0\0\0\2\0\0\0"

#endif
