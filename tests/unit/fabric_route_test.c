#include "lib/route_net.h"

static void test_chain_of_relays_learns_the_far_end(void **state)
{
    struct net *w = *state;
    start_chain(w, 5);
    run(w, 500);
    assert_int_equal(path_cost(w, 0, 4), 4000);
    assert_int_equal(path_cost(w, 4, 0), 4000);
}

static void test_cheapest_path_is_chosen_not_the_shortest(void **state)
{
    struct net *w = *state;
    start(w, 4);
    link_nodes(w, 0, 3, 90000);
    link_nodes(w, 0, 1, 5000);
    link_nodes(w, 1, 2, 5000);
    link_nodes(w, 2, 3, 5000);
    run(w, 500);
    assert_int_equal(path_cost(w, 0, 3), 15000);
}

static void test_cut_moves_traffic_and_a_newer_seqno_is_asked_for(void **state)
{
    struct net *w = *state;
    start(w, 4);
    link_nodes(w, 0, 3, 5000);
    link_nodes(w, 0, 1, 5000);
    link_nodes(w, 1, 2, 5000);
    link_nodes(w, 2, 3, 50000);
    run(w, 500);
    assert_int_equal(path_cost(w, 1, 3), 10000);
    cut(w, 0, 3); /* what is left is worse than what 1 and 0 have advertised: infeasible as it is */
    run(w, 1000);
    assert_int_equal(path_cost(w, 0, 3), 60000);
    assert_int_equal(path_cost(w, 1, 3), 55000);
    assert_true(counters(w, 0).requests_out + counters(w, 1).requests_out > 0);
    cut(w, 2, 3);
    run(w, 1000);
    assert_int_equal(path_cost(w, 0, 3), -1);
    link_nodes(w, 0, 3, 5000);
    run(w, 1000);
    assert_int_equal(path_cost(w, 2, 3), 15000);
}

static void test_a_slightly_better_path_does_not_move_traffic(void **state)
{
    struct net *w = *state;
    start(w, 4);
    link_nodes(w, 0, 1, 10000);
    link_nodes(w, 1, 3, 10000);
    run(w, 300);
    link_nodes(w, 0, 2, 9500);
    link_nodes(w, 2, 3, 9500);
    run(w, 500);
    assert_int_equal(next_hop(w, 0, 3), 1);
    step(w, 0, (struct route_event){.kind = ROUTE_LINK_COST, .neighbour = id_of(2), .cost = 1000});
    run(w, 100);
    assert_int_equal(next_hop(w, 0, 3), 2);
}

/* The way moves behind the next hop, which stays: whoever waits for an acknowledgement is told by the
 * generation. Noise tells nobody. */
static void test_way_that_moves_behind_the_next_hop_is_noticed(void **state)
{
    struct net *w = *state;
    start(w, 5);
    link_nodes(w, 0, 1, 1000);
    link_nodes(w, 1, 2, 1000);
    link_nodes(w, 2, 4, 1000);
    link_nodes(w, 1, 3, 1200);
    link_nodes(w, 3, 4, 1000);
    run(w, 1000);
    assert_int_equal(path_cost(w, 0, 4), 3000);
    uint64_t before = route_generation(w->t[0]);
    step(w, 1, (struct route_event){.kind = ROUTE_LINK_COST, .neighbour = id_of(2), .cost = 1100});
    run(w, 100);
    assert_int_equal(route_generation(w->t[0]), before);
    cut(w, 1, 2); /* told, though the other way is as long and costs much the same */
    run(w, 100);
    assert_int_equal(next_hop(w, 1, 4), 3);
    assert_int_equal(next_hop(w, 0, 4), 1);
    const struct uuid far_end = id_of(4);
    assert_int_equal(route_destination_find(w->t[0], &far_end)->route[0].last.metric, 2200);
    assert_true(route_generation(w->t[0]) > before);
    before = route_generation(w->t[0]);
    step(w, 1, (struct route_event){.kind = ROUTE_LINK_COST, .neighbour = id_of(3), .cost = 90000});
    run(w, 100);
    assert_int_equal(next_hop(w, 0, 4), 1);
    assert_true(route_generation(w->t[0]) > before);
}

