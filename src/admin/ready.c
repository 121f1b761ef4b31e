#include "admin/ready.h"

#include "wire/mp.h"

bool status_is_ready(struct blob doc)
{
    return mp_find_bool(doc, mp_find(doc, "ready").len > 0 ? "ready" : "quorum");
}

struct blob status_role_readiness(struct blob doc, const char *role)
{
    return mp_find(mp_find(doc, "role_readiness"), role);
}
