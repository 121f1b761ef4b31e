/* The authority's simulation; see runner.h for its command line. */
#include "sim.h"

#include "runner.h"

#include "base/log.h"

#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#define HEAP_BYTES (128 << 20)
#define PAGE_BYTES ((uintptr_t)2 << 20)

/* Which worlds can show a bug. The owner recovers once or twice in one, however long it lasts. */
#define ANY .has = 0
#define RECOVERS .has = WORLD_RECOVERS, .seconds = RECOVERY_S
#define RECOVERY_S 60

/* Those that few worlds show are looked for from one on that did. */
static const struct sim_bug bugs[] = {
    {"ack_before_commit", "answers before a majority has it", ANY},
    {"lost_leadership_acked", "calls an unknown outcome a success", ANY},
    {"batch_result_off_by_one", "gives a request its neighbour's answer", ANY},
    {"read_without_barrier", "a deposed leader reads", ANY, .first = 10},
    {"vote_not_saved", "votes twice after a crash", ANY},
    {"ack_before_fsync", "calls written what is not", ANY},
    {"ack_after_store_error", "goes on after a failed append", ANY},
    {"checksum_not_checked", "starts from a damaged log", ANY},
    {"token_overused", "admits more than max_uses", ANY},
    {"decided_twice", "approves what was decided", ANY},
    {"request_id_forgotten", "applies a retry again", ANY},
    {"fsm_uses_clock", "asks the clock while applying", ANY},
    {"audit_row_missing", "leaves a role change out of the audit", ANY},
    {"snapshot_drops_a_table", "forgets roles in an image", ANY},
    {"results_not_in_image", "forgets in an image what was answered", ANY},
    {"stamp_goes_back", "takes each leader's clock as it is", ANY},
    {"expired_token_used", "admits by a token that has expired", ANY},
    {"revoked_token_used", "admits by a token that was revoked", ANY},
    {"key_not_compared", "approves a certificate for another key than the one that was shown", ANY},
    {"banned_key_joins", "lets a key in again that was revoked", ANY},
    {"roles_outlive_the_member", "leaves its roles to who was expelled", ANY},
    {"vote_forgotten", "writes a term again and with it forgets the vote", ANY},
    {"configuration_of_the_past", "snapshots with members that are no more", ANY, .first = 461},
    {"level_not_asked", "raises the schema before every member knows it", ANY},
    {"token_in_log", "puts a new token into its command", ANY},
    {"token_in_a_log_line", "writes down which token a host showed", ANY},
    {"issuing_key_in_log", "sends its issuing key along with a certificate", ANY},
    {"revocation_not_told", "revokes a node and pushes nothing", .has = WORLD_HOSTS},
    {"revocation_not_heeded", "lets in whom a snapshot revokes", .has = WORLD_HOSTS},
    {"password_in_log", "takes PostgreSQL's password into the settings of the cluster", ANY},
    {"lone_voter_keeps_term", "leads again, alone, in the term it stopped in", RECOVERS,
     .first = 274},
    {"vote_kept_from_the_first", "refuses its vote to the one that just made it a voter", RECOVERS,
     .first = 191},
    {"epoch_not_compared", "listens to members of another epoch", RECOVERS},
    {"fenced_goes_on", "decides in an epoch it knows to be over", RECOVERS},
    {"statement_of_anybody", "believes a recovery that the owner did not sign", RECOVERS},
    {"statement_of_another_cluster", "believes a recovery of another cluster", RECOVERS},
    {"divergence_row_missing", "keeps from the owner what the other side decided", RECOVERS},
    {"demotion_sent_to_the_demoted", "silences a voter by a change that may not come about", ANY},
    {"quorum_not_asked", "takes a vote although the others are no majority without the damaged",
     ANY, .first = 36},
    {"healed_before_it_left", "begins an empty log while its vote still counts", ANY},
    {"mirror_claim_ignored", "PostgreSQL lets an outranked leader write", .has = WORLD_MIRRORS},
    {"mirror_claim_superseded", "PostgreSQL lets a claim write that another took the place of",
     .has = WORLD_MIRRORS | WORLD_PROXIED},
    {"mirror_previous_ignored", "PostgreSQL takes entries that do not follow",
     .has = WORLD_MIRRORS},
    {"mirror_position_remembered", "goes on from where it was, not where PostgreSQL is",
     .has = WORLD_MIRRORS},
    {"mirror_before_own_term", "judges PostgreSQL before it has all that is committed",
     .has = WORLD_MIRRORS},
    {"mirror_history_not_compared", "takes the rows of another history for its own",
     .has = WORLD_RECOVERS | WORLD_MIRRORS, .seconds = RECOVERY_S, .first = 42},
    {"mirror_hole_ignored", "writes on although entries in between are gone", .has = WORLD_MIRRORS},
    {0},
};

#define NAME_(figure) #figure,
static const char *const figures[] = {SIM_FIGURES(NAME_) NULL};

static void run(const struct sim_run *r, struct sim_outcome *ret)
{
    struct world *w = xmalloc(sizeof *w);
    size_t n = 0;
    world_run(w, r->seed,
              &(struct world_options){
                  .nodes = r->nodes, .seconds = r->seconds, .has = r->has, .history = r->history});
    (void)snprintf(ret->what, sizeof ret->what, "%s", w->what);
    ret->hash = w->hash;
    ret->virtual_s = w->now_us / SEC;
#define FIGURE_(name) ret->figure[n++] = w->stats.name;
    SIM_FIGURES(FIGURE_)
    world_fini(w);
    free(w);
}

/* Images come and go all the time: not each one from the kernel, and in huge pages where there are some. */
static void keep_heap(void)
{
    (void)mallopt(M_MMAP_THRESHOLD, 64 << 20);
    (void)mallopt(M_TRIM_THRESHOLD, 2 * HEAP_BYTES);
    (void)mallopt(M_TOP_PAD, HEAP_BYTES);
    uintptr_t from = ((uintptr_t)sbrk(0) + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
    free(xmalloc(HEAP_BYTES / 4)); /* more than there is */
    uintptr_t to = (uintptr_t)sbrk(0);
    if (to > from) { /* not with an allocator of the sanitizers */
        (void)madvise((void *)from, to - from, MADV_HUGEPAGE);
    }
}

int main(int argc, char **argv)
{
    const struct sim_program p = {.name = "sim",
                                  .usual = {.seconds = 300}, /* 3 or 5 voters at first */
                                  .nodes_max = SIM_NODES_MAX,
                                  .seconds_min = 60,
                                  .figures = figures,
                                  .bugs = bugs,
                                  .run = run};
    log_set_level(LOG_ERROR);
    keep_heap();
    return sim_main(&p, argc, argv);
}