static void test_lost_messages_are_repeated(void **state)
{
    struct net *w = *state;
    w->lose_each = 3;
    start_chain(w, 5);
    run(w, 3000);
    assert_int_equal(path_cost(w, 0, 4), 4000);
    cut(w, 3, 4);
    run(w, 3000);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(next_hop(w, i, 4), -1); /* every withdrawal arrived */
    }
    assert_true(counters(w, 0).retries + counters(w, 1).retries + counters(w, 2).retries > 0);
}

static void test_leaf_asks_and_learns_and_is_told_no_more(void **state)
{
    struct net *w = *state;
    w->relay[0] = w->relay[3] = false;
    start_chain(w, 4);
    run(w, 500);
    assert_int_equal(next_hop(w, 0, 3), -1);
    assert_int_equal(route_destination_count(w->t[0]), 1); /* its relay, nothing else */
    step(w, 0, (struct route_event){.kind = ROUTE_WANT, .dst = id_of(3)});
    run(w, 500);
    assert_int_equal(path_cost(w, 0, 3), 3000);
    assert_int_equal(next_hop(w, 0, 2), -1);
    cut(w, 2, 3);
    run(w, 500);
    assert_int_equal(next_hop(w, 0, 3), -1); /* it is told of changes */
}

/* The new neighbour's end of the link comes up a moment later than ours, and it drops what we ask first. */
static void test_leaf_asks_a_new_relay_again_when_it_has_a_way_already(void **state)
{
    struct net *w = *state;
    w->relay[0] = w->relay[3] = false;
    start(w, 4);
    link_nodes(w, 0, 1, 50000);
    link_nodes(w, 1, 3, 1000);
    link_nodes(w, 2, 3, 1000);
    step(w, 0, (struct route_event){.kind = ROUTE_WANT, .dst = id_of(3)});
    run(w, 2000);
    assert_int_equal(next_hop(w, 0, 3), 1);
    uint64_t asked = counters(w, 0).requests_out;
    link_nodes(w, 0, 2, 1000);
    w->count = 0; /* all of it is lost */
    run(w, 1500);
    assert_int_equal(next_hop(w, 0, 3), 2);
    run(w, 10000);
    assert_true(counters(w, 0).requests_out - asked <= 2 * ROUTE_WANT_TRIES); /* two relays */
}

static void test_leaf_that_keeps_sending_finds_a_better_relay_minutes_later(void **state)
{
    struct net *w = *state;
    const struct route_event want = {.kind = ROUTE_WANT, .dst = id_of(3)};
    int renewals = 0;
    w->relay[0] = w->relay[3] = false;
    start(w, 4);
    link_nodes(w, 0, 1, 50000);
    link_nodes(w, 1, 3, 1000);
    link_nodes(w, 2, 3, 1000);
    step(w, 0, want);
    for (int second = 0; second < 160; second++) {
        run(w, 1000);
        if (route_want_is_due(w->t[0], &want.dst)) {
            step(w, 0, want);
            renewals++;
        }
    }
    link_nodes(w, 0, 2, 1000);
    run(w, 1500);
    assert_int_equal(next_hop(w, 0, 3), 2);
    assert_int_equal(renewals, 5);
    assert_false(route_want_is_due(w->t[1], &want.dst)); /* A relay learns all routes. */
}

static void test_leaf_that_advertises_others_is_ignored_and_counted(void **state)
{
    struct net *w = *state;
    start_chain(w, 3);
    /* For node 0's configuration, node 1 is an ordinary node. */
    step(w, 0,
         (struct route_event){.kind = ROUTE_NEIGHBOUR_ROLE, .neighbour = id_of(1), .relay = false});
    run(w, 500);
    assert_int_equal(next_hop(w, 0, 2), -1);
    assert_int_equal(next_hop(w, 0, 1), 1);
    assert_true(counters(w, 0).drop_role > 0);
    struct uuid liar = id_of(1);
    uint64_t refused = route_refused_from(w->t[0], &liar);
    assert_true(refused > 0);
    run(w, 2000); /* it is not acknowledged, so it insists */
    assert_true(route_refused_from(w->t[0], &liar) > refused);
}

