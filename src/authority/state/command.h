/* What a command of the log says of itself, besides its row in CMD_KINDS: which method asks for it, what each of its fields
 * is made of, who must have which right, and where. It stands above the function that applies the command.
 *
 *     COMMAND(group_create, IN_CLUSTER, NEUTRAL,
 *             .asked = {ASKED(group_create, group, create, FRESH(group_id), NAMED(parent_group_id, "parent", groups),
 *                             TEXT(name, "name"), TEXT(kind, "kind"))});
 *
 * `POST /v1/groups` becomes this command; its right, CLUSTER_ADMIN, is the method's and counts in the cluster; it does not
 * change who has access, so it needs no step-up authentication. Each field, in the order of its list in wire/, is what the request says: `parent` names the row
 * that parent_group_id is of. Two readers go by it. The leader makes the command of a request (prepare.c). Every authority
 * holds the command against the request that a person signed, when it applies the log (fsm_said.c): so from LEVEL_29 on what a
 * release had stays as it is, the method's path and right too, and a change waits for a level.
 *
 * A command without such a row does not link, and one that leaves out a field does not build. */
#ifndef RAP_AUTHORITY_COMMAND_H
#define RAP_AUTHORITY_COMMAND_H

#include "authority/state/fsm_impl.h"
#include "authority/state/prepare.h"
#include "authority/state/rows.h"
#include "authority/state/said_impl.h"
#include "wire/method.h"

/* --- how a field is determined ---
 *  FRESH     an id that the leader makes
 *  MADE      follows from the other fields, or from what the cluster has: the handler checks it
 *  WITH      made and compared together with the field beside it, or covered by the owner's signature there
 *  AT, AT_TEXT    the {id} of the path names that row; is that text
 *  NAMED     the member names that row; absent is none
 *  TEXT, HEX, LIST, NUMBER, TIME, FLAG    the member says that value; absent is nothing, or .otherwise
 *  SWITCH    the same of enum cmd_switch: absent keeps
 *  ENDS      the member says how long from now; absent is .otherwise
 *  EXPIRY    as ENDS with the member "for"; from level 30, the member "until" may give the time instead
 *  IS, IS_TEXT    the request itself means that
 *  BY        a comparison of its own; .make makes it, where the leader needs no more than the state for that
 * .keeps: absent, it is as the row held by .held has it. .inverted: a flag says the contrary. .query: it stands in the query.
 * .since: a level below which the log has no such field. */
enum how_is {
    HOW_FRESH = 1,
    HOW_MADE,
    HOW_WITH,
    HOW_AT,
    HOW_AT_TEXT,
    HOW_NAMED,
    HOW_TEXT,
    HOW_HEX,
    HOW_LIST,
    HOW_NUMBER,
    HOW_TIME,
    HOW_FLAG,
    HOW_SWITCH,
    HOW_ENDS,
    HOW_IS,
    HOW_IS_TEXT,
    HOW_BY,
};

struct how {
    enum how_is is;
    const char *field; /* of the command */
    const char *key;   /* of the request */
    const struct rows *rows;
    int64_t otherwise;
    const char *word;     /* TEXT: meant when there is no member */
    const char *none;     /* this word stands for nothing */
    const char *held;     /* AT, AT_TEXT: what the row has; ?1 is its id */
    const char *ended_by; /* NAMED: a member that ends what is held */
    const char *absolute; /* ENDS: a member that gives the time itself, from level 30 */
    bool keeps, inverted, query;
    bool not_for_tenants; /* the leader refuses the member in a tenant's request */
    unsigned since;
    bool (*by)(struct said *s, const void *body);
    /* Into the command's body, texts as views into the arguments or p->memory. */
    int (*make)(struct prepare *p, void *body);
};

/* Always, never, or when a flag of the command is set, or is not. */
struct when {
    enum { WHEN_NEVER, WHEN_ALWAYS, WHEN_SET, WHEN_NOT_SET } is;
    const char *field;
};

/* What a command does to access. */
struct effect {
    enum {
        EFFECT_IS_INTERNAL, /* no user asks for the command */
        EFFECT_IS_NEUTRAL,
        EFFECT_IS_NARROWING,
        EFFECT_IS_WIDENING,
        EFFECT_IS_IRREVERSIBLE,
    } is;
    struct when when;
    /* Decides instead of `when`. The body may name rows that do not exist. */
    int (*widens)(struct db *db, const void *body, bool *ret);
};

