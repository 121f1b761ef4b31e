/* What a company's grants cost, in CPU time: 2,000 people and 1,024 services, granted one by one (20,000 grants, as many as there may
 * be), and by 200 teams with patterns of names. A line each: a lease, what a person may use, and who may use one service - all pages
 * of it, the first time for those that a team let use it, the second for a team of everybody. */
#include "bench/size.h"
#include "lib/fsm_people.h"
#include "wire/messages/access_msg.h"

#include "authority/state/rows.h"

#include <time.h>

#define PEOPLE_MAX 2000u
#define PEOPLE SIZED(PEOPLE_MAX, 20u)
#define SERVICES SIZED(1024u, 256u)
#define TEAMS 200
#define TEAMS_OF_ONE 5
#define GRANTS_OF_ONE 10
#define LEASES_MAX 500u
#define LEASES SIZED(LEASES_MAX, 10u)

static struct admin *people; /* of the company at hand */

static double cpu_us(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static void make_people(struct fsm_world *w, struct uuid node)
{
    static char names[PEOPLE_MAX][16];
    for (uint32_t i = 0; i < PEOPLE; i++) {
        (void)snprintf(names[i], sizeof names[i], "p%u", i);
        admin_make(w, i + 1, names[i], "auditor", "", &people[i]);
    }
    for (uint32_t i = 0; i < SERVICES; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "t%u-%u", i % TEAMS, i);
        fsm_make_resource(w, i, name, node);
    }
}

static void give(struct fsm_world *w, struct grant_create g)
{
    static uint32_t next;
    g.grant_id = fsm_fake_id(70, ++next);
    fsm_must(w, fsm_do(w, CMD_GRANT_CREATE, &g));
}

static void grant_one_by_one(struct fsm_world *w)
{
    for (uint32_t i = 0; i < PEOPLE * GRANTS_OF_ONE; i++) {
        give(w, (struct grant_create){
                    .subject_kind = blob_str("user"),
                    .subject_id = people[i % PEOPLE].user,
                    .resource_id = fsm_fake_id(26, (i % TEAMS + 101 * (i / PEOPLE)) % SERVICES)});
    }
}

static void join(struct fsm_world *w, uint32_t team, uint32_t person)
{
    fsm_must(w, fsm_do(w, CMD_TEAM_MEMBER,
                       &(struct team_member){.team_id = fsm_fake_id(71, team),
                                             .user_id = people[person].user}));
}

static void make_team(struct fsm_world *w, uint32_t n, const char *name, const char *pattern)
{
    fsm_must(w,
             fsm_do(w, CMD_TEAM_CREATE,
                    &(struct team_create){.team_id = fsm_fake_id(71, n), .name = blob_str(name)}));
    give(w, (struct grant_create){.subject_kind = blob_str("team"),
                                  .subject_id = fsm_fake_id(71, n),
                                  .resource_id = cluster_of(w),
                                  .pattern = blob_str(pattern)});
}

static void grant_by_teams(struct fsm_world *w)
{
    for (uint32_t t = 0; t < TEAMS; t++) {
        char name[16], pattern[16];
        (void)snprintf(name, sizeof name, "t%u", t);
        (void)snprintf(pattern, sizeof pattern, "t%u-*", t);
        make_team(w, t, name, pattern);
    }
    for (uint32_t i = 0; i < PEOPLE * TEAMS_OF_ONE; i++) {
        join(w, (i % PEOPLE + 37 * (i / PEOPLE)) % TEAMS, i % PEOPLE);
    }
}

/* Person i may use service i % TEAMS, whichever way it was granted. */
static double lease(struct fsm_world *w, struct uuid node, uint32_t i)
{
    uint8_t signature[PKI_SIG_BYTES];
    char id[UUID_TEXT_MAX], entry[UUID_TEXT_MAX];
    struct buf ask;
    const struct uuid resource = fsm_fake_id(26, i % TEAMS);
    const struct admin *a = &people[i];
    uuid_format(&resource, id);
    uuid_format(&node, entry);
    buf_init(&ask, ACCESS_ASK_MAX);
    msg_encode(&access_ask_desc,
               &(struct access_ask){.cluster_id = cluster_of(w),
                                    .entry_node_id = node,
                                    .session_id = fsm_fake_id(72, i),
                                    .resource = blob_str(id),
                                    .asked_at_ms = w->now_ms},
               &ask);
    pki_sign(a->key, ACCESS_ASK_DOMAIN, buf_blob(&ask), signature);
    struct cmd c = fsm_envelope(w, CMD_LEASE_ISSUE);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(entry);
    const struct lease_issue body = {.lease_id = fsm_fake_id(73, i),
                                     .entry_node_id = node,
                                     .device_key = blob_of(a->public_key, 32),
                                     .ask = buf_blob(&ask),
                                     .signature = blob_of(signature, sizeof signature),
                                     .resource_id = resource};
    double began = cpu_us();
    int rc = fsm_do_cmd(w, c, &body);
    double took = cpu_us() - began;
    fsm_must(w, rc);
    buf_fini(&ask);
    return took;
}

