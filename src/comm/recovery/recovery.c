/* recovery.c — lets the surviving processes take over the ranks of lost ones.
 *
 *     1. The failure detector reports a loss; every survivor aborts its ranks.
 *     2. The survivors exchange inventories of their snapshots, all to all.
 *     3. Each computes the same result: the newest complete step, and the placement.
 *     4. Snapshots move from their holders to the new hosts of their ranks.
 *
 * There is no coordinator, so any process may fail.  A round is numbered by the number
 * of losses; a further loss during a round starts the next round in every process.  A
 * round without a new loss ends the job, and only then may a process exit.
 *
 * A message to or from a lost process may never complete, so the memory of an
 * interrupted round is never freed. */

#include "comm/recovery/recovery.h"

#include "base/shares/shares.h"
#include "base/system/rank_report.h"
#include "comm/transport/mpi/library.h"
#include "comm/transport/virtual/mux.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    MAX_RANKS = 4096,
    INVENTORY_TAG = TALLY_MUX_TAGS,
    SNAPSHOT_TAG, /* plus the rank; its size, then its bytes */
};

static const double grace_seconds = 0.2; /* for messages in flight after a loss */

typedef struct inventory {
    uint8_t alive[MAX_RANKS / 8]; /* the sender's view of the live processes */
    uint64_t steps[TALLY_SNAPSHOT_STEPS];
    uint8_t has[TALLY_SNAPSHOT_STEPS][MAX_RANKS / 8]; /* bit set of ranks, per step */
} inventory;

/* ---- placement and inventories ---- */

int tally_recovery_first_rank(const tally_recovery *rec, int index)
{
    return rec->first[index];
}

int tally_recovery_index_of_rank(const tally_recovery *rec, int rank)
{
    int low = 0, high = rec->count;

    while (high - low > 1) {
        const int middle = (low + high) / 2;

        if (rec->first[middle] <= rank)
            low = middle;
        else
            high = middle;
    }
    return low;
}

static void place_ranks(tally_recovery *rec)
{
    const tally_items ranks = {(uint64_t)rec->ranks, (size_t)rec->count, .min = 1};

    for (int p = 1; p <= rec->count; p++)
        rec->first[p] = (int)((long)p * rec->ranks / rec->count);
    if (!rec->speeds) return;
    tally_shares_parse(rec->speeds, rec->live_speeds);
    for (int p = 0; p < rec->count; p++)
        rec->live_speeds[p] = rec->live_speeds[rec->alive[p]];
    tally_shares_divide(&ranks, rec->live_speeds, rec->rank_counts);
    for (int p = 0; p < rec->count; p++)
        rec->first[p + 1] = rec->first[p] + (int)rec->rank_counts[p];
}

static void take_inventory(const tally_recovery *rec, inventory *r)
{
    memset(r, 0, sizeof *r);
    for (int p = 0; p < rec->count; p++)
        r->alive[rec->alive[p] / 8] |= (uint8_t)(1 << rec->alive[p] % 8);
    tally_snapshot_store_steps(&rec->store, r->steps);
    for (int k = 0; k < TALLY_SNAPSHOT_STEPS; k++)
        for (int rank = 0; rank < rec->ranks && r->steps[k]; rank++)
            if (tally_snapshot_store_find(&rec->store, r->steps[k], rank))
                r->has[k][rank / 8] |= (uint8_t)(1 << rank % 8);
}

static bool has(const inventory *r, uint64_t step, int rank)
{
    for (int k = 0; k < TALLY_SNAPSHOT_STEPS; k++)
        if (r->steps[k] == step) return r->has[k][rank / 8] >> rank % 8 & 1;
    return false;
}

/* Returns the index of the first process that has this snapshot, or -1. */
static int holder_of(const tally_recovery *rec, const inventory *all, uint64_t step,
                     int rank)
{
    int p = 0;

    while (p < rec->count && !has(&all[p], step, rank))
        p++;
    return p < rec->count ? p : -1;
}

