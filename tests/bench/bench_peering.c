/* The CPU time in which the state machine applies a login: without peers, and with 64 hosts to which a team of 1,000
 * users with two devices each is exported. */
#include "bench/size.h"
#include "lib/peer_pair.h"

#include <time.h>

#define HOSTS SIZED(PEERINGS_MAX, 2)
#define STAFF SIZED(PEER_USERS_MAX - 25u, 20u) /* leaves room for the logins that are measured */
#define LOGINS_MAX 41u
#define LOGINS SIZED(LOGINS_MAX, 3u)

static double cpu_ms(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

/* Includes the device's key and signature. */
static double login_ms(struct pair *p, const char *login)
{
    char hex[HEX32];
    uint8_t code[PKI_HASH_BYTES];
    struct admin device = {.device = fsm_fake_id(22, 5000 + ++p->serial)};
    fsm_fake_token(5000 + p->serial, code);
    fsm_request_must(&p->home.w, "user.code", login, "{\"code_hash\":\"%s\"}",
                     fsm_hex(blob_of(code, sizeof code), hex));
    const double began = cpu_ms();
    fsm_must(&p->home.w, admin_bind(&p->home.w, &device, code, 0));
    const double took = cpu_ms() - began;
    pki_key_free(device.key);
    return took;
}

static int by_size(const void *a, const void *b)
{
    const double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

static double median(double all[LOGINS_MAX])
{
    qsort(all, LOGINS, sizeof all[0], by_size);
    return all[LOGINS / 2];
}

static struct pair *home_without_peers(void)
{
    void *state;
    (void)pair_setup(&state);
    struct pair *p = state;
    fsm_request_must(&p->home.w, "peer.remove", "site-b", "%s", "");
    pair_pass_time(p, PEER_TOMBSTONE_MS);
    fsm_must(&p->home.w, pair_as_system(&p->home.w, CMD_PEER_STATUS,
                                        &(struct peer_status){.peer_id = p->host.peer_id,
                                                              .state = blob_str("removed")}));
    pair_add_staff(p, "ops", STAFF, 2);
    return p;
}

int main(int argc, char **argv)
{
    double alone[LOGINS_MAX], other[LOGINS_MAX], exported[LOGINS_MAX];
    (void)bench_read_size(argc, argv); /* there are no other arguments */
    void *single = home_without_peers(), *peered = home_without_peers();
    for (int i = 0; i < HOSTS; i++) {
        pair_add_host(peered, (uint8_t)(5 + i), "\"ops\"");
    }
    for (unsigned i = 0; i < LOGINS; i++) { /* in turns, because a machine's speed changes */
        alone[i] = login_ms(single, "ben");
        other[i] = login_ms(peered, "ben");
    }
    for (unsigned i = 0; i < LOGINS; i++) {
        char login[NAME_MAX_BYTES + 1];
        (void)snprintf(login, sizeof login, "jane.doe%u@corp.example", i + 1);
        exported[i] = login_ms(peered, login);
    }
    (void)printf("a login: %.2f ms without peers; with %d peers %.2f ms, and %.2f ms if the user "
                 "is exported\n",
                 median(alone), HOSTS, median(other), median(exported));
    (void)printf("ratio login_with_peers_vs_without %.2f target 2.00\n",
                 median(other) / median(alone));
    (void)pair_teardown(&single);
    (void)pair_teardown(&peered);
    return 0;
}