static double who_may(struct fsm_world *w, const char *service, size_t *ret_count)
{
    char cursor[128] = "";
    struct buf doc;
    *ret_count = 0;
    double began = cpu_us();
    do {
        struct mp_writer out;
        struct errmsg em = ERRMSG_INIT;
        struct mp_reader r;
        const struct query_args args = {
            .id = service, .limit = PAGE_MAX, .cursor = cursor[0] == '\0' ? NULL : cursor};
        buf_init(&doc, 1u << 24);
        mp_writer_init(&out, &doc);
        if (query_run(w->fsm, "who", &args, &out, &em) != 0) {
            fatal("who may use %s: %s", service, em.text);
        }
        mp_reader_init(&r, mp_find(buf_blob(&doc), "items"));
        *ret_count += mp_get_array(&r, PAGE_MAX);
        mp_find_str(buf_blob(&doc), "next_cursor", cursor, sizeof cursor);
        buf_fini(&doc);
    } while (cursor[0] != '\0');
    return cpu_us() - began;
}

static int by_size(const void *a, const void *b)
{
    const double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

struct company {
    const char *how;
    void (*grant)(struct fsm_world *w);
    struct fsm_world w;
    struct admin people[PEOPLE_MAX];
    struct uuid node;
    double leases[LEASES_MAX];
};

static void found(struct company *c)
{
    people = c->people;
    fsm_world_init(&c->w);
    fsm_world_raise(&c->w);
    c->node = fsm_make_node(&c->w, 31, "laptop");
    make_people(&c->w, fsm_make_node(&c->w, 32, "dmz"));
    c->grant(&c->w);
}

/* What a lease took, the median. */
static double report(struct company *c)
{
    size_t count;
    qsort(c->leases, LEASES, sizeof c->leases[0], by_size);
    double who = who_may(&c->w, "t7-7", &count);
    (void)printf("%-12s a lease %6.0f us   who may: %5zu rows in %5.1f ms\n", c->how,
                 c->leases[LEASES / 2], count, who / 1000);
    return c->leases[LEASES / 2];
}

static void report_team_of_all(struct company *c)
{
    size_t count;
    people = c->people;
    make_team(&c->w, TEAMS, "all", "*");
    for (uint32_t i = 0; i < PEOPLE; i++) {
        join(&c->w, TEAMS, i);
    }
    double who = who_may(&c->w, "t7-7", &count);
    (void)printf("%-12s %17s   who may: %5zu rows in %5.1f ms\n", "and for all", "", count,
                 who / 1000);
}

int main(int argc, char **argv)
{
    (void)bench_read_size(argc, argv); /* there are no other arguments */
    static struct company both[] = {{.how = "one by one", .grant = grant_one_by_one},
                                    {.how = "by teams", .grant = grant_by_teams}};
    found(&both[0]);
    found(&both[1]);
    for (uint32_t i = 0; i < 2 * LEASES; i++) { /* in turns: a machine's speed changes */
        struct company *c = &both[i % 2];
        people = c->people;
        c->leases[i / 2] = lease(&c->w, c->node, i / 2);
    }
    const double one_by_one = report(&both[0]);
    const double by_teams = report(&both[1]);
    report_team_of_all(&both[1]);
    (void)printf("ratio lease_by_teams_vs_one_by_one %.2f target 1.10\n", by_teams / one_by_one);
    for (size_t k = 0; k < ARRAY_SIZE(both); k++) {
        for (uint32_t i = 0; i < PEOPLE; i++) {
            pki_key_free(both[k].people[i].key);
        }
        fsm_world_fini(&both[k].w);
    }
    return 0;
}
