/* Commands and answers, as the MySQL manual defines them. */
#include "fuzz/support/dialogue.h"
#include "fuzz/support/seed.h"

/* Bits of the first byte, as in choose_capabilities. */
enum { WITHOUT_EOF = 1, TRACKS_SESSION = 2, HAS_ATTRIBUTES = 4 };

#define COMMAND(bytes) CLIENT(MYSQL, "\0" bytes)
#define ANSWER_OK SERVER(MYSQL, MYSQL_OK_PACKET("\1"))
#define STATEMENT "\1\0\0\0"
#define PREPARE COMMAND("\x16select ?"), SERVER(MYSQL, "\1\0" STATEMENT "\0\0\1\0\0\0\0"), SERVER(MYSQL, "\2\3def")
#define EXECUTE(type, value) COMMAND("\x17" STATEMENT "\0\1\0\0\0\0\1" type "\0" value), ANSWER_OK

static const struct dialogue commands[] = {
    {"parameter-types",
     WITHOUT_EOF,
     "-2|1.5|2024-02-03 04:05:06|-26:03:04",
     {PREPARE, EXECUTE("\1", "\xfe"), EXECUTE("\4", "\0\0\xc0\x3f"),
      EXECUTE("\x0c", "\7\xe8\7\2\3\4\5\6"), EXECUTE("\x0b", "\x08\1\1\0\0\0\2\3\4")}},
    {"long-data",
     WITHOUT_EOF,
     "long value",
     {PREPARE, COMMAND("\x18" STATEMENT "\0\0long value"), EXECUTE("\xfc", ""),
      COMMAND("\x1a" STATEMENT), ANSWER_OK, COMMAND("\x19" STATEMENT)}},
    {"attributes",
     HAS_ATTRIBUTES,
     "value|select",
     {COMMAND("\3\1\1\0\1\xfe\0\3key\5valueselect 1"), ANSWER_OK}},
    {"databases",
     TRACKS_SESSION,
     "database|shop|database|mail",
     {COMMAND("\3use `shop`;"), ANSWER_OK, COMMAND("\2other"),
      SERVER(MYSQL, "\1\0\0\0\2\x40\0\0\0\7\1\5\4mail")}},
    {"syntax-error", 0, "error 42000", {COMMAND("\x16selec"), SERVER(MYSQL, "\1\xff\x28\4#42000")}},
    {"other-commands",
     0,
     "COM_PROCESS_KILL 7|COM_FIELD_LIST t|COM_RESET_CONNECTION|gap",
     {COMMAND("\x0c\7\0\0\0"), ANSWER_OK, COMMAND("\4t\0"), SERVER(MYSQL, "\1\xfe\0\0\2\0"),
      COMMAND("\x1f"), ANSWER_OK, COMMAND("\x12")}},
};

void fuzz_generate_seeds(void)
{
    dialogue_seeds(commands, ARRAY_SIZE(commands));
}
