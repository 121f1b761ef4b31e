/* The leader's word about who leads to a network (vpn/tenure.h). Words are given from memory, several a second; only another owner
 * is an entry of the log. Any authority is asked, and passes the question on. */
#include "authority/authority_impl.h"
#include "authority/consensus/raft_io_failover.h"
#include "authority/nouns/network/vpn_owner.h"
#include "authority/node_api/outdated.h"
#include "authority/node_api/serve.h"
#include "vpn/tenure.h"
#include "base/text.h"

#define PASS_ON_MS 1000
#define IPV4_ONLY "IPv4 only: "

struct vpn_live {
    struct uuid id;
    struct tenure_judge judge;
    uint64_t leader_since_ms; /* the time as leader in which `judge` heard of a drop */
    bool taking;              /* a command is under way */
    bool running;
    char detail[VPN_DETAIL_MAX + 1];
    uint64_t told_ms; /* monotonic: when its owner said so */
    UT_hash_handle hh;
};

struct vpn_question {
    struct authority *a;
    struct vpn_ask ask;
    struct buf answer;
    int rc;
    authority_access_cb cb;
    void *data;
    struct fabric_call call;
};

static struct vpn_live *find_live(struct authority *a, const struct uuid *id, bool make)
{
    struct vpn_live *l;
    HASH_FIND(hh, a->serve->vpns, id, sizeof *id, l);
    if (l == NULL && make) {
        l = xcalloc(1, sizeof *l);
        l->id = *id;
        HASH_ADD(hh, a->serve->vpns, id, sizeof l->id, l);
    }
    return l;
}

static void forget(struct authority *a, const struct uuid *id)
{
    struct vpn_live *l = find_live(a, id, false);
    if (l != NULL) {
        HASH_DEL(a->serve->vpns, l);
        free(l);
    }
}

void vpn_serve_fini(struct authority *a)
{
    struct vpn_live *l, *next;
    HASH_ITER(hh, a->serve->vpns, l, next)
    {
        HASH_DEL(a->serve->vpns, l);
        free(l);
    }
}

/* --- what the state says --- */

/* --- judging --- */

/* With a majority that answered within half an election timeout from now: a process that was frozen knows that it may be none. */
static bool leads(const struct authority *a)
{
    struct core_status s;
    core_status_brief(a->core, &s);
    return s.role == CORE_LEADER && s.quorum;
}

static struct tenure_time leads_since(const struct authority *a, struct tenure_time now)
{
    int64_t ms = a->leader_since_ms == 0 ? 0 : (int64_t)(authority_mono_ms() - a->leader_since_ms);
    return (struct tenure_time){now.boot_ms - ms, now.raw_ms - ms};
}

/* How long a leader may have given its word without knowing of the next one. */
static int64_t lag_ms(const struct authority *a)
{
    return (int64_t)a->cfg.election_ms + raft_io_election_advance_ms(&a->io, a->leader_since_ms);
}

static void put_word(struct vpn_question *q, const struct vpn_row *row, struct vpn_live *l)
{
    struct tenure_time now = tenure_now();
    /* One that could not run it is as good as silent: another one may. */
    bool yes = row->owner && q->ask.verb != VPN_DROP && q->ask.token <= row->token &&
               q->ask.detail.len == 0 &&
               tenure_judge_word(&l->judge, leads_since(q->a, now), lag_ms(q->a), now);
    msg_encode(&vpn_word_desc,
               &(struct vpn_word){.token = row->token, .yes = yes, .owner = row->owner},
               &q->answer);
}

static void finish(void *data)
{
    struct vpn_question *q = data;
    q->cb(q->data, q->rc, buf_blob(&q->answer));
    buf_fini(&q->answer);
    free(q);
}

/* Decided, or refused: either way the state says who it is. */
static void taken(void *data, int rc, struct blob doc)
{
    struct vpn_question *q = data;
    struct vpn_row row;
    struct vpn_live *l = find_live(q->a, &q->ask.vpn_id, false);
    (void)doc;
    if (l != NULL) {
        l->taking = false;
    }
    rc = rc == -ERR_CANCELED || l == NULL ? -ERR_CANCELED
                                          : vpn_owner_find(q->a->fsm, &q->ask, &row);
    rc = rc != 0 ? rc : !row.member ? -ERR_NOT_FOUND : !leads(q->a) ? -ERR_NOT_LEADER : 0;
    if (rc == 0) {
        tenure_judge_see(&l->judge, row.token, tenure_now());
        put_word(q, &row, l);
    }
    q->rc = rc;
    finish(q);
}

static void take(struct vpn_question *q, struct vpn_live *l)
{
    struct buf body;
    struct tenure_time now = tenure_now();
    l->taking = true;
    const struct vpn_take t = {.vpn_id = q->ask.vpn_id,
                               .node_id = q->ask.node_id,
                               .token = q->ask.token,
                               .asked = q->ask.asked,
                               .silent_ms = (uint64_t)(now.boot_ms - l->judge.heard.boot_ms)};
    buf_init(&body, CMD_BODY_MAX);
    msg_encode(&vpn_take_desc, &t, &body);
    call_internal(q->a, "vpn.take", buf_blob(&body), NULL, ACTOR_SYSTEM, "", taken, q);
    buf_fini(&body);
}

