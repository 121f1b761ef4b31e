/* Lets queries use candidates.h below level 31, during an upgrade. Statements read the tables and columns that do not exist yet as
 * empty. The view also works inside a tenant's view. */
#ifndef RAP_AUTHORITY_NOUN_SCHEMA_VIEW_H
#define RAP_AUTHORITY_NOUN_SCHEMA_VIEW_H

#include "base/db.h"

struct access_schema_view {
    struct db_view base;
    const struct db_view *outer;
    unsigned level;
};
void access_schema_view_begin(struct access_schema_view *v, struct db *db, unsigned level);
void access_schema_view_end(struct access_schema_view *v, struct db *db);

#endif
