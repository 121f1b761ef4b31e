/* The alert about a stuck deletion or an oversized node that a leader would raise for a state. */
#ifndef RAP_TESTS_ENFORCEMENT_ALERT_H
#define RAP_TESTS_ENFORCEMENT_ALERT_H

#include "authority/maintenance/alerts.h"

/* Returns "SEVERITY KIND", followed by the subject or the delay, or "" if there is no alert. */
static inline const char *enforcement_alert(struct fsm *fsm)
{
    static struct findings found;
    static char text[ALERT_TEXT_MAX_BYTES];
    const struct finding *one = &found.all[0];
    found.count = 0;
    alert_find_enforcement(fsm, &found);
    CHECK(found.count <= 1);
    if (found.count == 0) {
        return "";
    }
    if (one->hold_ms > 0) {
        (void)snprintf(text, sizeof text, "%s %s after %u s", one->severity, one->kind,
                       one->hold_ms / 1000);
    } else {
        (void)snprintf(text, sizeof text, "%s %s %s", one->severity, one->kind, one->subject_name);
    }
    return text;
}

/* The same for a leader that has started from a snapshot of the state. */
static inline const char *enforcement_alert_after_restart(struct fsm *fsm)
{
    struct fsm *restarted;
    AUTO_BUF(image, IMAGE_MAX_BYTES);
    CHECK(fsm_image(fsm, &image) == 0 && fsm_new(&restarted, &ERRMSG_INIT) == 0);
    CHECK(fsm_restore(restarted, buf_blob(&image), &ERRMSG_INIT) == 0);
    const char *text = enforcement_alert(restarted);
    fsm_free(restarted);
    return text;
}

#endif
