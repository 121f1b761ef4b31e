/* Who is told what an entry changed: see told.c. */
#ifndef RAP_AUTHORITY_NOUN_TOLD_H
#define RAP_AUTHORITY_NOUN_TOLD_H

#include "authority/state/fsm_cut.h"
#include "authority/state/fsm_impl.h"

/* What one noun tells nodes: its section of their configuration, and who is told when a row changes that the section is cut from.
 * To add one: a `const struct telling NAME_telling` in the noun's file, and its name here. */
#define TELLINGS(T) T(workload) T(workspace) T(vpn) T(config) T(release) T(resource_check) T(wireguard) T(resource_probe) T(unix_account) T(acme)

/* The client devices whose users belong to the organization of an entry node e. */
#define CLIENTS_OF_ENTRY_NODES                                                                   \
    "SELECT DISTINCT n.id AS node_id FROM node_role_assignments e JOIN admin_role_bindings b ON" \
    " b.organization_id = e.organization_id JOIN admin_devices d ON d.user_id = b.user_id JOIN"  \
    " nodes n ON n.device_id = d.id WHERE e.role = 'entry-node'"

/* One version of a row that changed. */
struct told_row;
#define TOLD_TEXT_MAX (SELECTOR_REF_MAX + ORGANIZATION_MAX_BYTES)
/* The text of a column of the changed row; "" for NULL. */
const char *told_text(const struct told_row *v, const char *column, char ret[TOLD_TEXT_MAX + 1]);
bool told_is_null(const struct told_row *v, const char *column);
uint64_t told_number(const struct told_row *v, const char *column);
bool told_is_of(const struct told_row *v, const char *table);

/* Whether the two versions belong to this table, and differ in one of the columns. The columns have the form " a b ". */
bool told_differs(const struct told_row *old, const struct told_row *new, const char *table,
                  const char *columns);

/* A position in the row changes of the current entry. */
struct told_mark {
    size_t changes, before;
};
struct told_mark told_mark(const struct fsm *f);
/* Visits each version of each row that has changed since the mark, together with its other version, which can be empty. The visitor must
 * not write to the state. A result other than 0 ends the walk and is returned. The walk skips the changes before a raise of the level. */
typedef int (*told_visit)(void *data, const struct told_row *row, const struct told_row *other);
int told_each_change(struct fsm *f, struct told_mark since, told_visit visit, void *data);

/* The result of a `tell` that does not depend on the row. It is not called again for the entry's other rows. */
#define TOLD_FOR_ALL_ROWS 1
struct told_way {
    const char *table;   /* NULL: the list ends */
    const char *columns; /* each between spaces: a change of others is no news */
    int (*tell)(struct fsm_ctx *x, const struct told_row *row);
};
struct telling {
    unsigned since; /* the level from which on there is that section */
    /* Cuts the noun's section into its member of the body. `raw` holds the section's bytes. */
    int (*cut)(struct db *state, unsigned level, const char *node_id, struct config_body *ret,
               struct buf *raw);
    const struct told_way *ways;
};
/* A helper for `cut`: makes a list of what `put` writes for each row of `sql`, which gets the node as ?1. */
typedef int (*told_put)(struct db *state, struct db_stmt *row, struct buf *raw, uint32_t *count);
int told_rows(struct db *state, const char *sql, const char *node_id, told_put put, struct buf *raw,
              struct mp_list *ret);
/* All of the sections above, for a node that is active. */
int told_cut(struct db *state, unsigned level, const char *node_id, struct cut *c);

/* After the commands of an entry: every node whose configuration they changed has a newer config_index. Sets
 * *config_changed when all of them are told. Nothing below LEVEL_29, where each command says so itself. */
int fsm_tell(struct fsm *f, bool *config_changed);

/* Level 31 adds the list of release keys to the configuration of every host. */
int fsm_tell_release_keys(struct fsm_ctx *x);
/* Levels 31 and 32 add fields to the configuration of every WireGuard gateway. */
int fsm_tell_wireguard_gateways(struct fsm_ctx *x);
/* Level 32 lists the resources whose login a serving node may test. */
int fsm_tell_resource_probes(struct fsm_ctx *x);

/* Treats all changes so far as told, because a new level says itself who is told. */
void fsm_told_all(struct fsm *f);

/* For the test: whether a change of this column makes some node get a new configuration. */
bool fsm_told_knows(const char *table, const char *column);

#endif
