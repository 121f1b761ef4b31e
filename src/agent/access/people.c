/* People who use services behind this node, and what each has of what they share. */
#include "agent/access/egress_impl.h"

#include "agent/access/quota.h"
#include "base/text.h"

static struct person *find_person(struct access *a, struct blob login)
{
    struct person *p;
    LIST_FOREACH(p, &a->people, entry_)
    {
        if (blob_equal(login, blob_str(p->login))) {
            return p;
        }
    }
    return NULL;
}

struct person *person_join(struct access *a, struct blob login)
{
    struct person *p = find_person(a, login);
    if (p == NULL) {
        p = xcalloc(1, sizeof *p);
        p->account.budget = &a->serving_budget;
        text_copy(p->login, sizeof p->login, login);
        LIST_INSERT_HEAD(&a->people, p, entry_);
    }
    p->sessions++;
    return p;
}

void person_leave(struct person *p)
{
    if (--p->sessions == 0) {
        LIST_REMOVE(p, entry_);
        free(p);
    }
}

int person_check_share(struct way *w, const struct session *s, struct blob login, struct errmsg *em)
{
    struct access *a = w->a;
    const struct person *p = find_person(a, login);
    if (s != NULL && s->streams_now >= SESSION_STREAMS_MAX) {
        return errmsg_set(
            em, -ERR_BUSY,
            "the limit of %d connections per session is reached: close some connections",
            SESSION_STREAMS_MAX);
    }
    const int rc = quota_check(&(struct quota){.what = "connections through the serving node",
                                               .limit = STREAMS_MAX,
                                               .used = a->counts.streams,
                                               .mine = p == NULL ? 0 : p->streams},
                               em);
    w->fault = rc == 0 ? MEMBER_FAULT_NONE : MEMBER_FAULT_BUSY;
    return rc;
}