static void test_leaf_does_not_forward(void **state)
{
    struct net *w = *state;
    struct uuid next;
    struct uuid two = id_of(2);
    struct uuid one = id_of(1);
    w->relay[0] = false;
    start(w, 3);
    link_nodes(w, 0, 1, 1000);
    link_nodes(w, 0, 2, 1000);
    run(w, 500);
    assert_int_equal(route_next_hop(w->t[0], &two, NULL, &next), ROUTE_NONE);
    assert_int_equal(route_next_hop(w->t[0], &two, &one, &next), ROUTE_NO_ROLE);
    assert_int_equal(next_hop(w, 1, 2), -1); /* nor does 1 go through it */
}

static void test_packets_never_go_back(void **state)
{
    struct net *w = *state;
    struct uuid next;
    struct uuid two = id_of(2);
    struct uuid from = id_of(1);
    start_chain(w, 3);
    run(w, 500);
    assert_int_equal(route_next_hop(w->t[0], &two, &from, &next), ROUTE_NO_ROUTE);
    from = id_of(0);
    assert_int_equal(route_next_hop(w->t[1], &two, &from, &next), ROUTE_NONE);
}

static void test_revoked_node_is_named_and_not_routed_to(void **state)
{
    struct net *w = *state;
    struct uuid next;
    struct uuid dst = id_of(3);
    start(w, 4);
    link_nodes(w, 0, 1, 1000);
    link_nodes(w, 1, 3, 1000);
    link_nodes(w, 1, 2, 1000);
    run(w, 500);
    assert_int_equal(path_cost(w, 0, 3), 2000);
    w->revoked = dst;
    step(w, 0, (struct route_event){.kind = ROUTE_POLICY_CHANGED});
    assert_int_equal(route_next_hop(w->t[0], &dst, NULL, &next), ROUTE_REVOKED);
    step(w, 1, (struct route_event){.kind = ROUTE_POLICY_CHANGED});
    run(w, 500);
    assert_int_equal(next_hop(w, 2, 3), -1);
    /* And a revoked relay carries nothing. */
    w->revoked = id_of(1);
    for (int i = 0; i < 4; i++) {
        step(w, i, (struct route_event){.kind = ROUTE_POLICY_CHANGED});
    }
    assert_int_equal(next_hop(w, 0, 2), -1);
}

static void test_restarted_relay_waits_until_nobody_counts_on_it(void **state)
{
    struct net *w = *state;
    start(w, 4);
    link_nodes(w, 0, 1, 1000);
    link_nodes(w, 1, 2, 1000);
    link_nodes(w, 0, 2, 100000);
    link_nodes(w, 2, 3, 1000);
    run(w, 1000);
    assert_int_equal(next_hop(w, 0, 3), 1);
    route_free(
        w->t[1]); /* it dies and is back at once, with nothing; the others have not noticed */
    start_node(w, 1);
    link_nodes(w, 0, 1, 1000); /* 0 has; 2 has not: its table still goes through 1 for 0 */
    run(w, 200);
    assert_int_equal(next_hop(w, 1, 3), -1);
    link_nodes(w, 1, 2, 1000);
    run(w, ROUTE_START_HOLD_MS + 1000);
    assert_int_equal(path_cost(w, 0, 3), 3000);
}

/* A node learns its role from its configuration, after the table has begun. */
static void test_restarted_relay_waits_though_it_hears_of_its_role_late(void **state)
{
    struct net *w = *state;
    w->relay[1] = false;
    start(w, 3);
    route_free(w->t[1]);
    start_node(w, 1);
    step(w, 1, (struct route_event){.kind = ROUTE_OWN_ROLE, .relay = true});
    w->relay[1] = true;
    link_nodes(w, 0, 1, 1000);
    link_nodes(w, 0, 2, 1000);
    run(w, 200);
    assert_int_equal(next_hop(w, 1, 0), 0);
    assert_int_equal(next_hop(w, 1, 2), -1);
    step(w, 1, (struct route_event){.kind = ROUTE_OWN_ROLE, .relay = false});
    step(w, 1, (struct route_event){.kind = ROUTE_WANT, .dst = id_of(2)});
    run(w, 200);
    assert_int_equal(next_hop(w, 1, 2), -1); /* still: others may not know it yet */
    run(w, ROUTE_START_HOLD_MS);
    assert_int_equal(path_cost(w, 1, 2), 2000);
}

