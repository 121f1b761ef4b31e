/* The page for browsers at the API's address: a table of files that the build made (cmake/console.cmake). They are the same for
 * everybody; what they show comes by signed requests. */
#ifndef RAP_ADMIN_PAGES_H
#define RAP_ADMIN_PAGES_H

#include "base/base.h"

struct MHD_Connection;

struct page_file {
    const char *path; /* "/", "/assets/NAME"; NULL ends the table */
    const char *type;
    const uint8_t *data; /* of an asset: gzip */
    size_t len;
};
extern const struct page_file page_files[];

/* Whether this is asked for by a browser that has no signature yet. target NULL: too long. */
bool page_is_asked(const char *method, const char *target);
/* Answers it: with the file, or 404. */
bool page_send(struct MHD_Connection *mhd, const char *target);

#endif
