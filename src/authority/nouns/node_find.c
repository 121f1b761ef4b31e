/* Nodes as the rest of the authority looks them up. Nothing here changes the state. */
#include "authority/nouns/node.h"

uint64_t node_config_index(struct fsm *f, const struct uuid *node_id)
{
    char id[UUID_TEXT_MAX];
    return (uint64_t)fsm_number(
        fsm_select(f->db, "SELECT config_index FROM nodes WHERE id = ?", fsm_id(node_id, id)));
}

void node_address(struct db *db, const struct uuid *id, char out[ADDRESS_MAX_BYTES + 1])
{
    char text[UUID_TEXT_MAX];
    (void)fsm_one_text(fsm_select(db, "SELECT address FROM nodes WHERE id = ?", fsm_id(id, text)),
                       out, ADDRESS_MAX_BYTES + 1);
}

struct db_stmt *nodes_changed_since(struct db *db, uint64_t index)
{
    struct db_stmt *st = db_prepare(db, "SELECT id, config_index FROM nodes WHERE config_index > ?"
                                        " ORDER BY config_index");
    db_bind_int(st, (int64_t)index);
    return st;
}