static bool is_complete(const tally_recovery *rec, const inventory *all, uint64_t step)
{
    for (int p = 0; p < rec->count; p++)
        if (all[p].steps[0] != step && all[p].steps[1] != step) return false;
    for (int rank = 0; rank < rec->ranks; rank++)
        if (holder_of(rec, all, step, rank) < 0) return false;
    return true;
}

/* Every process must have the step, so those of process 0 are the only candidates. */
static uint64_t choose_step(const tally_recovery *rec, const inventory *all)
{
    for (int k = 0; k < TALLY_SNAPSHOT_STEPS; k++)
        if (all[0].steps[k] && is_complete(rec, all, all[0].steps[k]))
            return all[0].steps[k];
    return 0;
}

/* ---- messages ---- */

static int count_losses(tally_recovery *rec)
{
    pthread_mutex_lock(&rec->lock);
    int losses = rec->losses;
    pthread_mutex_unlock(&rec->lock);
    return losses;
}

static tally_status send(const tally_recovery *rec, int index, int tag, const void *p,
                         size_t n, tally_request *r)
{
    return tally_raw_isend(rec->base, rec->alive[index], tally_mux_tag(rec->epoch, tag),
                           p, n, r);
}

static tally_status receive(const tally_recovery *rec, int index, int tag, void *p,
                            size_t n, tally_request *r)
{
    return tally_raw_irecv(rec->base, rec->alive[index], tally_mux_tag(rec->epoch, tag),
                           p, n, r);
}

/* Waits for all requests.  Sets *interrupted instead if another process is lost. */
static tally_status wait_all(tally_recovery *rec, tally_request *r, size_t n,
                             bool *interrupted)
{
    static const struct timespec pause = {.tv_nsec = 20000};
    double noticed = (double)INFINITY;
    bool busy = true;
    tally_note note;

    while (busy && !*interrupted) {
        busy = false;
        for (size_t i = 0; i < n; i++) {
            bool done = true;

            if (r[i].active)
                TALLY_TRY(rec->base->ops->test(rec->base, &r[i], &done, &note));
            r[i].active = !done;
            busy |= !done;
        }
        if (!busy) return TALLY_OK;
        if (isinf(noticed) && count_losses(rec) != rec->epoch)
            noticed = tally_now(rec->base);
        *interrupted = tally_now(rec->base) > noticed + grace_seconds;
        nanosleep(&pause, NULL);
    }
    return TALLY_OK;
}

/* all[p] becomes the inventory of the process at index p. */
static tally_status exchange_inventories(tally_recovery *rec, inventory *mine,
                                         inventory *all, tally_request *r,
                                         bool *interrupted)
{
    size_t count = 0;

    take_inventory(rec, mine);
    all[rec->me] = *mine;
    for (int p = 0; p < rec->count; p++) {
        if (p == rec->me) continue;
        TALLY_TRY(receive(rec, p, INVENTORY_TAG, &all[p], sizeof *all, &r[count++]));
        TALLY_TRY(send(rec, p, INVENTORY_TAG, mine, sizeof *mine, &r[count++]));
    }
    return wait_all(rec, r, count, interrupted);
}

/* ---- migration of snapshots ---- */

static tally_status send_snapshot(tally_recovery *rec, int rank, int to,
                                  bool *interrupted)
{
    const tally_snapshot *snapshot =
        tally_snapshot_store_find(&rec->store, rec->step, rank);
    tally_request r[2] = {{.active = false}};
    uint64_t *size = malloc(sizeof *size + snapshot->size);

    if (!size) return TALLY_FAIL(MEMORY, "no memory for the state of rank %d", rank);
    *size = snapshot->size;
    if (snapshot->size) memcpy(size + 1, snapshot->bytes, snapshot->size);
    TALLY_TRY(send(rec, to, SNAPSHOT_TAG + rank, size, sizeof *size, &r[0]));
    TALLY_TRY(send(rec, to, SNAPSHOT_TAG + rank, size + 1, snapshot->size, &r[1]));
    TALLY_TRY(wait_all(rec, r, 2, interrupted));
    if (!*interrupted) free(size);
    return TALLY_OK;
}

