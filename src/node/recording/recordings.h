/* Session recordings on a running node.
 *
 *   node/recordings.c  the component: playback, and the scan of the spool directory, once per second
 *   upload.c           a serving node sends its spooled SSH recordings to an authority
 *   storage.c          an authority appends uploads, and reports the digest and the gaps of each recording that it stores
 *   statements.c       an authority reads the statements of database and Kubernetes recordings for the API
 *   shares.c           each user's and organization's share of the storage, the spool and the recorded sessions
 *   inventory.c        an authority measures its directory, deletes expired recordings, and adopts those of removed authorities
 *   erasure.c          an authority erases the recordings that an administrator has deleted
 *
 * Every step is repeated until the replicated state shows its result, so a restart of either node loses nothing. */
#ifndef RAP_NODE_RECORDING_RECORDINGS_H
#define RAP_NODE_RECORDING_RECORDINGS_H

#include "agent/recording/writer.h"
#include "wire/messages/recording_msg.h"
#include "wire/messages/recording_share.h"

#include <sys/queue.h>
#include <uv.h>

struct config_lease;
struct mp_doc;
struct mp_writer;
struct node;
struct prom;

struct recordings {
    uv_timer_t timer;
    struct recording_limits limits;
    struct upload *uploads;     /* a hash table */
    struct digest_job *digests; /* likewise */
    struct erasure *erasures;   /* likewise */
    struct erasure *erasing;    /* the one that waits for a thread or a report */
    int64_t last_deletion_ms;
    TAILQ_HEAD(, viewer) viewers;
    struct inventory *inventory;
    char *dir, *spool;
    uint64_t used_bytes;     /* of `dir` */
    uint64_t appended_bytes; /* since the running measurement began */
    /* As the last inventory found: */
    uint64_t spool_bytes;
    uint64_t held_count;
    /* shares.c: */
    struct ledger ledgers[RECORDING_POOLS];
    struct buf reported_shares;
    uint64_t shares_summary; /* changes with the number of nearly used and of full shares */
    uint64_t next_count_ms;
    bool is_listed;  /* `dir`, since the node started */
    bool has_owners; /* for all of that listing */
    unsigned uploads_running, viewers_running;
    bool closed;
};

/* --- upload.c --- */
/* Continues the upload of the spooled recording with this state file. */
void upload_continue(struct node *n, const struct uuid *id, const char *state_path);
/* Ends the uploads whose files an administrator has removed, which frees their shares. */
void uploads_forget_removed(struct node *n);
/* Enters the uploads that an authority refuses into the ledger of the spool. Their owners record nothing meanwhile. */
void uploads_note_refusals(struct node *n);
uint64_t uploads_count(const struct node *n);
void uploads_close(struct node *n);

/* --- storage.c --- */
/* Handles an upload from the node `sender`. */
int storage_receive(struct node *n, const struct uuid *sender,
                    const struct recording_upload *upload, struct recording_receipt *ret);
/* Reports the progress of the browser recording with this state file, and deletes that file once the recording is finished. */
void storage_follow_local(struct node *n, const struct uuid *id, const char *state_path);
void storage_tick(struct node *n);
void storage_close(struct node *n);

/* --- shares.c --- */
void recording_shares_set_limits(struct node *n);
void recording_shares_tick(struct node *n);
/* False after a start, until the ledger of the storage is complete enough to decide. */
bool recording_shares_are_known(const struct node *n);
/* access_config.admit_recording. data: the node. */
uint64_t recording_shares_admit_browser(void *data, const struct uuid *id,
                                        const struct config_lease *lease);
/* Measures a browser recording, and tells its writer how much it may add. `owner` is as for ledger_put. */
void recording_shares_follow_browser(struct node *n, const struct uuid *id, const char *state_path,
                                     const struct recording_owner *owner);
/* The user who holds the most, or "". Valid until the ledger changes. */
const char *recording_shares_top_login(const struct ledger *l);
void recording_shares_report(struct node *n, struct heartbeat *hb);
void recording_shares_put_status(struct node *n, struct mp_writer *w, struct mp_doc *doc);
void recording_shares_put_metrics(struct node *n, struct prom *p);
void recording_shares_close(struct node *n);

/* --- statements.c --- */
typedef void (*statements_cb)(void *cb_data, int rc, struct blob answer);
/* authority_config.statements. data: the node. -ERR_BUSY: the caller's queue is full. */
int statements_request(void *data, struct blob ask, statements_cb cb, void *cb_data);
void statements_tick(struct node *n);
/* Frees the idle pagers, which hold the text of statements. */
void statements_drop_pagers(struct node *n);
void statements_close(struct node *n);

/* --- erasure.c --- */
/* Queues the erasure of a recording if the state says that it is deleted. The node must be an authority. */
void erasure_add(void *node, const struct uuid *id);
void erasures_tick(struct node *n);
void erasures_close(struct node *n);

/* --- inventory.c --- */
void inventory_open(struct node *n);
void inventory_tick(struct node *n);
/* Starts the next inventory within seconds. */
void inventory_hurry(struct node *n);
void inventory_close(struct node *n);

#endif