static void test_messages_of_an_earlier_life_are_dropped(void **state)
{
    struct net *w = *state;
    start_chain(w, 3);
    run(w, 1); /* routes are on the wire */
    assert_true(w->count > 0);
    link_nodes(w, 0, 1, 1000); /* a new life: new tokens */
    run(w, 10);
    assert_true(counters(w, 0).drop_token > 0);
    run(w, 500);
    assert_int_equal(path_cost(w, 0, 2), 2000);
}

static void test_restarted_destination_with_an_older_seqno_is_reachable_again(void **state)
{
    struct net *w = *state;
    start_chain(w, 3);
    run(w, 500);
    /* 2 raised its number since: it was asked. */
    struct route_destination *d = route_destination_find(w->t[1], &w->t[2]->cfg.self);
    route_request(w->t[1], d, 500);
    step(w, 1, (struct route_event){.kind = ROUTE_TICK});
    run(w, 2000); /* and others were told */
    assert_int_equal(w->t[2]->self->adv.seqno, 500);
    cut(w, 1, 2);
    route_free(w->t[2]);
    start_node(w, 2);
    link_nodes(w, 1, 2, 1000);
    run(w, 2000);
    assert_int_equal(path_cost(w, 0, 2), 2000);
    assert_int_equal(w->t[2]->self->adv.seqno, 501);
}

static void test_what_cannot_be_is_dropped_by_its_reason(void **state)
{
    struct net *w = *state;
    start(w, 2);
    link_nodes(w, 0, 1, 1000);
    run(w, 100);
    struct mesh_routes m = {.count = 1, .entry = {{.dst = id_of(9), .seqno = 1, .metric = 5}}};
    inject(w, 1, 0, m);
    assert_int_equal(next_hop(w, 0, 9), 1);
    m.entry[0].seqno = 0;
    inject(w, 1, 0, m);
    assert_int_equal(counters(w, 0).drop_seqno, 1);
    m.entry[0] = (struct mesh_route_entry){.dst = id_of(9), .seqno = 2, .hops = MESH_HOPS_MAX};
    inject(w, 1, 0, m);
    assert_int_equal(counters(w, 0).drop_hop_limit, 1);
    assert_int_equal(next_hop(w, 0, 9), -1);
    m.entry[0] = (struct mesh_route_entry){.dst = id_of(9), .metric = MESH_METRIC_INFINITE - 1};
    inject(w, 1, 0, m); /* would wrap around with the cost of the link */
    assert_int_equal(counters(w, 0).drop_hop_limit, 2);
    m.entry[0] = (struct mesh_route_entry){.dst = id_of(0), .seqno = 9};
    inject(w, 1, 0, m);
    assert_int_equal(counters(w, 0).drop_own, 1);
    step(w, 0,
         (struct route_event){.kind = ROUTE_MESSAGE,
                              .neighbour = id_of(1),
                              .message = blob_str("\x04\x01 rubbish")});
    assert_int_equal(counters(w, 0).drop_malformed, 1);
    step(w, 0,
         (struct route_event){
             .kind = ROUTE_MESSAGE, .neighbour = id_of(7), .message = blob_str("\x04")});
    assert_int_equal(counters(w, 0).drop_no_link, 1);
}