static tally_status receive_snapshot(tally_recovery *rec, int rank, int from,
                                     bool *interrupted)
{
    tally_request r = {.active = false};
    uint64_t *size = malloc(sizeof *size);

    if (!size) return TALLY_FAIL(MEMORY, "no memory for the state of rank %d", rank);
    TALLY_TRY(receive(rec, from, SNAPSHOT_TAG + rank, size, sizeof *size, &r));
    TALLY_TRY(wait_all(rec, &r, 1, interrupted));
    if (*interrupted) return TALLY_OK;
    void *bytes = malloc(*size + 1);
    if (!bytes) return TALLY_FAIL(MEMORY, "no memory for the state of rank %d", rank);
    TALLY_TRY(receive(rec, from, SNAPSHOT_TAG + rank, bytes, *size, &r));
    TALLY_TRY(wait_all(rec, &r, 1, interrupted));
    if (!*interrupted &&
        !tally_snapshot_store_put(&rec->store, rec->step, rank, bytes, *size))
        return TALLY_FAIL(MEMORY, "no memory for the state of rank %d", rank);
    free(size);
    return TALLY_OK;
}

static tally_status migrate_snapshots(tally_recovery *rec, const inventory *all,
                                      bool *interrupted)
{
    for (int rank = 0; rank < rec->ranks && rec->step && !*interrupted; rank++) {
        int from = holder_of(rec, all, rec->step, rank),
            to = tally_recovery_index_of_rank(rec, rank);

        if (has(&all[to], rec->step, rank)) continue;
        if (from == rec->me) TALLY_TRY(send_snapshot(rec, rank, to, interrupted));
        if (to == rec->me) TALLY_TRY(receive_snapshot(rec, rank, from, interrupted));
    }
    return TALLY_OK;
}

/* ---- rounds ---- */

static void begin_epoch(tally_recovery *rec)
{
    pthread_mutex_lock(&rec->lock);
    rec->epoch = rec->losses;
    rec->count = 0;
    for (int p = 0; p < rec->base->size; p++) {
        if (rec->lost[p]) continue;
        if (p == rec->base->rank) rec->me = rec->count;
        rec->alive[rec->count++] = p;
    }
    place_ranks(rec);
    pthread_mutex_unlock(&rec->lock);
}

/* A late inventory may arrive at any time until the process exits. */
static void *allocate_forever(size_t size)
{
    static void **last;
    void **fresh = calloc(1, sizeof *fresh + size);

    if (!fresh) return NULL;
    *fresh = last;
    last = fresh;
    return fresh + 1;
}

static bool have_same_members(const tally_recovery *rec, const inventory *all)
{
    for (int p = 0; p < rec->count; p++)
        if (memcmp(all[p].alive, all[rec->me].alive, sizeof all->alive) != 0)
            return false;
    return true;
}

/* Another process knows of as many losses but of other ones, which the failure detector
 * is about to report here too. */
static void await_loss(tally_recovery *rec)
{
    static const struct timespec pause = {.tv_nsec = 1000000};

    while (count_losses(rec) == rec->epoch)
        nanosleep(&pause, NULL);
}

static tally_status run_round(tally_recovery *rec, bool restart, bool *interrupted)
{
    size_t count = (size_t)rec->count;
    inventory *all = allocate_forever((count + 1) * sizeof *all);
    tally_request *r = allocate_forever(2 * count * sizeof *r);

    if (!all || !r) return TALLY_FAIL(MEMORY, "no memory for %d processes", rec->count);
    TALLY_TRY(exchange_inventories(rec, &all[count], all, r, interrupted));
    if (!*interrupted && !have_same_members(rec, all)) {
        await_loss(rec);
        *interrupted = true;
    }
    if (*interrupted) return TALLY_OK;
    rec->step = restart ? choose_step(rec, all) : 0;
    return restart ? migrate_snapshots(rec, all, interrupted) : TALLY_OK;
}

