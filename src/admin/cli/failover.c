#include "admin/cli/failover.h"

#include "admin/cli/client.h"
#include "base/clock.h"
#include "base/text.h"
#include "client/login/api_addresses.h"

#define PERSON_PATH "/v1/person"
#define AUTHORITIES_PATH "/v1/authorities"
#define REFRESH_INTERVAL_MS (10LL * 60 * 1000)
#define REFRESH_TIMEOUT_MS 2000
/* After this time, the client tries the address of the login first again. */
#define PREFERRED_MS (10LL * 60 * 1000)
#define QUICK_CONNECT_MS 3000
#define CANDIDATES_MAX (API_ADDRESSES_MAX + HOSTPORT_MAX / 4)

struct candidates {
    struct candidate {
        char address[HOSTPORT_MAX + 1];
        bool is_first_of_login;
        bool tunnels; /* the second attempt at an address whose handshake stalled */
    } of[CANDIDATES_MAX + 1];
    size_t count;
};

static void add_candidate(struct candidates *list, struct blob address)
{
    for (size_t i = 0; i < list->count; i++) {
        if (blob_equal(blob_str(list->of[i].address), address)) {
            return;
        }
    }
    if (list->count < CANDIDATES_MAX) {
        struct candidate *added = &list->of[list->count];
        text_copy(added->address, sizeof added->address, address);
        added->is_first_of_login = list->count++ == 0;
    }
}

/* The addresses of the login come first, because a load balancer or an ingress node may be the only way in. */
static void find_candidates(const struct remote *r, const struct api_addresses *learned,
                            struct candidates *ret)
{
    const char *preferred = r->via[0] != '\0'                               ? r->via
                            : learned->preferred_until_ms > clock_wall_ms() ? learned->preferred
                                                                            : "";
    ret->count = 0;
    for (const char *p = r->at.address; ret->count == 0 || *p != '\0';) {
        const size_t len = strcspn(p, ",");
        add_candidate(ret, blob_of(p, len));
        p += len + (p[len] == ',');
    }
    for (size_t i = 0; i < learned->count; i++) {
        add_candidate(ret, blob_str(learned->of[i]));
    }
    for (size_t i = 1; i < ret->count; i++) {
        if (strcmp(ret->of[i].address, preferred) == 0) {
            const struct candidate first = ret->of[i];
            memmove(ret->of + 1, ret->of, i * sizeof ret->of[0]);
            ret->of[0] = first;
            break;
        }
    }
}

/* Whether the request may go to another address after this result. */
static bool failover_is_safe(const struct api_request *request, enum remote_delivery delivery,
                             int rc, struct blob problem)
{
    char outcome[16];
    const bool repeatable = request->key != NULL || strcmp(request->method, "GET") == 0;
    switch (delivery) {
        case DELIVERY_NOT_SENT:
        case DELIVERY_UNVERIFIED:
            return true;
        case DELIVERY_UNKNOWN:
            return repeatable && (rc == -ERR_UNREACHABLE || rc == -ERR_CLOSED);
        case DELIVERY_ANSWERED:
            /* The identity provider has replaced the refresh token that the request carries. */
            if (mp_find(problem, "refresh").len > 0) {
                return false;
            }
            mp_find_str(problem, "outcome", outcome, sizeof outcome);
            return (rc == -ERR_NOT_AUTHORITY || rc == -ERR_NO_QUORUM) &&
                   (repeatable || strcmp(outcome, "unknown") != 0);
    }
    return false;
}

/* The failure that is reported if no address works. */
struct failure {
    int rank, rc;
    uint32_t retry_after_ms;
    char address[HOSTPORT_MAX + 1];
    struct buf doc;
};

