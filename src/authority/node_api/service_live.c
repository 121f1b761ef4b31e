#include "authority/node_api/service_live.h"

#include "authority/node_api/serve.h"
#include "authority/nouns/deployment/workload.h"
#include "base/siphash.h"
#include "base/text.h"

#define SERVICES_MAX_BYTES (16u << 10)
#define CRASH_LOOP_MS 30000  /* after a repeated crash, an instance must run this long to count */
#define SLOW_START_MS 60000

/* --- storing reports --- */

static int by_resource(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct uuid));
}

const struct check_outcome *check_outcomes_find(const struct check_outcomes *list,
                                                const struct uuid *resource_id)
{
    return list->count == 0
               ? NULL
               : bsearch(resource_id, list->all, list->count, sizeof *list->all, by_resource);
}

static void check_outcomes_fini(struct check_outcomes *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        free(list->all[i].detail);
    }
    free(list->all);
}

void service_report_fini(struct service_report *r)
{
    buf_fini(&r->services);
    free(r->delivery_error);
    check_outcomes_fini(&r->checks);
    check_outcomes_fini(&r->faults);
    free(r->shares);
    free(r->recording_top_login);
    buf_fini(&r->recording_shares);
    *r = (struct service_report){.shares = NULL};
}

static void store_checks(struct check_outcomes *to, const struct mp_list *list)
{
    struct mp_reader in;
    mp_reader_init(&in, list->raw);
    to->all = xcalloc(list->count, sizeof *to->all);
    for (uint32_t i = 0; i < list->count; i++) {
        struct check_sample s;
        char detail[HEALTH_DETAIL_MAX + 1];
        const struct blob one = mp_get_bin(&in, SIZE_MAX);
        if (in.err == 0 && msg_decode(&check_sample_desc, MSG_LENIENT, one, &s) == 0) {
            health_detail_copy(detail,
                               s.probed || s.failing
                                   ? s.detail
                                   : blob_str("its version checks only the TCP connection"));
            to->all[to->count++] = (struct check_outcome){
                .resource_id = s.resource_id,
                .failing = s.failing,
                .code = s.code,
                .definition = s.definition,
                .detail = detail[0] == '\0' ? NULL : xstrdup(detail)};
        }
    }
    qsort(to->all, to->count, sizeof *to->all, by_resource);
}

static bool is_valid_share(const struct share_sample *s)
{
    return s->limit < SHARED_LIMITS_COUNT && s->kind >= SHARE_USER && s->kind <= SHARE_NETWORK;
}

static void store_shares(struct service_report *r, const struct mp_list *list)
{
    struct mp_reader in;
    mp_reader_init(&in, list->raw);
    r->shares = xcalloc(SHARED_LIMITS_COUNT, sizeof *r->shares);
    for (uint32_t i = 0; i < list->count; i++) {
        struct share_sample s;
        const struct blob one = mp_get_bin(&in, SIZE_MAX);
        if (in.err == 0 && msg_decode(&share_sample_desc, MSG_LENIENT, one, &s) == 0 &&
            is_valid_share(&s)) {
            struct share_status *to = &r->shares[s.limit];
            *to = (struct share_status){.kind = s.kind, .held = s.held, .share = s.share};
            text_copy(to->name, sizeof to->name, s.name);
        }
    }
}

void service_report_store(struct service_report *r, const struct heartbeat *hb)
{
    service_report_fini(r);
    buf_init(&r->services, SERVICES_MAX_BYTES);
    buf_add(&r->services, hb->services.raw.data, hb->services.raw.len);
    r->services_count = r->services.err == 0 ? hb->services.count : 0;
    text_copy(r->failing_channels, sizeof r->failing_channels, hb->failing_channels);
    r->recording_storage_percent = hb->recording_storage_percent;
    r->recordings_held = hb->recordings_held;
    buf_init(&r->recording_shares, RECORDING_SHARES_MAX_BYTES);
    buf_add(&r->recording_shares, hb->recording_shares.raw.data, hb->recording_shares.raw.len);
    const struct blob login = hb->recording_top_login;
    if (login.len > 0 && text_is_clean((const char *)login.data, login.len)) {
        r->recording_top_login = xasprintf("%.*s", (int)login.len, (const char *)login.data);
    }
    if (hb->delivery_error.len > 0 &&
        text_is_clean((const char *)hb->delivery_error.data, hb->delivery_error.len)) {
        r->delivery_error = xasprintf("%.*s", (int)hb->delivery_error.len,
                                      (const char *)hb->delivery_error.data);
    }
    if (hb->shares.count > 0) {
        store_shares(r, &hb->shares);
    }
    if (hb->checks.count > 0) {
        store_checks(&r->checks, &hb->checks);
    }
    if (hb->faults.count > 0) {
        store_checks(&r->faults, &hb->faults);
    }
}