struct command {
    bool self;                 /* everybody has the right, for what is theirs */
    const char *in_field, *in; /* NULL: in the cluster */
    unsigned delegated_since;  /* below this level the command needs cluster_admin */
    struct effect effect;
    bool
        enrolls_factor; /* a newly enrolled device may ask for it although its user lacks a required factor */
    /* If the user holds a grant with --confirm, no trusted device waives step-up authentication, and a password needs a TOTP code. */
    bool needs_presence;
    const char
        *presence_if_own; /* the same, if this field names the user or one of the user's devices */
    struct when
        takes_away; /* a right from a host or a person: decided though PostgreSQL is behind */
    /* The way out, which stays open however far PostgreSQL is behind: also for people who have to sign in first, and for the
     * owner where root decides nothing. */
    bool way_out;
    /* The command changes who people are, or what they may do. The caller is answered only when the authority that it
     * asked knows the change, too. */
    bool about_people;
    bool has_attachment; /* any other command with an attachment cannot be read */
    unsigned alone;      /* ALONE_*: who may ask while people alone decide; 0: as CMD_KINDS says */
    /* On the leader: what it refuses before there is an entry in the log. The handler checks it all again. */
    int (*judge)(struct prepare *p, const void *body);
    struct asked {
        const struct method *method; /* NULL: no more of them */
        const struct how *fields;
        size_t count;
    } asked[3]; /* none: no person asks for it */
};
#define COMMAND_DECLARE_(NAME, num, name, ...) extern const struct command command_##name;
CMD_KINDS(COMMAND_DECLARE_)
#undef COMMAND_DECLARE_
/* The kind must exist. */
const struct command *command_of(uint64_t kind);
/* The request of that method; NULL: it is made in another way. */
const struct asked *command_asked(uint64_t kind, const struct method *m);
bool command_when(const struct when *w, uint64_t kind, const void *body);
/* Writes the field with this name as command_text does. */
void command_named_text(uint64_t kind, const char *name, const void *body, char *out, size_t size);

#define ALONE_PERSON 1u
#define ALONE_NODE 2u     /* about itself, or for people on its host, whose devices sign */
#define ALONE_SYSTEM 4u   /* it follows from the time, or from what is seen */
#define ALONE_TOKEN 8u    /* that a person made to admit hosts */
#define ALONE_ANYBODY 16u /* it carries a signature of the owner's, or ends what was broken on purpose */

/* --- where the right counts --- IN_CLUSTER; FOR_THEMSELF: everybody has it; IN_EACH: in every organization that the statement
 * gives for a field, in the cluster when it gives none.
 * --- what it does to access --- The third argument of COMMAND is one of these words, and anything else does not compile.
 *  WIDENS        afterwards a user, node or program can reach, run or read more, or a safeguard is weaker. Removing a restriction
 *                widens access. Needs step-up authentication.
 *  WIDENS_IF, WIDENS_UNLESS    the same if a field is set, or is not set
 *  WIDENS_WHEN   the same if a function of the body and the state says so
 *  IRREVERSIBLE  it destroys or disrupts something, and no command undoes that. Needs step-up authentication.
 *  NARROWS       it only takes access away
 *  NEUTRAL       it does not change access
 * tests/unit/authority_fsm_escalation_test.c checks these claims against the state. */
