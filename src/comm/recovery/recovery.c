/* recovery.c — processes that go on with the ranks of those that are gone.
 *
 *     a process is lost      every other one ends its ranks                  (lifeline.c)
 *     they meet              each tells each which deposits it has
 *     the same decision      the last step that they have whole; who hosts which ranks
 *     deposits move          from whoever has them to the ranks' new hosts
 *
 * Nobody leads, so anybody may go.  A meeting is numbered by how many are lost: who hears of
 * another loss in the middle of it begins the next one, and so do the others.  A meeting
 * without a loss is the end of the run: only then may a process go without being missed.
 *
 * Whatever is sent here may be for a process that is gone, and never be done: its memory
 * stays. */

#include "comm/recovery/recovery.h"

#include "comm/transport/mpi/library.h"
#include "comm/transport/virtual/mux.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    RANKS_MOST = 4096,
    REPORT_TAG = TALLY_MUX_TAGS,
    SIZE_TAG, /* of the deposit of rank 0, and so on; its bytes have the tag of the size */
};

static const double grace = 0.2; /* seconds for the last words of one that is gone */

typedef struct report {
    uint8_t alive[RANKS_MOST / 8]; /* the processes that its sender is meeting */
    uint64_t steps[TALLY_SNAPSHOT_STEPS];
    uint8_t has[TALLY_SNAPSHOT_STEPS][RANKS_MOST / 8]; /* deposits of ranks */
} report;

/* ---- who has what ---- */

int tally_recovery_first_rank(const tally_recovery *s, int place)
{
    return (int)((long)place * s->ranks / s->count);
}

int tally_recovery_index_of_rank(const tally_recovery *s, int rank)
{
    return (int)((((long)rank + 1) * s->count - 1) / s->ranks);
}

static void write_report(const tally_recovery *s, report *r)
{
    memset(r, 0, sizeof *r);
    for (int p = 0; p < s->count; p++)
        r->alive[s->alive[p] / 8] |= (uint8_t)(1 << s->alive[p] % 8);
    tally_snapshot_store_steps(&s->vault, r->steps);
    for (int k = 0; k < TALLY_SNAPSHOT_STEPS; k++)
        for (int rank = 0; rank < s->ranks && r->steps[k]; rank++)
            if (tally_snapshot_store_find(&s->vault, r->steps[k], rank))
                r->has[k][rank / 8] |= (uint8_t)(1 << rank % 8);
}

static bool has(const report *r, uint64_t step, int rank)
{
    for (int k = 0; k < TALLY_SNAPSHOT_STEPS; k++)
        if (r->steps[k] == step) return r->has[k][rank / 8] >> rank % 8 & 1;
    return false;
}

/* The place of the first that has it; -1: nobody. */
static int holder_of(const tally_recovery *s, const report *all, uint64_t step,
                     int rank)
{
    int p = 0;

    while (p < s->count && !has(&all[p], step, rank))
        p++;
    return p < s->count ? p : -1;
}

static bool is_whole(const tally_recovery *s, const report *all, uint64_t step)
{
    for (int p = 0; p < s->count; p++)
        if (all[p].steps[0] != step && all[p].steps[1] != step) return false;
    for (int rank = 0; rank < s->ranks; rank++)
        if (holder_of(s, all, step, rank) < 0) return false;
    return true;
}

/* Of the first one's steps, for all must have it. */
static uint64_t choose_step(const tally_recovery *s, const report *all)
{
    for (int k = 0; k < TALLY_SNAPSHOT_STEPS; k++)
        if (all[0].steps[k] && is_whole(s, all, all[0].steps[k]))
            return all[0].steps[k];
    return 0;
}

/* ---- messages ---- */

static int count_losses(tally_recovery *s)
{
    pthread_mutex_lock(&s->lock);
    int losses = s->losses;
    pthread_mutex_unlock(&s->lock);
    return losses;
}

static tally_status send(const tally_recovery *s, int place, int tag, const void *p,
                         size_t n, tally_request *r)
{
    *r = (tally_request){
        .peer = s->alive[place], .tag = tally_mux_tag(s->epoch, tag), .bytes = n};
    TALLY_TRY(s->below->ops->isend(s->below, r->peer, r->tag, p, n, r));
    r->active = true;
    return TALLY_OK;
}

static tally_status receive(const tally_recovery *s, int place, int tag, void *p,
                            size_t n, tally_request *r)
{
    *r = (tally_request){.is_receive = true,
                         .peer = s->alive[place],
                         .tag = tally_mux_tag(s->epoch, tag),
                         .bytes = n};
    TALLY_TRY(s->below->ops->irecv(s->below, r->peer, r->tag, p, n, r));
    r->active = true;
    return TALLY_OK;
}