static void test_a_flood_of_destinations_stops_at_the_bound(void **state)
{
    struct net *w = *state;
    start(w, 4);
    link_nodes(w, 0, 1, 1000);
    run(w, 100);
    for (int i = 0; i < ROUTE_SLOTS / MESH_ROUTES_ENTRIES_MAX; i++) {
        struct mesh_routes m = {.count = MESH_ROUTES_ENTRIES_MAX};
        for (uint32_t k = 0; k < m.count; k++) {
            m.entry[k].dst = id_of(0);
            m.entry[k].dst.b[0] = 2;
            m.entry[k].dst.b[4] = (uint8_t)k;
            m.entry[k].dst.b[5] = (uint8_t)i;
            m.entry[k].dst.b[6] = (uint8_t)(i >> 8);
        }
        inject(w, 1, 0, m);
    }
    assert_in_range(route_destination_count(w->t[0]), ROUTE_DESTINATIONS_MAX - 1, ROUTE_SLOTS / 2);
    assert_true(counters(w, 0).drop_table_full > 0);
    assert_int_equal(next_hop(w, 0, 1), 1); /* what was known stays */
    /* Nor are others kept out, beside 0 and behind its neighbours. */
    link_nodes(w, 0, 2, 1000);
    link_nodes(w, 2, 3, 1000);
    run(w, 2000);
    assert_int_equal(next_hop(w, 0, 2), 2);
    assert_int_equal(next_hop(w, 0, 3), 2);
    cut(w, 0, 1);
    cut(w, 0, 2);
    run(w, ROUTE_GC_MS + 20000);
    assert_int_equal(route_destination_count(w->t[0]), 0);
}

static void test_a_forgotten_destination_was_withdrawn_everywhere(void **state)
{
    struct net *w = *state;
    start_chain(w, 3);
    run(w, 500);
    assert_int_equal(route_destination_count(w->t[0]), 2);
    w->cost[1][0] = 0; /* what 1 says to 0 is lost; both think the link is fine */
    cut(w, 1, 2);
    run(w, ROUTE_GC_MS + 5000);
    assert_int_equal(next_hop(w, 0, 2), 1); /* 0 does not know, so 1 remembers */
    assert_non_null(route_destination_find(w->t[1], &w->t[2]->cfg.self));
    w->cost[1][0] = 1000;
    run(w, 5000);
    assert_int_equal(next_hop(w, 0, 2), -1);
    assert_null(route_destination_find(w->t[1], &w->t[2]->cfg.self));
}

struct shown {
    int count, selected, next[NODES];
    enum route_refusal refusal[NODES];
};

static void note_path(void *data, const struct route_path *p)
{
    struct shown *s = data;
    s->selected = p->selected ? index_of(&p->next) : s->selected;
    s->refusal[s->count] = p->refusal;
    s->next[s->count++] = p->metric == MESH_METRIC_INFINITE ? -1 : index_of(&p->next);
}

static void test_paths_are_explained(void **state)
{
    struct net *w = *state;
    struct uuid dst = id_of(3);
    struct shown s = {.selected = -1};
    start(w, 4);
    link_nodes(w, 0, 1, 1000);
    link_nodes(w, 0, 2, 50000);
    link_nodes(w, 1, 3, 1000);
    link_nodes(w, 2, 3, 50000);
    run(w, 1000);
    route_paths(w->t[0], &dst, note_path, &s);
    assert_int_equal(s.count, 2);
    assert_int_equal(s.selected, 1);
    assert_int_equal(s.next[0], 1); /* the one in use comes first */
    assert_int_equal(s.refusal[0], ROUTE_NONE);
    /* Worse than what we have advertised: it could lead back to us. */
    assert_int_equal(s.next[1], 2);
    assert_int_equal(s.refusal[1], ROUTE_NO_ROUTE);
    s = (struct shown){.selected = -1};
    route_list(w->t[0], note_path, &s);
    assert_int_equal(s.count, 3);
    cut(w, 1, 3);
    cut(w, 2, 3);
    run(w, 2000);
    s = (struct shown){.selected = -1};
    route_list(w->t[0], note_path, &s);
    int none = 0;
    for (int i = 0; i < s.count; i++) {
        none += s.next[i] == -1 && s.refusal[i] == ROUTE_NO_ROUTE;
    }
    assert_int_equal(none, 1);
    for (int r = ROUTE_NONE; r <= ROUTE_UDP_BLOCKED; r++) {
        assert_string_not_equal(route_refusal_text((enum route_refusal)r), "unknown");
    }
    assert_string_equal(route_refusal_text(ROUTE_HOP_LIMIT), "hop_limit");
}

