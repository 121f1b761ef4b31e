/* The parameters of a recorded statement. They stay in the form of their events until they are searched or listed, because the types
 * of PostgreSQL's binary values are known only when the server has answered the earlier requests. */
#ifndef RAP_AGENT_RECORDING_STATEMENT_PARAMETERS_H
#define RAP_AGENT_RECORDING_STATEMENT_PARAMETERS_H

#include "agent/recording/statement.h"

/* Of a statement's parameters, and of its type OIDs. Later parameters are searched without decoding. */
#define STATEMENT_PARAMETERS_BYTES (64U << 10)

void parameters_builder_init(struct field_builder *b);
/* Adds an EVENT_PARAMETER or an EVENT_DIGEST. */
void parameters_builder_add(struct field_builder *b, const struct statement_search *search,
                            const struct recording_event *e);
/* Adds the OIDs of an EVENT_TYPES or an EVENT_DESCRIBED to a builder of its own. */
void parameters_builder_add_types(struct field_builder *b, const struct recording_event *e);

/* Returns the words of the search that the binary values have. */
uint32_t statement_scan_parameters(const struct statement *s,
                                   const struct statement_search *search);
/* Writes the members `parameters` and `parameters_omitted`. */
void statement_put_parameters(const struct statement *s, struct mp_writer *w, struct mp_doc *d);

#endif
