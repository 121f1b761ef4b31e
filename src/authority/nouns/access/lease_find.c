/* How leases are listed and found by id. */
#include "authority/state/rows.h"
#include "authority/nouns/access/lease.h"

ROWS(leases,
     .find = {.noun = "lease",
              .reason = "lease_not_found",
              .list = "rap lease list",
              QUERY_IDS("service_channel_leases", "id")},
     .said = {.by_part = PART_OF("service_channel_leases", "id")},
     .query = {{.level = LEVEL_29, LEASE_QUERIES(FSM_SQL_LEASE_NOW)},
               {.level = LEVEL_ACCESS, LEASE_QUERIES(FSM_SQL_LEASE)}});