tally_status tally_recovery_agree(tally_recovery *rec, bool *restart)
{
    int before = rec->epoch;
    bool interrupted = rec->detector != NULL;

    *restart = false;
    while (interrupted) {
        interrupted = false;
        begin_epoch(rec);
        *restart = rec->epoch != before;
        TALLY_TRY(tally_mux_check_tags(rec->epoch, rec->max_tag));
        TALLY_TRY(run_round(rec, *restart, &interrupted));
    }
    if (*restart) tally_snapshot_store_keep_only(&rec->store, rec->step);
    return TALLY_OK;
}

/* ---- open and close ---- */

static void record_loss(void *context, int process)
{
    tally_recovery *rec = context;

    pthread_mutex_lock(&rec->lock);
    rec->lost[process] = true;
    if (rec->losses++ == rec->epoch) rec->loss_time = tally_now(rec->base);
    if (rec->on_loss) rec->on_loss(rec->context, process);
    pthread_mutex_unlock(&rec->lock);
}

/* Nothing is flushed or closed: the run folder may belong to other processes by now. */
static void stop(void *context, tally_status status, const char *message)
{
    const tally_recovery *rec = context;

    dprintf(STDERR_FILENO, "tally: process %d exits (--snapshot-every): %s\n",
            rec->base->rank, message);
    tally_rank_report(RANK_EXCLUDED, (int)status);
    _exit((int)status);
}

void tally_recovery_on_loss(tally_recovery *rec,
                            void (*on_loss)(void *context, int process), void *context)
{
    pthread_mutex_lock(&rec->lock);
    rec->on_loss = on_loss;
    rec->context = context;
    if (on_loss && rec->losses != rec->epoch) on_loss(context, -1);
    pthread_mutex_unlock(&rec->lock);
}

tally_status tally_recovery_open(tally_recovery *rec, tally_comm *base,
                                 tally_recovery_config config)
{
    const int ranks = config.ranks;
    size_t size = (size_t)base->size;

    *rec = (tally_recovery){.base = base,
                            .ranks = ranks,
                            .speeds = config.speeds,
                            .first = calloc(size + 1, sizeof *rec->first),
                            .live_speeds = calloc(size, sizeof *rec->live_speeds),
                            .rank_counts = calloc(size, sizeof *rec->rank_counts),
                            .alive = calloc(size, sizeof *rec->alive),
                            .lost = calloc(size, sizeof *rec->lost)};
    pthread_mutex_init(&rec->lock, NULL);
    TALLY_TRY(tally_agree(
        base,
        rec->alive && rec->lost && rec->first && rec->live_speeds && rec->rank_counts
            ? TALLY_OK
            : TALLY_FAIL(MEMORY, "no memory for %d processes", base->size)));
    if (rec->speeds && tally_shares_parse(rec->speeds, NULL) != size)
        return tally_agree(
            base, TALLY_FAIL(
                      OPTION,
                      "speeds=%s: expected a positive number for each of %zu processes",
                      rec->speeds, size));
    begin_epoch(rec);
    if (!config.fault_tolerant || base->size == 1) return TALLY_OK;
    if (ranks > MAX_RANKS)
        return tally_agree(
            base,
            TALLY_FAIL(OPTION, "--snapshot-every supports at most %d ranks, not %d",
                       MAX_RANKS, ranks));
    rec->max_tag = tally_library_max_tag();
    TALLY_TRY(tally_agree(base, tally_mux_check_tags(1, rec->max_tag)));
    const tally_failure_detector_config detector = {config.timeout, record_loss, stop,
                                                    rec};
    return tally_failure_detector_open(&rec->detector, base, &detector);
}

void tally_recovery_close(tally_recovery *rec)
{
    tally_failure_detector_close(rec->detector);
    tally_snapshot_store_keep_only(&rec->store, UINT64_MAX);
    pthread_mutex_destroy(&rec->lock);
    free(rec->alive);
    free(rec->lost);
    free(rec->first);
    free(rec->live_speeds);
    free(rec->rank_counts);
}
