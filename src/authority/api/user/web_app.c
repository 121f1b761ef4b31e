/* What an authority's own node reads about web applications. */
#include "authority/nouns/access/web_app.h"

#include "authority/authority_impl.h"

void authority_web_settings(struct authority *a, const struct uuid *lease_id, struct buf *out)
{
    if (!authority_is_upgrading(a)) {
        web_app_put_settings(a->fsm, lease_id, out);
    }
}

int authority_jwks(struct authority *a, const char *resource, bool anonymous, struct mp_writer *w,
                   struct errmsg *em)
{
    if (authority_is_upgrading(a)) {
        return state_check_known(a, em);
    }
    return web_app_put_jwks(a->fsm, resource, anonymous, w, em);
}
