/* What a change of the members would leave of the majority: asked before a call begins one, and before it is made. */
#include "authority/authority_impl.h"
#include "authority/nouns/membership/authority.h"
#include "authority/api/calls.h"

static struct quorum_member *counted(struct quorum_member *list, size_t n, raft_id id)
{
    size_t i = 0;
    while (i < n && list[i].id != id) {
        i++;
    }
    return i < n ? &list[i] : NULL;
}

/* Those that vote; with the list of authorities, those that are to. One that was removed and still votes has
 * nobody who would listen to it. */
enum quorum_verdict members_judge(struct authority *a, raft_id leaves, struct quorum_step *ret)
{
    struct quorum_member list[ARRAY_SIZE(((struct core_status *)NULL)->members) + AUTHORITIES_MAX];
    size_t n = 0;
    struct core_status s;
    core_status(a->core, &s);
    for (size_t i = 0; i < s.members_count; i++) {
        const struct core_member *m = &s.members[i];
        if (m->raft_role == RAFT_VOTER) {
            list[n++] = (struct quorum_member){.id = m->id, .votes = true, .live = m->in_contact};
        }
    }
    struct authority_row row;
    struct db_stmt *st = authority_rows(a->fsm);
    while (authority_next(st, &row)) {
        struct quorum_member *m = counted(list, n, core_raft_id(&row.id));
        if (m != NULL) {
            m->live = m->live && !row.removed;
            m->goes = !row.votes;
        } else if (row.votes && n < ARRAY_SIZE(list)) {
            list[n++] = (struct quorum_member){.id = core_raft_id(&row.id)};
        }
    }
    db_done(st);
    return quorum_judge(list, n, leaves, ret);
}