/* --- reading them --- */

static void set_status(struct service_status *s, enum service_state state, const char *detail)
{
    s->state = state;
    health_detail_copy(s->detail, blob_str(detail));
}

/* Initializes ret. Returns NULL if the node has no current report. */
static const struct live_node *reporting_node(const struct authority *a, const struct uuid *id,
                                              struct service_status *ret)
{
    const struct live_node *n;
    HASH_FIND(hh, a->serve->live, id, sizeof *id, n);
    *ret = (struct service_status){.offline = n != NULL && strcmp(n->committed, "stale") == 0};
    ret->awaited = !ret->offline && (n == NULL || !n->heard);
    if (ret->offline || ret->awaited) {
        set_status(ret, SERVICE_UNKNOWN,
                   ret->offline ? "the node is offline"
                                : "the node has not reported to this leader yet");
        return NULL;
    }
    return n;
}

static bool find_sample(const struct service_report *r, const char *name,
                        struct service_sample *ret)
{
    struct mp_reader in;
    mp_reader_init(&in, buf_blob(&r->services));
    for (uint32_t i = 0; i < r->services_count; i++) {
        const struct blob one = mp_get_bin(&in, SIZE_MAX);
        if (in.err == 0 && msg_decode(&service_sample_desc, MSG_LENIENT, one, ret) == 0 &&
            blob_equal(ret->name, blob_str(name))) {
            return true;
        }
    }
    return false;
}

/* A higher number decides the state of the desktop role. */
static int adapter_precedence(uint64_t state)
{
    return state == SERVICE_DEGRADED ? 3 : state == SERVICE_RUNNING ? 2 : state == SERVICE_STARTING;
}

/* Nodes report each adapter under its own name. */
static bool find_desktop_sample(const struct service_report *r, struct service_sample *ret)
{
    bool found = false;
    for (const char *const *role = desktop_adapters; *role != NULL; role++) {
        struct service_sample s;
        if (find_sample(r, *role, &s) &&
            (!found || adapter_precedence(s.state) > adapter_precedence(ret->state))) {
            *ret = s;
            found = true;
        }
    }
    return found;
}

void service_live_builtin(const struct authority *a, const struct uuid *node_id, const char *name,
                          struct service_status *ret)
{
    struct service_sample s;
    const struct live_node *n = reporting_node(a, node_id, ret);
    if (n == NULL) {
        return;
    }
    if (strcmp(name, DESKTOP_ROLE) == 0 ? find_desktop_sample(&n->services, &s)
                                        : find_sample(&n->services, name, &s)) {
        ret->state = s.state <= SERVICE_STOPPED ? (enum service_state)s.state : SERVICE_UNKNOWN;
        ret->config_version = s.config_version;
        health_detail_copy(ret->detail, s.detail);
    } else if (strcmp(name, "web-ingress") == 0 && n->ingress[0] != '\0') {
        const bool open = strcmp(n->ingress, "open") == 0;
        set_status(ret, open ? SERVICE_RUNNING : SERVICE_DEGRADED, open ? "" : n->ingress);
    } else if (strcmp(name, SERVICE_OVERLAY) == 0 && n->mesh != NULL) {
        ret->state = SERVICE_RUNNING;
    } else {
        set_status(ret, SERVICE_UNKNOWN,
                   n->services.services_count == 0
                       ? "the node's version does not report this service"
                       : "the node has not applied the role yet");
    }
}

static enum service_state instance_state(const struct workload_sample *s, int64_t node_now_ms)
{
    switch ((enum workload_state)s->state) {
        case WORKLOAD_RUNNING:
            return s->restarts > 1 && s->exited_ms > node_now_ms - CRASH_LOOP_MS ? SERVICE_DEGRADED
                                                                                 : SERVICE_RUNNING;
        case WORKLOAD_FINISHED:
            return SERVICE_RUNNING;
        case WORKLOAD_STARTING:
        case WORKLOAD_STOPPING:
            return s->restarts > 0 ||
                           (s->since_ms != 0 && s->since_ms < node_now_ms - SLOW_START_MS)
                       ? SERVICE_DEGRADED
                       : SERVICE_STARTING;
        case WORKLOAD_STOPPED:
            return SERVICE_STOPPED;
        case WORKLOAD_WAITING:
        case WORKLOAD_FAILED:
        case WORKLOAD_DEGRADED:
            return SERVICE_DEGRADED;
    }
    return SERVICE_UNKNOWN;
}