/* Until all are done.  *broken: another process was lost, and some never will be. */
static tally_status finish(tally_recovery *s, tally_request *r, size_t n, bool *broken)
{
    static const struct timespec nap = {.tv_nsec = 20000};
    double noticed = (double)INFINITY;
    bool busy = true;
    tally_note note;

    while (busy && !*broken) {
        busy = false;
        for (size_t i = 0; i < n; i++) {
            bool done = true;

            if (r[i].active)
                TALLY_TRY(s->below->ops->test(s->below, &r[i], &done, &note));
            r[i].active = !done;
            busy |= !done;
        }
        if (!busy) return TALLY_OK;
        if (isinf(noticed) && count_losses(s) != s->epoch)
            noticed = tally_now(s->below);
        *broken = tally_now(s->below) > noticed + grace;
        nanosleep(&nap, NULL);
    }
    return TALLY_OK;
}

/* all[p] <- what the process at place p says. */
static tally_status exchange_reports(tally_recovery *s, report *mine, report *all,
                                     tally_request *r, bool *broken)
{
    size_t count = 0;

    write_report(s, mine);
    all[s->me] = *mine;
    for (int p = 0; p < s->count; p++) {
        if (p == s->me) continue;
        TALLY_TRY(receive(s, p, REPORT_TAG, &all[p], sizeof *all, &r[count++]));
        TALLY_TRY(send(s, p, REPORT_TAG, mine, sizeof *mine, &r[count++]));
    }
    return finish(s, r, count, broken);
}

/* ---- deposits on their way to new hosts ---- */

static tally_status give(tally_recovery *s, int rank, int to, bool *broken)
{
    const tally_snapshot *d = tally_snapshot_store_find(&s->vault, s->step, rank);
    tally_request r[2] = {{.active = false}};
    uint64_t *size = malloc(sizeof *size + d->size);

    if (!size) return TALLY_FAIL(MEMORY, "no memory for the state of rank %d", rank);
    *size = d->size;
    if (d->size) memcpy(size + 1, d->bytes, d->size);
    TALLY_TRY(send(s, to, SIZE_TAG + rank, size, sizeof *size, &r[0]));
    TALLY_TRY(send(s, to, SIZE_TAG + rank, size + 1, d->size, &r[1]));
    TALLY_TRY(finish(s, r, 2, broken));
    if (!*broken) free(size);
    return TALLY_OK;
}

static tally_status take(tally_recovery *s, int rank, int from, bool *broken)
{
    tally_request r = {.active = false};
    uint64_t *size = malloc(sizeof *size);

    if (!size) return TALLY_FAIL(MEMORY, "no memory for the state of rank %d", rank);
    TALLY_TRY(receive(s, from, SIZE_TAG + rank, size, sizeof *size, &r));
    TALLY_TRY(finish(s, &r, 1, broken));
    if (*broken) return TALLY_OK;
    void *bytes = malloc(*size + 1);
    if (!bytes) return TALLY_FAIL(MEMORY, "no memory for the state of rank %d", rank);
    TALLY_TRY(receive(s, from, SIZE_TAG + rank, bytes, *size, &r));
    TALLY_TRY(finish(s, &r, 1, broken));
    if (!*broken && !tally_snapshot_store_put(&s->vault, s->step, rank, bytes, *size))
        return TALLY_FAIL(MEMORY, "no memory for the state of rank %d", rank);
    free(size);
    return TALLY_OK;
}

static tally_status move_deposits(tally_recovery *s, const report *all, bool *broken)
{
    for (int rank = 0; rank < s->ranks && s->step && !*broken; rank++) {
        int from = holder_of(s, all, s->step, rank),
            to = tally_recovery_index_of_rank(s, rank);

        if (has(&all[to], s->step, rank)) continue;
        if (from == s->me) TALLY_TRY(give(s, rank, to, broken));
        if (to == s->me) TALLY_TRY(take(s, rank, from, broken));
    }
    return TALLY_OK;
}

/* ---- meetings ---- */

static void count_the_living(tally_recovery *s)
{
    pthread_mutex_lock(&s->lock);
    s->epoch = s->losses;
    s->count = 0;
    for (int p = 0; p < s->below->size; p++) {
        if (s->lost[p]) continue;
        if (p == s->below->rank) s->me = s->count;
        s->alive[s->count++] = p;
    }
    pthread_mutex_unlock(&s->lock);
}