#define IN_CLUSTER .in = NULL
#define FOR_THEMSELF .self = true
#define IN_EACH(f, sql) .in_field = #f, .in = sql
#define EFFECT_WIDENS {EFFECT_IS_WIDENING, {WHEN_ALWAYS, NULL}, NULL}
#define EFFECT_WIDENS_IF(f) {EFFECT_IS_WIDENING, {WHEN_SET, #f}, NULL}
#define EFFECT_WIDENS_UNLESS(f) {EFFECT_IS_WIDENING, {WHEN_NOT_SET, #f}, NULL}
#define EFFECT_WIDENS_WHEN(fn) {EFFECT_IS_WIDENING, {WHEN_ALWAYS, NULL}, fn}
#define EFFECT_IRREVERSIBLE {EFFECT_IS_IRREVERSIBLE, {WHEN_ALWAYS, NULL}, NULL}
#define EFFECT_NARROWS {EFFECT_IS_NARROWING, {WHEN_NEVER, NULL}, NULL}
#define EFFECT_NEUTRAL {EFFECT_IS_NEUTRAL, {WHEN_NEVER, NULL}, NULL}
#define TAKES_AWAY .takes_away = {WHEN_ALWAYS, NULL}
#define TAKES_AWAY_IF(f) .takes_away = {WHEN_SET, #f}
#define TAKES_AWAY_UNLESS(f) .takes_away = {WHEN_NOT_SET, #f}

#define COMMAND(name, where, effect_, ...) \
    const struct command command_##name = {where, .effect = EFFECT_##effect_, __VA_ARGS__}
/* What time, a node or the leader asks for. */
#define COMMAND_OF_NOBODY(name, ...) \
    const struct command command_##name = {.self = false, __VA_ARGS__}

/* How many fields each command has: a row that leaves one out does not build. */
#define COMMAND_ONE_(...) +1
#define COMMAND_COUNT_(NAME, num, name, ...) name##_count = 0 NAME##_FIELDS(COMMAND_ONE_, _),
enum { CMD_KINDS(COMMAND_COUNT_) };
#define HOWS_(...) (sizeof((const struct how[]){__VA_ARGS__}) / sizeof(struct how))
#define ASKED(body, noun, verb, ...)                                             \
    {.method = METHOD(noun, verb),                                               \
     .fields = (const struct how[]){__VA_ARGS__},                                \
     .count = HOWS_(__VA_ARGS__) +                                               \
              0 * sizeof(char[HOWS_(__VA_ARGS__) == (size_t)body##_count ? 1 : -1])}

#define HOW_(is_, f, ...) {.is = HOW_##is_, .field = #f, __VA_ARGS__}
#define FRESH(f) HOW_(FRESH, f, )
#define MADE(f) HOW_(MADE, f, )
#define MADE_BY(f, ...) HOW_(MADE, f, __VA_ARGS__)
#define WITH(f) HOW_(WITH, f, )
#define AT(f, kind, ...) HOW_(AT, f, .rows = &rows_##kind, __VA_ARGS__)
#define AT_TEXT(f, ...) HOW_(AT_TEXT, f, __VA_ARGS__)
#define NAMED(f, key_, kind, ...) HOW_(NAMED, f, .key = key_, .rows = &rows_##kind, __VA_ARGS__)
#define TEXT(f, key_, ...) HOW_(TEXT, f, .key = key_, __VA_ARGS__)
#define HEX(f, key_, ...) HOW_(HEX, f, .key = key_, __VA_ARGS__)
#define LIST(f, key_, ...) HOW_(LIST, f, .key = key_, __VA_ARGS__)
#define NUMBER(f, key_, ...) HOW_(NUMBER, f, .key = key_, __VA_ARGS__)
#define TIME(f, key_, ...) HOW_(TIME, f, .key = key_, __VA_ARGS__)
#define FLAG(f, key_, ...) HOW_(FLAG, f, .key = key_, __VA_ARGS__)
#define SWITCH(f, key_) HOW_(SWITCH, f, .key = key_)
#define ENDS(f, key_, ms) HOW_(ENDS, f, .key = key_, .otherwise = (ms))
#define EXPIRY(f) HOW_(ENDS, f, .key = "for", .absolute = "until")
#define IS(f, value) HOW_(IS, f, .otherwise = (value))
#define IS_TEXT(f, text) HOW_(IS_TEXT, f, .word = text)
#define BY(f, name, ...) HOW_(BY, f, .by = said_by_##name, __VA_ARGS__)

/* --- fields by their place, and by their name, of a decoded body --- */
void *command_field(const struct msg_desc *d, size_t i, const void *body);
/* The value of a field that is a number, a flag or an id; 0 means none. */
uint64_t command_number(enum msg_type type, const void *field);
/* As the row has it: an id, or a text. */
void command_text(enum msg_type type, const void *field, char *out, size_t size);

#endif
