#ifndef RAP_WORKER_SCROLL_H
#define RAP_WORKER_SCROLL_H

#include "desktop_worker/screen.h"

struct area {
    int x0, y0, x1, y1; /* the last two: behind it */
};
struct scrolled {
    int to, from, rows; /* of the area's width */
};
/* Whether most rows of an area are rows that were sent there, higher or lower. */
bool scroll_find(const struct screen *s, const struct area *a, struct scrolled *ret);

#endif
