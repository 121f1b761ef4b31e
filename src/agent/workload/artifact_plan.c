#include "agent/workload/artifact_plan.h"

#include "base/text.h"
#include "wire/messages/recovery_msg.h"

static struct blob component_of(const struct artifact_version *v)
{
    const uint8_t *at = v->name.len == 0 ? NULL : memchr(v->name.data, '@', v->name.len);
    return at == NULL ? blob_of(NULL, 0) : blob_of(v->name.data, (size_t)(at - v->name.data));
}

static uint64_t lowest_number(const struct artifact_journal *j)
{
    return j->data_number > j->floor ? j->data_number : j->floor;
}

bool artifact_needs_migration(const struct artifact_state *s, const struct artifact_version *v)
{
    return v->migrates && v->number > s->journal.data_number;
}

bool artifact_fits_data(const struct artifact_state *s, const struct artifact_version *v)
{
    return v->manifest.len > 0 && v->number >= lowest_number(&s->journal) &&
           !artifact_needs_migration(s, v);
}

bool artifact_same_release(const struct artifact_version *a, const struct artifact_version *b)
{
    return blob_equal(a->name, b->name) && blob_equal(a->sha256, b->sha256);
}

uint64_t artifact_unsigned_number(const struct artifact_state *s, struct blob manifest)
{
    return blob_equal(manifest, s->unsigned_version.manifest) ? s->unsigned_version.number
                                                              : lowest_number(&s->journal);
}

struct artifact_version artifact_data_version(const struct artifact_state *s)
{
    if (!s->journal.restored || artifact_fits_data(s, &s->current)) {
        return s->current;
    }
    return (struct artifact_version){.name = s->journal.restored_release,
                                     .number = s->journal.data_number};
}

static bool upgrades_from(const struct artifact_version *from, const struct artifact_version *v,
                          const struct mp_list *versions)
{
    const size_t skipped = component_of(from).len + 1;
    struct mp_reader r;
    if (versions->count == 0 || from->name.len < skipped || v->number <= from->number) {
        return true;
    }
    mp_reader_init(&r, versions->raw);
    for (uint32_t i = 0; i < versions->count; i++) {
        if (blob_equal(mp_get_str(&r, NAME_MAX_BYTES),
                       blob_of(from->name.data + skipped, from->name.len - skipped))) {
            return true;
        }
    }
    return false;
}

int artifact_check_change(const struct artifact_state *s, const struct artifact_version *v,
                          const struct mp_list *upgrade_from, struct errmsg *em)
{
    const struct artifact_journal *j = &s->journal;
    char other[NAME_MAX_BYTES + 1];
    if (v->name.len > 0 && lowest_number(j) > 0 && !blob_equal(component_of(v), j->component)) {
        text_copy(other, sizeof other, j->component);
        return errmsg_set(em, -ERR_CONFLICT, "the workload's data belongs to component %s", other);
    }
    if (v->number < j->floor) {
        return errmsg_set(em, -ERR_ROLLBACK, "a newer release has run, and forbids a downgrade");
    }
    if (artifact_rolls_data_back(s, v) && (!j->has_backup || v->number < j->backup_number)) {
        return errmsg_set(em, -ERR_ROLLBACK,
                          "a newer release has migrated the data, and no backup is old enough");
    }
    const struct artifact_version from = artifact_data_version(s);
    if (!upgrades_from(&from, v, upgrade_from)) {
        text_copy(other, sizeof other, from.name);
        return errmsg_set(em, -ERR_CONFLICT, "the release does not support an upgrade from %s",
                          other);
    }
    return 0;
}

bool artifact_rolls_data_back(const struct artifact_state *s, const struct artifact_version *v)
{
    return v->number < s->journal.data_number;
}

bool artifact_needs_preflight(const struct artifact_state *s, const struct artifact_version *v)
{
    const bool returns = v->number < s->current.number && artifact_same_release(v, &s->previous);
    return !artifact_same_release(v, &s->current) && !returns && !artifact_rolls_data_back(s, v);
}

/* A stored configuration from before level 31 has no consent, so it never replaces data. */
bool artifact_has_consent(const struct artifact_state *s, const struct config_workload *w)
{
    return w->needs_consent && w->consent == s->journal.data_number;
}

bool artifact_describe_data(const struct artifact_state *s, struct workload_data *ret)
{
    struct artifact_state settled = *s;
    const struct artifact_journal *j = &settled.journal;
    if (j->phase == ARTIFACT_UNDECIDED || j->phase == ARTIFACT_TRIAL) {
        artifact_plan_promote(&settled);
    }
    *ret = (struct workload_data){.release = settled.current.name,
                                  .number = j->data_number,
                                  .oldest_number = j->backup_number > j->floor ? j->backup_number
                                                                               : j->floor};
    return j->has_backup && ret->oldest_number < ret->number;
}

static void label_replaced(struct artifact_state *s, struct blob release, uint64_t number)
{
    s->journal.replaces = true;
    s->journal.replaced_release = release;
    s->journal.replaced_number = number;
}

void artifact_plan_undo_trial(struct artifact_state *s)
{
    s->journal.phase = ARTIFACT_UNDECIDED;
    label_replaced(s, s->next.name, s->next.number);
}

/* The backup belongs to the last migration, so it remains useful only for a copy from after that migration. */
void artifact_plan_restore(struct artifact_state *s, const struct workload_data *copy)
{
    struct artifact_journal *j = &s->journal;
    label_replaced(s, artifact_data_version(s).name, j->data_number);
    j->phase = ARTIFACT_RESTORING;
    j->restored = true;
    j->restored_release = copy->release;
    j->restored_copy = copy->copy;
    if (copy->number != j->data_number) {
        j->has_backup = false;
        j->backup_number = 0;
    }
    if (copy->number > 0) {
        j->component = component_of(&(struct artifact_version){.name = copy->release});
    }
    j->data_number = copy->number;
}

void artifact_plan_begin(struct artifact_state *s, const struct artifact_version *v,
                         enum artifact_phase phase)
{
    if (phase == ARTIFACT_DOWNGRADE) {
        label_replaced(s, s->current.name, s->journal.data_number);
    }
    s->journal.phase = phase;
    s->next = *v;
    if (v->name.len > 0) {
        s->journal.component = component_of(v);
    }
    if (v->forbids_downgrade && phase != ARTIFACT_DOWNGRADE) {
        s->journal.floor = v->number;
    }
}

void artifact_plan_abandon(struct artifact_state *s)
{
    s->journal.phase = ARTIFACT_SETTLED;
    s->next = (struct artifact_version){.number = 0};
}

static void replace_current(struct artifact_state *s)
{
    if (!artifact_same_release(&s->current, &s->next)) {
        s->previous = s->current;
    }
    s->current = s->next;
    if (s->current.name.len == 0) {
        s->unsigned_version = s->current;
    }
    s->journal.fenced = s->journal.restored = false;
    s->journal.restored_release = blob_of(NULL, 0);
    s->journal.attempts = 0;
    artifact_plan_abandon(s);
}

void artifact_plan_promote(struct artifact_state *s)
{
    if (artifact_needs_migration(s, &s->next)) {
        s->journal.has_backup = true;
        s->journal.backup_number = s->journal.data_number;
        s->journal.data_number = s->next.number;
    }
    replace_current(s);
}

void artifact_plan_downgraded(struct artifact_state *s)
{
    s->journal.data_number = s->journal.backup_number;
    s->journal.backup_number = 0;
    s->journal.has_backup = false;
    replace_current(s);
}