/* True: the answer comes later. */
static bool judge(struct vpn_question *q)
{
    struct authority *a = q->a;
    struct vpn_row row;
    q->rc = vpn_owner_find(a->fsm, &q->ask, &row);
    if (q->rc != 0) {
        forget(a, &q->ask.vpn_id);
        return false;
    }
    /* An owner that was taken out of the network's nodes may still say that it has stopped. */
    if (!row.member && !(row.owner && q->ask.verb == VPN_DROP)) {
        q->rc = -ERR_NOT_FOUND;
        return false;
    }
    struct vpn_live *l = find_live(a, &q->ask.vpn_id, true);
    struct tenure_time now = tenure_now();
    if (l->leader_since_ms !=
        a->leader_since_ms) { /* the owner may have asked another leader since */
        l->leader_since_ms = a->leader_since_ms;
        l->judge.dropped = 0;
    }
    tenure_judge_see(&l->judge, row.token, now);
    if (q->ask.verb == VPN_DROP) {
        /* Only its owner can have stopped under the present token. */
        if (q->ask.token < row.token || (q->ask.token == row.token && row.owner)) {
            tenure_judge_dropped(&l->judge, q->ask.token);
        }
    } else if (q->ask.verb == VPN_WANT && !row.owner && !row.disabled &&
               q->ask.token == row.token && !l->taking &&
               tenure_judge_free(&l->judge, leads_since(a, now), now)) {
        take(q, l);
        return true;
    } else if (row.owner) {
        l->running = q->ask.running;
        l->told_ms = authority_mono_ms();
        text_copy(l->detail, sizeof l->detail, q->ask.detail);
        if (l->running && l->detail[0] == '\0' && q->ask.ipv6_detail.len > 0) {
            const size_t at = strlen(IPV4_ONLY);
            memcpy(l->detail, IPV4_ONLY, at);
            text_copy(l->detail + at, sizeof l->detail - at, q->ask.ipv6_detail);
        }
    }
    put_word(q, &row, l);
    return false;
}

const char *vpn_live_state(const struct authority *a, const struct uuid *vpn_id,
                           char ret_detail[VPN_DETAIL_MAX + 1])
{
    struct vpn_live *l;
    ret_detail[0] = '\0';
    HASH_FIND(hh, a->serve->vpns, vpn_id, sizeof *vpn_id, l);
    if (l == NULL || l->told_ms == 0 || authority_mono_ms() - l->told_ms > 2 * TENURE_MS) {
        return "unknown";
    }
    (void)snprintf(ret_detail, VPN_DETAIL_MAX + 1, "%s", l->detail);
    return l->running ? "running" : l->detail[0] != '\0' ? "blocked" : "waiting";
}

/* --- on its way --- */

static void passed_on(struct fabric_call *call, int rc, struct blob body)
{
    struct vpn_question *q = container_of(call, struct vpn_question, call);
    buf_add(&q->answer, body.data, body.len);
    q->rc = rc;
    finish(q);
}

static int pass_on(struct vpn_question *q)
{
    struct core_status s;
    struct buf body;
    core_status(q->a->core, &s);
    const struct uuid *leader = s.leader == 0 ? NULL : raft_net_node(q->a, s.leader);
    if (leader == NULL || uuid_equal(leader, &q->a->cfg.node_id)) {
        return -ERR_NO_QUORUM;
    }
    buf_init(&body, RPC_FRAME_MAX);
    msg_encode(&vpn_ask_desc, &q->ask, &body);
    int rc = fabric_call_start(q->a->cfg.fabric, &q->call, leader, "vpn", buf_blob(&body),
                               PASS_ON_MS, passed_on);
    buf_fini(&body);
    return rc;
}

static void answer(struct authority *a, const struct vpn_ask *ask, bool from_authority,
                   authority_access_cb cb, void *data)
{
    struct vpn_question *q = xcalloc(1, sizeof *q);
    *q = (struct vpn_question){.a = a, .ask = *ask, .cb = cb, .data = data};
    buf_init(&q->answer, RPC_FRAME_MAX);
    if (a->closing || a->fence.fenced) {
        q->rc = a->closing ? -ERR_CLOSED : -ERR_FENCED;
    } else if (leads(a) && authority_is_current(a)) {
        if (judge(q)) {
            return;
        }
    } else {
        q->rc = from_authority ? -ERR_NOT_LEADER : pass_on(q);
        if (q->rc == 0) {
            return;
        }
    }
    a->io_env.defer(a->io_env.data, finish, q);
}

void authority_vpn(struct authority *a, struct blob body, authority_access_cb cb, void *data)
{
    struct vpn_ask ask;
    CHECK(msg_decode(&vpn_ask_desc, MSG_LENIENT, body, &ask) == 0);
    ask.node_id = a->cfg.node_id;
    answer(a, &ask, false, cb, data);
}

static void answered(void *data, int rc, struct blob body)
{
    fabric_answer(data, rc, body);
}

static void on_ask(void *data, struct fabric_request *rq, struct blob body)
{
    struct authority *a = data;
    const struct fabric_peer *peer = fabric_request_peer(rq);
    struct vpn_ask ask;
    int rc = a->closing ? -ERR_CLOSED : msg_decode(&vpn_ask_desc, MSG_LENIENT, body, &ask);
    bool passed = rc == 0 && !uuid_is_nil(&ask.node_id) && peer->identity.authority;
    if (rc == 0 && !passed) {
        ask.node_id = peer->identity.node_id;
        rc = outdated_admits(a, peer);
    }
    if (rc != 0) {
        fabric_answer(rq, rc, blob_of(NULL, 0));
        return;
    }
    answer(a, &ask, passed, answered, rq);
}

void vpn_serve(struct authority *a)
{
    fabric_serve(a->cfg.fabric,
                 &(struct fabric_service){.name = "vpn", .data = a, .request = on_ask});
}