static void note_failure(struct failure *best, const struct candidate *candidate,
                         const struct cli *c, int rc, const struct buf *doc)
{
    const enum remote_delivery delivery = c->remote->delivery;
    /* A request that may have been applied must not be reported as one that was refused or never sent. */
    char outcome[16];
    mp_find_str(buf_blob(doc), "outcome", outcome, sizeof outcome);
    const int rank = strcmp(outcome, "unknown") == 0 ? 5
                     : delivery == DELIVERY_UNKNOWN  ? 4
                     : delivery == DELIVERY_ANSWERED ? 3
                     : candidate->is_first_of_login  ? 2
                                                     : 1;
    if (rank > best->rank) {
        best->rank = rank;
        best->rc = rc;
        best->retry_after_ms = c->retry_after_ms;
        memcpy(best->address, candidate->address, sizeof best->address);
        buf_clear(&best->doc);
        buf_add(&best->doc, doc->data, doc->len);
    }
}

/* A filter may have dropped the handshake. The tunnel comes last, so that a hung authority does not delay the failover. */
static void add_tunnel_candidate(struct candidates *list, const struct remote *r)
{
    if (r->detour.obstacle == OBSTACLE_STALLED && !list->of[list->count - 1].tunnels) {
        struct candidate *added = &list->of[list->count++];
        *added = (struct candidate){.tunnels = true};
        memcpy(added->address, r->via, sizeof added->address);
    }
}

static int try_candidate(struct cli *c, const struct api_request *request, failover_send send,
                         const struct candidate *candidate, struct buf *doc)
{
    struct remote *r = c->remote;
    memcpy(r->via, candidate->address, sizeof r->via);
    if (candidate->tunnels) {
        detour_begin(r, r->via, OBSTACLE_STALLED);
        r->connect_timeout_ms = QUICK_CONNECT_MS;
    }
    r->detour.skip_direct = candidate->tunnels;
    const int rc = send(c, request, doc);
    r->detour.skip_direct = false;
    if (r->delivery == DELIVERY_ANSWERED && r->detour.obstacle == OBSTACLE_NONE) {
        r->detour.diagnosis.rc = 0;
    }
    return rc;
}

/* Returns false if no address worked. */
static bool try_candidates(struct cli *c, const struct api_request *request, failover_send send,
                           struct candidates *list, struct buf *doc, int *ret_rc)
{
    struct remote *r = c->remote;
    struct api_request attempt = *request;
    struct failure best = {.rank = 0};
    const uint64_t began_ms = clock_mono_ms();
    bool done = false, unverified = false;
    buf_init(&best.doc, CLIENT_DOC_MAX);
    for (size_t i = 0; i < list->count && !done; i++) {
        const uint64_t spent_ms = i == 0 ? 0 : clock_mono_ms() - began_ms;
        const bool late = i > 0 && spent_ms >= request->timeout_ms;
        if (late && (c->hurry || !list->of[i].tunnels)) {
            continue;
        }
        attempt.timeout_ms = late ? client_attempt_ms(spent_ms, request->timeout_ms)
                                  : request->timeout_ms - (uint32_t)spent_ms;
        const uint32_t half_ms = attempt.timeout_ms / 2 + 1;
        r->connect_timeout_ms = list->count == 1 || r->all_failed ? 0
                                : half_ms < QUICK_CONNECT_MS      ? half_ms
                                                                  : QUICK_CONNECT_MS;
        *ret_rc = try_candidate(c, &attempt, send, &list->of[i], doc);
        done = *ret_rc == 0 || !failover_is_safe(request, r->delivery, *ret_rc, buf_blob(doc));
        if (!done) {
            note_failure(&best, &list->of[i], c, *ret_rc, doc);
            add_tunnel_candidate(list, r);
            unverified = unverified ||
                         (r->delivery == DELIVERY_UNVERIFIED && list->of[i].is_first_of_login);
        }
    }
    if (!done) {
        r->all_failed = true;
        *ret_rc = best.rc;
        c->retry_after_ms = best.retry_after_ms;
        memcpy(r->via, best.address, sizeof r->via);
        buf_clear(doc);
        buf_add(doc, best.doc.data, best.doc.len);
    } else if (unverified) {
        cli_note(c,
                 "Warning: the server at https://%.*s did not prove that it is an authority of %s. "
                 "The request went to https://%s instead.",
                 (int)strcspn(r->at.address, ","), r->at.address, r->at.cluster_name, r->via);
    }
    buf_fini(&best.doc);
    return done;
}