void service_live_workload(const struct authority *a, const struct uuid *node_id,
                           const struct uuid *workload_id, struct service_status *ret)
{
    struct workload_sample s;
    bool heard;
    const struct live_node *n = reporting_node(a, node_id, ret);
    if (n == NULL) {
        return;
    }
    if (!work_live_find(a, node_id, workload_id, &s, &heard)) {
        set_status(ret, SERVICE_STARTING, "the node has not reported on this workload yet");
        return;
    }
    /* The sample's times are by the node's clock, which a node may report as any number. */
    ret->state = instance_state(&s, n->observed_ms > 0 ? n->observed_ms : 0);
    if (s.detail.len > 0) {
        health_detail_copy(ret->detail, s.detail);
    } else if (ret->state == SERVICE_DEGRADED && s.restarts > 0) {
        (void)snprintf(ret->detail, sizeof ret->detail,
                       "the program keeps exiting (restarts: %llu)",
                       (unsigned long long)s.restarts);
    } else if (ret->state != SERVICE_RUNNING && workload_state_word(s.state) != NULL) {
        (void)snprintf(ret->detail, sizeof ret->detail, "the instance's state is %s",
                       workload_state_word(s.state));
    }
}

static uint64_t digest_add(uint64_t digest, struct blob name, uint64_t state)
{
    return siphash(&(struct siphash_key){.k = {digest, state}}, name.data, name.len);
}

uint64_t service_report_digest(const struct live_node *n)
{
    struct mp_reader in;
    uint64_t digest = digest_add(strcmp(n->ingress, "open") == 0, blob_str(""), n->release.state);
    mp_reader_init(&in, buf_blob(&n->services.services));
    for (uint32_t i = 0; i < n->services.services_count; i++) {
        struct service_sample s;
        if (msg_decode(&service_sample_desc, MSG_LENIENT, mp_get_bin(&in, SIZE_MAX), &s) == 0) {
            digest = digest_add(digest, s.name, s.state);
        }
    }
    mp_reader_init(&in, buf_blob(&n->work.raw));
    for (uint32_t i = 0; i < n->work.count; i++) {
        struct workload_sample s;
        if (msg_decode(&workload_sample_desc, MSG_LENIENT, mp_get_bin(&in, SIZE_MAX), &s) == 0) {
            digest = digest_add(digest, blob_of(s.workload_id.b, sizeof s.workload_id.b),
                                s.state << 8 |
                                    instance_state(&s, n->observed_ms > 0 ? n->observed_ms : 0));
        }
    }
    return digest;
}

/* A higher number decides the state of a role with several workloads. */
static int precedence(enum service_state state)
{
    switch (state) {
        case SERVICE_RUNNING:
            return 4;
        case SERVICE_UNKNOWN:
        case SERVICE_STARTING:
            return 3;
        case SERVICE_DEGRADED:
            return 2;
        case SERVICE_STOPPED:
            break;
    }
    return 1;
}

void service_live_role(struct authority *a, const struct uuid *node_id,
                       const struct role_kind *role, struct service_status *ret)
{
    char id[UUID_TEXT_MAX];
    bool any = false;
    if (role->workload == NULL) {
        service_live_builtin(a, node_id, role->name, ret);
        return;
    }
    *ret = (struct service_status){.state = SERVICE_STOPPED};
    set_status(ret, SERVICE_STOPPED, "no workload implements this role");
    uuid_format(node_id, id);
    struct db_stmt *st = workloads_of_role(state_db(a), role->name, id);
    while (db_step(st) == 1) {
        struct service_status one;
        struct uuid workload_id;
        if (uuid_parse(db_col_text(st, "id"), &workload_id) == 0) {
            service_live_workload(a, node_id, &workload_id, &one);
            if (!any || precedence(one.state) > precedence(ret->state)) {
                *ret = one;
            }
            any = true;
        }
    }
    db_done(st);
}

static const struct check_outcome *find_fault(const struct service_report *r,
                                              const struct served_resource *resource)
{
    const struct check_outcome *f = check_outcomes_find(&r->faults, &resource->id);
    return f != NULL && f->failing && (f->definition == 0 || f->definition == resource->definition)
               ? f
               : NULL;
}

void service_live_resource(const struct authority *a, const struct uuid *node_id,
                           const struct served_resource *resource, struct service_status *ret)
{
    const struct live_node *n = reporting_node(a, node_id, ret);
    if (n == NULL) {
        return;
    }
    const struct service_report *r = &n->services;
    const struct check_outcome *fault = find_fault(r, resource);
    const struct check_outcome *found = resource->is_checked
                                            ? check_outcomes_find(&r->checks, &resource->id)
                                            : NULL;
    if (fault != NULL && (found == NULL || !found->failing)) {
        found = fault;
    }
    if (found != NULL) {
        set_status(ret, found->failing ? SERVICE_DEGRADED : SERVICE_RUNNING,
                   found->detail == NULL ? "" : found->detail);
        ret->code = found->code;
    } else if (resource->is_checked) {
        set_status(ret, SERVICE_UNKNOWN,
                   r->services_count == 0 ? "the node's version does not run health checks"
                                          : "the check has no result yet");
    } else {
        ret->state = SERVICE_RUNNING;
    }
}
