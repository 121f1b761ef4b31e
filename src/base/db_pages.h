/* The pages of memory databases, and images of them that another thread may read.
 *
 * SQLite keeps a database in memory in its page cache and nowhere else, and takes every page it reads or
 * writes from there (sqlite3_pcache_methods2, https://www.sqlite.org/c3ref/pcache_methods2.html). The
 * cache is ours, so a copy of a whole database costs a copy of its page table: a page is copied when the
 * database next touches it, if the reader of the image has not come to it by then. */
#ifndef RAP_BASE_DB_PAGES_H
#define RAP_BASE_DB_PAGES_H

#include "base/db.h"

/* Replaces SQLite's page cache in the whole process. To be called before SQLite's first use; later it does nothing. */
void db_pages_install(void);
/* Replaces SQLite's allocator (db_blocks.c). db_pages_install calls it. */
void db_blocks_install(void);

/* A memory database as it was at one moment, as bytes of a database file. */
struct db_image;

/* Takes an image of a DB_MEMORY database that has no open transaction and no statement under way, in a moment for any
 * size. -ERR_BUSY: an earlier image of this database is still alive. The image outlives the database. */
int db_freeze(struct db *db, struct db_image **ret);
/* Copies all pages now, so that the database can be frozen again while this image lives. Call it on the database's
 * thread, before the first db_image_read. */
void db_image_detach(struct db_image *im);
uint32_t db_image_pages(const struct db_image *im);
size_t db_image_page_bytes(const struct db_image *im);
static inline size_t db_image_bytes(const struct db_image *im)
{
    return db_image_pages(im) * db_image_page_bytes(im);
}
/* Copies page i (from 0). Each page is read once, in any order, by one thread at a time, which need not be that of
 * the database. */
void db_image_read(struct db_image *im, uint32_t i, uint8_t *out);
/* To be called on the database's thread, after the last db_image_read. NULL-safe. */
void db_image_free(struct db_image *im);

#endif
