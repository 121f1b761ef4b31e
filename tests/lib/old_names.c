/* A leader builds commands only from LEVEL_OLDEST_LIVE on, and finds an object by a query that needs the columns of that level. Tests
 * of replay rules also build commands for older states. Programs linked with --wrap=query_resolve use only the finder there. */
#include "authority/state/rows.h"

int __real_query_resolve(struct fsm *f, const struct rows *rows, const char *text, struct uuid *ret,
                         struct errmsg *em);
int __wrap_query_resolve(struct fsm *f, const struct rows *rows, const char *text, struct uuid *ret,
                         struct errmsg *em);

int __wrap_query_resolve(struct fsm *f, const struct rows *rows, const char *text, struct uuid *ret,
                         struct errmsg *em)
{
    if (fsm_level(f) >= LEVEL_OLDEST_LIVE) {
        return __real_query_resolve(f, rows, text, ret, em);
    }
    char id[QUERY_FOUND_MAX];
    const int rc = query_find(fsm_db(f), &rows->find, text, id, em);
    if (rc != 0) {
        return rc;
    }
    return uuid_parse(id, ret);
}