static bool is_refresh_due(const struct cli *c, const struct api_request *request,
                           const struct api_addresses *learned)
{
    const int64_t now_ms = clock_wall_ms();
    const bool changes_authorities = strcmp(request->method, "GET") != 0 &&
                                     strncmp(request->path, AUTHORITIES_PATH,
                                             strlen(AUTHORITIES_PATH)) == 0;
    return c->remote->kept && !c->hurry &&
           (changes_authorities || learned->learned_ms > now_ms ||
            learned->learned_ms <= now_ms - REFRESH_INTERVAL_MS);
}

/* Returns whether `learned` has changed. */
static bool refresh(struct cli *c, const struct api_request *request, failover_send send,
                    struct blob answer, struct api_addresses *learned)
{
    static const struct api_request ask = {
        .method = "GET", .path = PERSON_PATH, .timeout_ms = REFRESH_TIMEOUT_MS};
    if (strcmp(request->path, PERSON_PATH) == 0) {
        api_addresses_learn(learned, &c->remote->at, answer);
        return true;
    }
    if (!is_refresh_due(c, request, learned)) {
        return false;
    }
    AUTO_BUF(person, CLIENT_DOC_MAX);
    const bool answered = send(c, &ask, &person) == 0;
    if (answered) {
        api_addresses_learn(learned, &c->remote->at, buf_blob(&person));
    }
    return answered;
}

/* A stall takes seconds to detect, so later commands begin with the tunnel. Returns whether `learned` has changed. */
static bool remember_stall(const struct detour *detour, struct api_addresses *learned)
{
    const char *stalled = detour->reason == OBSTACLE_STALLED ? detour->address : "";
    if (strcmp(stalled, learned->stalled) == 0) {
        return false;
    }
    text_copy(learned->stalled, sizeof learned->stalled, blob_str(stalled));
    learned->stalled_until_ms = clock_wall_ms() + PREFERRED_MS;
    return true;
}

int failover_request(struct cli *c, const struct api_request *request, failover_send send,
                     struct buf *doc)
{
    struct remote *r = c->remote;
    struct api_addresses learned = {.count = 0};
    struct candidates *list = xcalloc(1, sizeof *list);
    const bool has_context = !r->unknown && r->at.name[0] != '\0';
    int rc = -ERR_UNREACHABLE;
    if (has_context) {
        api_addresses_read(&r->at, &learned);
    }
    if (r->via[0] == '\0' && learned.stalled[0] != '\0') {
        detour_begin(r, learned.stalled, OBSTACLE_STALLED);
    }
    r->detour.diagnosis.rc = 0;
    find_candidates(r, &learned, list);
    if (try_candidates(c, request, send, list, doc, &rc) && has_context &&
        r->delivery == DELIVERY_ANSWERED) {
        const bool moved = strcmp(r->via, list->of[0].address) != 0;
        if (moved) {
            memcpy(learned.preferred, r->via, sizeof learned.preferred);
            learned.preferred_until_ms = clock_wall_ms() + PREFERRED_MS;
        }
        const bool refreshed = rc == 0 && refresh(c, request, send, buf_blob(doc), &learned);
        if (remember_stall(&r->detour, &learned) || moved || refreshed) {
            api_addresses_write(&r->at, &learned);
        }
    }
    free(list);
    return rc;
}

void failover_warn_of_single_api(struct cli *c)
{
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    if (client_once(c, "GET", PERSON_PATH, blob_of(NULL, 0), NULL, REFRESH_TIMEOUT_MS, &doc) == 0 &&
        mp_find_bool(buf_blob(&doc), "api_single_authority")) {
        cli_note(c, "Warning: only one authority serves the HTTPS API, so logins and remote "
                    "administration depend on it. Set `api` in rap.yaml on the other authorities.");
    }
}
