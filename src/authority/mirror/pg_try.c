#include "authority/mirror/pg_try.h"

#include "authority/mirror/mirror_impl.h"
#include "authority/mirror/pg_ask.h"

#include <libpq-fe.h>
#include <sys/stat.h>

struct trying {
    const struct pg_try *o;
    struct pg_ask pg;
    struct errmsg why; /* PostgreSQL's words, or libpq's */
    PQconninfoOption *given;
    struct errmsg *em;
};

void pg_try_columns(struct db *state, struct buf *out)
{
    struct mirror_tables tables;
    mirror_tables_load(&tables, state);
    mirror_sql_columns(&tables, out);
    mirror_tables_fini(&tables);
}

static const char *given(const struct trying *t, const char *keyword)
{
    for (const PQconninfoOption *o = t->given; o != NULL && o->keyword != NULL; o++) {
        if (strcmp(o->keyword, keyword) == 0 && o->val != NULL) {
            return o->val;
        }
    }
    return "";
}

static bool is(const struct trying *t, const char *sqlstate)
{
    return strcmp(t->pg.sqlstate, sqlstate) == 0;
}

/* The server's own sentence, without libpq's about where it was said. */
static const char *sentence(const struct trying *t)
{
    const char *at = strstr(t->why.text, "FATAL: ");
    return at == NULL ? t->why.text : at + strlen("FATAL: ");
}

/* libpq passes over a password file that it does not like, without a word. */
static int explain_password(const struct trying *t)
{
    const char *file = given(t, "passfile");
    const char *user = given(t, "user");
    struct stat st;
    if (file[0] == '\0') {
        return errmsg_set(t->em, -ERR_MIRROR_NOT_READY,
                          "the server requires a password for role %.63s; write "
                          "HOST:PORT:DATABASE:%.63s:PASSWORD to a file of mode 0600 on every "
                          "authority, and specify it with passfile=FILE",
                          user, user);
    }
    if (stat(file, &st) != 0) {
        return errmsg_set(
            t->em, -ERR_MIRROR_NOT_READY,
            "passfile=%.200s does not exist; create the file with mode 0600 on every authority",
            file);
    }
    if ((st.st_mode & 077) != 0) {
        return errmsg_set(t->em, -ERR_MIRROR_NOT_READY,
                          "passfile=%.200s is ignored because other users can read it; run `chmod "
                          "600` on the file",
                          file);
    }
    return errmsg_set(t->em, -ERR_MIRROR_NOT_READY,
                      "passfile=%.120s has no line for this server and role; add "
                      "HOST:PORT:DATABASE:%.63s:PASSWORD, with HOST exactly as in host=",
                      file, user);
}

static int explain_connection(const struct trying *t)
{
    const char *db = given(t, "dbname");
    const char *user = given(t, "user");
    if (is(t, "3D000")) {
        return errmsg_set(t->em, -ERR_MIRROR_NOT_READY,
                          "database %.63s does not exist; run `createdb %.63s` as the PostgreSQL "
                          "administrator, then run `rap mirror migrate`",
                          db, db);
    }
    if (PQconnectionNeedsPassword(t->pg.conn) == 1) {
        return explain_password(t);
    }
    if (is(t, "28000") || is(t, "28P01")) {
        return errmsg_set(t->em, -ERR_MIRROR_NOT_READY,
                          "role %.63s cannot log in (%.150s); run `rap mirror migrate` to create "
                          "the role, then check pg_hba.conf and the password",
                          user, sentence(t));
    }
    return errmsg_set(t->em, -ERR_MIRROR_NOT_READY, "%s", t->why.text);
}

static int explain_schema(const struct trying *t)
{
    const char *user = given(t, "user");
    if (t->pg.sqlstate[0] == '\0') {
        return errmsg_set(t->em, -ERR_MIRROR_NOT_READY, "%s", t->why.text);
    }
    if (is(t, "3F000") || is(t, "42P01")) {
        return errmsg_set(t->em, -ERR_MIRROR_NOT_READY,
                          "database %.63s has no schema for the mirror; run `rap mirror migrate` "
                          "with an administrator's connection",
                          given(t, "dbname"));
    }
    if (is(t, "42501")) {
        return errmsg_set(t->em, -ERR_MIRROR_NOT_READY,
                          "role %.63s may not write this cluster's rows (%.150s); grant its "
                          "privileges with `rap mirror migrate --role NAME`",
                          user, t->why.text);
    }
    const char *advice = mirror_sql_advice(t->pg.sqlstate);
    return errmsg_set(t->em, -ERR_MIRROR_NOT_READY, "%.200s%s%s", t->why.text,
                      advice == NULL ? "" : "; ", advice == NULL ? "" : advice);
}

static int check_version(struct trying *t)
{
    PGresult *r = NULL;
    int rc = pg_ask(&t->pg, mirror_sql_version, 0, NULL, &r);
    if (rc != 0) {
        return rc;
    }
    char why[256];
    if (mirror_sql_unfit_version(strtoll(PQgetvalue(r, 0, 0), NULL, 10),
                                 strtoll(PQgetvalue(r, 0, 1), NULL, 10), why, sizeof why)) {
        rc = errmsg_set(t->em, -ERR_MIRROR_NOT_READY, "%s", why);
    }
    PQclear(r);
    return rc;
}

static int check_columns(struct trying *t)
{
    PGresult *r = NULL;
    int rc = pg_ask(&t->pg, mirror_sql_lacks, 1, &t->o->columns, &r);
    if (rc == 0 && PQntuples(r) > 0) {
        rc = errmsg_set(t->em, -ERR_MIRROR_NOT_READY, MIRROR_LACKS_TEXT, PQgetvalue(r, 0, 0));
    }
    PQclear(r);
    return rc;
}

/* The first thing a new writer does (mirror_sql.c), undone in the same statement: rights, a role that is bound to
 * another cluster, and servers that only read show here. */
static int check_rights(struct trying *t)
{
    PGresult *r = NULL;
    char *sql = xasprintf("DO $$ BEGIN INSERT INTO rap.authority_applied (cluster_id) VALUES ('%s')"
                          " ON CONFLICT DO NOTHING; RAISE EXCEPTION USING ERRCODE = 'RAP00';"
                          " EXCEPTION WHEN SQLSTATE 'RAP00' THEN NULL; END $$",
                          t->o->cluster_id);
    int rc = pg_ask(&t->pg, sql, 0, NULL, &r);
    PQclear(r);
    free(sql);
    return rc;
}

int pg_try(const struct pg_try *o, struct errmsg *em)
{
    struct trying t = {
        .o = o, .em = em, .given = PQconninfoParse(o->dsn, NULL), .why = ERRMSG_INIT};
    t.pg = (struct pg_ask){.go_on = o->go_on, .data = o->data, .em = &t.why};
    int rc = pg_ask_open(&t.pg, o->dsn, "rap-try");
    if (rc != 0) {
        rc = rc == -ERR_CANCELED ? rc : explain_connection(&t);
        goto out;
    }
    rc = check_version(&t);
    rc = rc != 0 ? rc : check_columns(&t);
    rc = rc != 0 ? rc : check_rights(&t);
    if (rc != 0 && rc != -ERR_CANCELED && rc != -ERR_MIRROR_NOT_READY) {
        rc = explain_schema(&t);
    }
out:
    pg_ask_close(&t.pg);
    PQconninfoFree(t.given);
    return rc;
}