/* Each destination with this last byte and the next 43, at this distance. */
static void inject_many(struct net *w, int from, int to, int first, uint32_t metric)
{
    struct mesh_routes m = {.count = MESH_ROUTES_ENTRIES_MAX};
    for (uint32_t i = 0; i < m.count; i++) {
        m.entry[i] = (struct mesh_route_entry){
            .dst = id_of(first + (int)i), .seqno = 1, .metric = metric, .hops = 1};
    }
    inject(w, from, to, m);
}

static unsigned ways(const struct net *w, int from, int first, int count)
{
    unsigned sum = 0;
    for (int i = first; i < first + count; i++) {
        struct uuid dst = id_of(i);
        struct uuid next;
        sum += route_next_hop(w->t[from], &dst, NULL, &next) == ROUTE_NONE;
    }
    return sum;
}

/* Else a large table would take a repetition for each message that another overtook. */
static void test_messages_that_are_overtaken_count(void **state)
{
    struct net *w = *state;
    const int many = 4 * MESH_ROUTES_ENTRIES_MAX;
    start(w, 3);
    link_nodes(w, 1, 2, 1000);
    for (int i = 0; i < many; i += MESH_ROUTES_ENTRIES_MAX) {
        inject_many(w, 2, 1, 20 + i, 5000);
    }
    w->overtake = true;
    link_nodes(w, 0, 1, 1000);
    run(w, 30);
    assert_int_equal(ways(w, 0, 20, many), many);
    assert_int_equal(counters(w, 1).retries, 0);
}

/* What was withdrawn stays so, though the message that said it first comes after that. */
static void test_late_message_brings_nothing_back(void **state)
{
    struct net *w = *state;
    start_chain(w, 2);
    run(w, 100);
    struct mesh_routes m = {.count = 1, .entry = {{.dst = id_of(20), .seqno = 1}}};
    m.number = 50001;
    m.entry[0].metric = MESH_METRIC_INFINITE;
    inject(w, 1, 0, m);
    m.number = 50000;
    m.entry[0].metric = 5;
    inject(w, 1, 0, m);
    assert_int_equal(ways(w, 0, 20, 1), 0);
    assert_int_equal(counters(w, 0).drop_old, 1);
    /* Nor does it change what was said since. */
    m.number = 50003;
    m.entry[0].metric = 7;
    inject(w, 1, 0, m);
    m.number = 50002;
    m.entry[0].metric = 5;
    inject(w, 1, 0, m);
    const struct uuid dst = id_of(20);
    assert_int_equal(route_destination_find(w->t[0], &dst)->route[0].last.metric, 7);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_chain_of_relays_learns_the_far_end),
        T(test_cheapest_path_is_chosen_not_the_shortest),
        T(test_cut_moves_traffic_and_a_newer_seqno_is_asked_for),
        T(test_a_slightly_better_path_does_not_move_traffic),
        T(test_way_that_moves_behind_the_next_hop_is_noticed),
        T(test_lost_messages_are_repeated),
        T(test_leaf_asks_and_learns_and_is_told_no_more),
        T(test_leaf_asks_a_new_relay_again_when_it_has_a_way_already),
        T(test_leaf_that_keeps_sending_finds_a_better_relay_minutes_later),
        T(test_leaf_that_advertises_others_is_ignored_and_counted),
        T(test_leaf_does_not_forward),
        T(test_packets_never_go_back),
        T(test_revoked_node_is_named_and_not_routed_to),
        T(test_restarted_relay_waits_until_nobody_counts_on_it),
        T(test_restarted_relay_waits_though_it_hears_of_its_role_late),
        T(test_messages_of_an_earlier_life_are_dropped),
        T(test_restarted_destination_with_an_older_seqno_is_reachable_again),
        T(test_what_cannot_be_is_dropped_by_its_reason),
        T(test_a_flood_of_destinations_stops_at_the_bound),
        T(test_a_forgotten_destination_was_withdrawn_everywhere),
        T(test_paths_are_explained),
        T(test_messages_that_are_overtaken_count),
        T(test_late_message_brings_nothing_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