/* A late report may come in at any time, until the process ends. */
static void *take_for_good(size_t size)
{
    static void **last;
    void **fresh = calloc(1, sizeof *fresh + size);

    if (!fresh) return NULL;
    *fresh = last;
    last = fresh;
    return fresh + 1;
}

static bool have_same_members(const tally_recovery *s, const report *all)
{
    for (int p = 0; p < s->count; p++)
        if (memcmp(all[p].alive, all[s->me].alive, sizeof all->alive) != 0)
            return false;
    return true;
}

/* Another process knows of as many losses but of other ones, which the failure detector
 * is about to report here too. */
static void await_loss(tally_recovery *s)
{
    static const struct timespec pause = {.tv_nsec = 1000000};

    while (count_losses(s) == s->epoch)
        nanosleep(&pause, NULL);
}

static tally_status meet(tally_recovery *s, bool again, bool *broken)
{
    size_t count = (size_t)s->count;
    report *all = take_for_good((count + 1) * sizeof *all);
    tally_request *r = take_for_good(2 * count * sizeof *r);

    if (!all || !r) return TALLY_FAIL(MEMORY, "no memory for %d processes", s->count);
    TALLY_TRY(exchange_reports(s, &all[count], all, r, broken));
    if (!*broken && !have_same_members(s, all)) {
        await_loss(s);
        *broken = true;
    }
    if (*broken) return TALLY_OK;
    s->step = again ? choose_step(s, all) : 0;
    return again ? move_deposits(s, all, broken) : TALLY_OK;
}

tally_status tally_recovery_agree(tally_recovery *s, bool *again)
{
    int before = s->epoch;
    bool broken = s->lifeline != NULL;

    *again = false;
    while (broken) {
        broken = false;
        count_the_living(s);
        *again = s->epoch != before;
        TALLY_TRY(tally_mux_check_tags(s->epoch, s->max_tag));
        TALLY_TRY(meet(s, *again, &broken));
    }
    if (*again) tally_snapshot_store_keep_only(&s->vault, s->step);
    return TALLY_OK;
}

/* ---- start and end ---- */

static void lose(void *context, int process)
{
    tally_recovery *s = context;

    pthread_mutex_lock(&s->lock);
    s->lost[process] = true;
    if (s->losses++ == s->epoch) s->since = tally_now(s->below);
    if (s->end) s->end(s->context, process);
    pthread_mutex_unlock(&s->lock);
}

/* Nothing is flushed or closed: the run folder may belong to other processes by now.
 * launch/run recognizes the message. */
static void stop(void *context, tally_status status, const char *message)
{
    const tally_recovery *s = context;

    dprintf(STDERR_FILENO, "tally: process %d ends (--guard): %s\n", s->below->rank,
            message);
    _exit((int)status);
}

void tally_recovery_on_loss(tally_recovery *s, void (*end)(void *context, int process),
                            void *context)
{
    pthread_mutex_lock(&s->lock);
    s->end = end;
    s->context = context;
    if (end && s->losses != s->epoch) end(context, -1);
    pthread_mutex_unlock(&s->lock);
}

tally_status tally_recovery_open(tally_recovery *s, tally_comm *below, int ranks,
                                 bool guarded, double patience)
{
    size_t size = (size_t)below->size;

    *s = (tally_recovery){.below = below,
                          .ranks = ranks,
                          .alive = calloc(size, sizeof *s->alive),
                          .lost = calloc(size, sizeof *s->lost)};
    pthread_mutex_init(&s->lock, NULL);
    TALLY_TRY(tally_agree(
        below, s->alive && s->lost
                   ? TALLY_OK
                   : TALLY_FAIL(MEMORY, "no memory for %d processes", below->size)));
    count_the_living(s);
    if (!guarded || below->size == 1) return TALLY_OK;
    if (ranks > RANKS_MOST)
        return tally_agree(
            below,
            TALLY_FAIL(OPTION, "--guard supports %d ranks, not %d", RANKS_MOST, ranks));
    s->max_tag = tally_library_max_tag();
    TALLY_TRY(tally_agree(below, tally_mux_check_tags(1, s->max_tag)));
    const tally_failure_detector_config terms = {patience, lose, stop, s};
    return tally_failure_detector_open(&s->lifeline, below, &terms);
}

void tally_recovery_close(tally_recovery *s)
{
    tally_failure_detector_close(s->lifeline);
    tally_snapshot_store_keep_only(&s->vault, UINT64_MAX);
    pthread_mutex_destroy(&s->lock);
    free(s->alive);
    free(s->lost);
}
