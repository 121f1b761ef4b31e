/* The parameters of a PostgreSQL client's startup message, and the message that the server receives in its place. */
#include "agent/credential_injection/postgres_impl.h"

#include "agent/credential_injection/application_name.h"
#include "agent/observer/postgres.h"
#include "base/text.h"

struct startup_parameter {
    const char *name, *value;
};

/* Removes the next name and value from `rest`. Each ends with a NUL, and another NUL ends the list. */
static bool next_parameter(struct blob *rest, struct startup_parameter *ret)
{
    const char *name = (const char *)rest->data;
    const size_t value_at = strnlen(name, rest->len) + 1;
    if (value_at == 1 || value_at >= rest->len) {
        return false;
    }
    const size_t end = value_at + strnlen(name + value_at, rest->len - value_at) + 1;
    if (end >= rest->len) {
        return false;
    }
    *ret = (struct startup_parameter){.name = name, .value = name + value_at};
    *rest = blob_of(rest->data + end, rest->len - end);
    return true;
}

static struct blob startup_parameters(const struct sign_in *s)
{
    return blob_of(s->from_client.data + 8, postgres_read_u32(s->from_client.data) - 8);
}

bool postgres_startup_is_valid(const struct sign_in *s)
{
    struct blob rest = startup_parameters(s);
    for (struct startup_parameter p; next_parameter(&rest, &p);) {
    }
    return rest.len == 1 && rest.data[0] == '\0';
}

/* The last value of a name counts, as it does for the server. Returns "" if there is none. */
const char *postgres_startup_value(const struct sign_in *s, const char *name)
{
    const char *value = "";
    struct blob rest = startup_parameters(s);
    for (struct startup_parameter p; next_parameter(&rest, &p);) {
        value = strcmp(p.name, name) == 0 ? p.value : value;
    }
    return value;
}

/* Clients use the user name if no database is specified. Unless that name selects the role, it means nothing to the server, whose
 * default is the database with the name of the injected user. Returns "" for that default. */
const char *postgres_startup_database(const struct sign_in *s)
{
    const char *user = postgres_startup_value(s, "user"),
               *database = postgres_startup_value(s, "database");
    if (s->uses_fallback) {
        return s->fallback_database;
    }
    if (s->has_wanted_role) {
        return database[0] == '\0' ? user : database;
    }
    return strcmp(user, database) == 0 ? "" : database;
}

static bool is_one_of(const char *word, const char *const *words)
{
    while (*words != NULL && strcasecmp(word, *words) != 0) {
        words++;
    }
    return *words != NULL;
}

bool postgres_asks_for_replication(const struct sign_in *s)
{
    static const char *const disabled[] = {"false", "off", "no", "0", NULL};
    struct blob rest = startup_parameters(s);
    for (struct startup_parameter p; next_parameter(&rest, &p);) {
        if (strcasecmp(p.name, "replication") == 0 && !is_one_of(p.value, disabled)) {
            return true;
        }
    }
    return false;
}

/* A parameter such as `options`, `role` or `search_path` changes what later statements do, so it is recorded. */
void postgres_observe_login(struct sign_in *s)
{
    static const char *const routine[] = {
        "user",     "database",  "application_name",   "client_encoding",
        "TimeZone", "DateStyle", "extra_float_digits", NULL};
    const char *database = postgres_startup_database(s);
    struct blob rest = startup_parameters(s);
    struct buf settings;
    buf_init(&settings, 2 * POSTGRES_STARTUP_MAX);
    for (struct startup_parameter p; next_parameter(&rest, &p);) {
        if (!is_one_of(p.name, routine)) {
            buf_addf(&settings, "%s%s=%s", settings.len == 0 ? "" : ", ", p.name, p.value);
        }
    }
    s->observer = postgres_observer_new(
        s->transcript, &(struct postgres_login){
                           .user = sign_in_user(s),
                           .database = database[0] == '\0' ? sign_in_user(s) : blob_str(database),
                           .settings = buf_blob(&settings)});
    buf_fini(&settings);
}

static void put_parameter(struct sign_in *s, const char *name, struct blob value)
{
    buf_add(&s->to_service, name, strlen(name) + 1);
    buf_add(&s->to_service, value.data, value.len);
    buf_add(&s->to_service, "", 1);
}

static bool is_application_name(struct startup_parameter p)
{
    return strcasecmp(p.name, "application_name") == 0;
}

/* The server applies this parameter after `options`, so a name in there has no effect. A replication client keeps its name, because
 * synchronous_standby_names refers to it. */
static void put_application_name(struct sign_in *s)
{
    char name[APPLICATION_NAME_MAX + 1];
    struct blob own = blob_str(""), rest = startup_parameters(s);
    for (struct startup_parameter p; next_parameter(&rest, &p);) {
        own = is_application_name(p) ? blob_str(p.value) : own;
    }
    const bool keeps_name = own.len > 0 && postgres_asks_for_replication(s) &&
                            !text_contains(own, APPLICATION_NAME_PREFIX);
    if (s->user != NULL && !keeps_name) {
        application_name_make(s->user, &s->session_id, own, name);
        own = blob_str(name);
    }
    if (own.len > 0) {
        put_parameter(s, "application_name", own);
    }
}

/* The server receives exactly one user and at most one database, so it cannot choose others than the recorded ones. */
bool postgres_put_startup(struct sign_in *s)
{
    const char *database = postgres_startup_database(s);
    const size_t begin = s->to_service.len;
    struct blob rest = startup_parameters(s);
    buf_add(&s->to_service, s->from_client.data, 8);
    put_parameter(s, "user", sign_in_user(s));
    if (database[0] != '\0') {
        put_parameter(s, "database", blob_str(database));
    }
    for (struct startup_parameter p; next_parameter(&rest, &p);) {
        if (strcmp(p.name, "user") != 0 && strcmp(p.name, "database") != 0 &&
            !is_application_name(p)) {
            put_parameter(s, p.name, blob_str(p.value));
        }
    }
    put_application_name(s);
    buf_add(&s->to_service, "", 1);
    if (s->to_service.len - begin > POSTGRES_STARTUP_MAX) {
        s->to_service.len = begin;
        return false;
    }
    postgres_write_u32(s->to_service.data + begin, s->to_service.len - begin);
    return true;
}
