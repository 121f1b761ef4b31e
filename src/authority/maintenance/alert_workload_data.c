/* The alerts about workload data that nodes have set aside, or keep for lack of consent. */
#include "authority/maintenance/alerts.h"
#include "authority/nouns/deployment/workload_data.h"

#define ALERT_HOLD_MS 2000
#define SET_TEXT(field, ...) (void)snprintf(field, sizeof(field), __VA_ARGS__)

static void describe_held(const char *workload, struct db_stmt *first, size_t count,
                          struct finding *one)
{
    SET_TEXT(one->title, "Workload %s keeps data that is newer than its manifest", workload);
    SET_TEXT(one->detail,
             "Node %s keeps the data and runs %s (nodes in this state: %zu). Apply that release or "
             "a later one, or set the data aside with --allow-data-rollback.",
             db_col_text(first, "node_name"), db_col_text(first, "release"), count);
}

static void describe_copies(const char *workload, struct db_stmt *first, size_t count,
                            struct finding *one)
{
    const char *release = db_col_text(first, "release");
    SET_TEXT(one->title, "Data of workload %s was set aside", workload);
    SET_TEXT(one->detail,
             "Node %s has the data of %s in copy %s (copies on all nodes: %zu). Apply a manifest "
             "with --restore-data to put it back, or delete the copy on the node.",
             db_col_text(first, "node_name"), release[0] == '\0' ? "another version" : release,
             db_col_text(first, "name"), count);
}

static const struct data_alert {
    const char *kind, *plural;
    struct db_stmt *(*rows)(struct db *db, const char *workload_id);
    void (*describe)(const char *workload, struct db_stmt *first, size_t count,
                     struct finding *one);
} data_alerts[] = {{"workload_data_held", "keep data that is newer than their manifests",
                    workload_data_held, describe_held},
                   {"workload_data_set_aside", "have data that was set aside", workload_data_copies,
                    describe_copies}};

static void find_data_alert(struct db *db, const struct data_alert *alert, struct findings *f)
{
    size_t found = 0;
    const size_t first = f->count;
    struct db_stmt *workloads = workloads_with_data(db);
    while (f->count < FINDINGS_MAX && db_step(workloads) == 1) {
        const char *id = db_col_text(workloads, "id");
        const char *name = db_col_text(workloads, "name");
        const size_t count = workload_data_count(alert->rows(db, id));
        struct db_stmt *rows = alert->rows(db, id);
        if (db_step(rows) == 1 && ++found <= FINDINGS_NAMED_MAX) {
            struct finding *one = &f->all[f->count++];
            *one = (struct finding){.severity = "warn", .hold_ms = ALERT_HOLD_MS};
            SET_TEXT(one->kind, "%s", alert->kind);
            SET_TEXT(one->subject_id, "%s", id);
            SET_TEXT(one->subject_name, "%s", name);
            SET_TEXT(one->next, "rap workload show %s", name);
            alert->describe(name, rows, count, one);
        }
        db_done(rows);
    }
    db_done(workloads);
    if (found > FINDINGS_NAMED_MAX) {
        struct finding *all = &f->all[first];
        f->count = first + 1;
        all->subject_id[0] = all->subject_name[0] = '\0';
        SET_TEXT(all->title, "%zu workloads %s", found, alert->plural);
    }
}

void alert_find_workload_data(struct fsm *fsm, struct findings *f)
{
    for (size_t i = 0; i < ARRAY_SIZE(data_alerts); i++) {
        find_data_alert(fsm_db(fsm), &data_alerts[i], f);
    }
}
