/* loading.c — the group of ranks, the heartbeat and the progress messages while a run reads
 * its data.
 *
 * The ranks all-gather a small report in rounds.  A rank that waits for a collective call or
 * has finished takes part itself; for one that is busy, a thread does so once a second.  The
 * call takes place in the first round in which nobody is busy, so a rank may leave at any point. */

#include "run/data/loading.h"

#include "base/aliases.h"
#include "base/allocation.h"
#include "base/declaration.h"
#include "base/digits.h"
#include "base/file.h"
#include "base/status.h"
#include "base/system/clock.h"
#include "base/system/running_clock.h"
#include "base/system/thread.h"
#include "comm/collective/blocking.h"
#include "comm/job_ranks.h"
#include "comm/nodes.h"
#include "comm/tags.h"
#include "comm/transport/mpi/library.h"
#include "data/blocks/hosts.h"
#include "data/blocks/replay.h"
#include "data/progress.h"
#include "parallel/partition/shards.h"
#include "run/data/all_to_all.h"
#include "run/health/binding.h"

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>

enum { MESSAGE_SECONDS = 5, STACK_BYTES = 1 << 20 };

typedef enum phase { BUSY, GATHERS, GATHERS_ON_HOST, FINISHED, ABORTED } phase;

typedef struct report {
    uint64_t topic, bytes; /* of a collective call */
    uint64_t done, total;
    uint32_t phase;
    float idle; /* seconds without progress */
} report;

typedef void say_function(void *context, const char *message);

typedef struct loading {
    tally_run *run;
    tally_comm *comm; /* NULL: alone */
    tally_data_group group;
    tally_progress progress;
    bool beats;
    say_function *say;   /* NULL: this rank reports no progress */
    clockid_t cpu_clock; /* of the thread that works */
    pthread_t thread;
    pthread_cond_t wake;

    pthread_mutex_t lock; /* for the comm, the observer and all below */
    report *reports;
    uint64_t activity;
    double started, told, advanced;
    bool stop;
    tally_status status; /* after a failure there are no more rounds */
    tally_error error;
} loading;

static say_function *_Atomic default_say;

void run_loading_report_to(say_function *say)
{
    default_say = say;
}

/* ---- rounds ---- */

static void tell(loading *l, const report *reports, int count)
{
    const double now = tally_monotonic_seconds();
    const char *what = l->progress.what;
    size_t done = 0, total = 0;
    char amount[128] = "still reading", message[256];

    if (!l->say || now - l->told < MESSAGE_SECONDS) return;
    const char *data = l->run->options->data;
    char name[TALLY_LABEL_MOST];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(data, ":"), data);
    for (int r = 0; r < count; r++) {
        done += reports[r].done;
        total += reports[r].total;
    }
    if (what && total)
        snprintf(amount, sizeof amount, "%zu of %zu %s", done, total, what);
    snprintf(message, sizeof message, "data %s: %s after %.0f s",
             tally_member_label(&tally_source_family, name), amount, now - l->started);
    l->say(l->run->observer.context, message);
    l->told = now;
}

static int count_in(const loading *l, phase p)
{
    int count = 0;

    for (int r = 0; r < l->comm->size; r++)
        count += l->reports[r].phase == p;
    return count;
}

static tally_status check_progress(const loading *l)
{
    const tally_comm *c = l->comm;

    if (!(c->limit > 0) || count_in(l, BUSY) == c->size) return TALLY_OK;
    for (int r = 0; r < c->size; r++)
        if ((double)l->reports[r].idle > c->limit)
            return TALLY_FAIL(
                NETWORK,
                "rank %d has made no progress in reading the data for %s s; check its file system, or raise --timeout",
                tally_job_rank(c, r), TALLY_DIGITS(c->limit, 3));
    return TALLY_OK;
}

static tally_status keep_failure(loading *l, tally_status status)
{
    if (status) tally_error_save(&l->error);
    return l->status = status;
}

static tally_status take_round(loading *l, report own)
{
    own.done = l->progress.done;
    own.total = l->progress.total;
    TALLY_TRY(comm_gather_all(l->comm, &own, sizeof own, l->reports));
    tell(l, l->reports, l->comm->size);
    return check_progress(l);
}

/* ---- the thread ---- */

static float idle_seconds(loading *l)
{
    const double now = tally_running_seconds();
    struct timespec cpu = {0};

    clock_gettime(l->cpu_clock, &cpu);
    const uint64_t activity =
        l->progress.events + (uint64_t)cpu.tv_nsec + (uint64_t)cpu.tv_sec;

    if (activity != l->activity) l->advanced = now;
    l->activity = activity;
    return (float)(now - l->advanced);
}

static void *beat(void *context)
{
    loading *l = context;
    const double period =
        l->comm && l->comm->limit > 0 ? fmin(1, l->comm->limit / 4) : 1;

    pthread_mutex_lock(&l->lock);
    for (double due = tally_running_seconds() + period; !l->stop && !l->status;) {
        const double at = tally_monotonic_seconds() + tally_running_sleep_ms(due) / 1e3;
        const struct timespec until = {(time_t)at, (long)(1e9 * (at - floor(at)))};

        if (pthread_cond_timedwait(&l->wake, &l->lock, &until) == 0 || l->stop ||
            l->status || tally_running_seconds() < due)
            continue;
        if (l->beats)
            keep_failure(
                l, take_round(l, (report){.phase = BUSY, .idle = idle_seconds(l)}));
        else
            tell(l, &(report){.done = l->progress.done, .total = l->progress.total}, 1);
        due = tally_running_seconds() + period;
    }
    pthread_mutex_unlock(&l->lock);
    return NULL;
}

static bool allows_threads(const tally_comm *c)
{
    const char *level = tally_library_threads();

    return !c->ops->spend && !tally_provides(&c->ops->about, NULL, "virtual_ranks") &&
           (strcmp(level, "serialized") == 0 || strcmp(level, "multiple") == 0);
}

static bool start_thread(loading *l)
{
    pthread_condattr_t clock;
    pthread_attr_t stack;

    l->beats = l->comm && allows_threads(l->comm);
    if (!l->beats && !l->say) return false;
    pthread_getcpuclockid(pthread_self(), &l->cpu_clock);
    pthread_condattr_init(&clock);
    pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
    pthread_cond_init(&l->wake, &clock);
    pthread_condattr_destroy(&clock);
    pthread_attr_init(&stack);
    pthread_attr_setstacksize(&stack, STACK_BYTES);
    const bool started = tally_thread_start(&l->thread, &stack, beat, l) == 0;

    pthread_attr_destroy(&stack);
    return started;
}

static void stop_thread(loading *l)
{
    pthread_mutex_lock(&l->lock);
    l->stop = true;
    pthread_cond_signal(&l->wake);
    pthread_mutex_unlock(&l->lock);
    pthread_join(l->thread, NULL);
    pthread_cond_destroy(&l->wake);
}

/* ---- collective calls ---- */

/* Only ranks in the same call get a message for one host. */
static bool reaches(const loading *l, int from, int to)
{
    const report *a = &l->reports[from], *b = &l->reports[to];

    return a->phase == GATHERS ||
           (a->phase == GATHERS_ON_HOST && a->topic == b->topic &&
            l->group.host[from] == l->group.host[to]);
}

static size_t padded(size_t bytes)
{
    return bytes + -bytes % sizeof(uint64_t);
}

static tally_status transfer(const loading *l, int from, char *at)
{
    tally_comm *c = l->comm;
    const size_t bytes = l->reports[from].bytes;

    if (l->reports[from].phase == GATHERS) return comm_broadcast(c, from, at, bytes);
    if (from != c->rank) return tally_receive(c, from, LOADING_TAG, at, bytes);
    for (int to = 0; to < c->size; to++)
        if (to != from && reaches(l, from, to))
            TALLY_TRY(tally_send(c, to, LOADING_TAG, at, bytes));
    return TALLY_OK;
}

static tally_status exchange(const loading *l, tally_passage own, tally_gathered *all)
{
    tally_comm *c = l->comm;
    const report *reports = l->reports;
    bool equal = own.n && count_in(l, GATHERS) == c->size && own.n == padded(own.n);
    size_t total = 0;

    for (int r = 0; r < c->size; r++) {
        if (reaches(l, r, c->rank)) total += padded(reports[r].bytes);
        equal = equal && reports[r].bytes == own.n;
    }
    all->of = tally_allocate((size_t)c->size, sizeof *all->of);
    char *at = all->bytes = tally_allocate(total + 1, 1);

    if (!all->of || !at)
        return TALLY_FAIL(MEMORY, "no memory for an index of %zu bytes", total);
    if (equal) TALLY_TRY(comm_gather_all(c, own.at, own.n, at));
    for (int r = 0; r < c->size; r++) {
        if (!reaches(l, r, c->rank)) continue;
        if (r == c->rank && own.n) memcpy(at, own.at, own.n);
        if (!equal && reports[r].bytes) TALLY_TRY(transfer(l, r, at));
        if (reports[r].topic == reports[c->rank].topic)
            all->of[r] = (tally_passage){at, reports[r].bytes};
        at += padded(reports[r].bytes);
    }
    return TALLY_OK;
}

static tally_status meet(loading *l, report r, tally_passage own, tally_gathered *all)
{
    if (l->status) tally_error_restore(&l->error);
    TALLY_TRY(l->status);
    do
        TALLY_TRY(take_round(l, r));
    while (count_in(l, BUSY));
    return exchange(l, own, all);
}

static tally_status gather(void *context, tally_group_scope scope, uint64_t topic,
                           tally_passage own, tally_gathered *all)
{
    const report r = {topic, own.n,
                      .phase = scope == TALLY_PER_JOB ? GATHERS : GATHERS_ON_HOST};
    loading *l = context;

    pthread_mutex_lock(&l->lock);
    const tally_status status = keep_failure(l, meet(l, r, own, all));
    pthread_mutex_unlock(&l->lock);
    return status;
}

static tally_status all_to_all(void *context, uint64_t topic, const tally_passage *to,
                               tally_gathered *from, bool *any)
{
    loading *l = context;
    uint64_t sends = 0;
    TALLY_SCOPED_GATHERED senders = {0};

    for (int r = 0; r < l->comm->size; r++)
        sends |= to[r].n > 0;
    pthread_mutex_lock(&l->lock);
    tally_status status =
        meet(l, (report){topic, sizeof sends, .phase = GATHERS},
             (tally_passage){(const char *)&sends, sizeof sends}, &senders);

    if (!status) status = run_all_to_all(l->comm, LOADING_TAG, &senders, to, from, any);
    keep_failure(l, status);
    pthread_mutex_unlock(&l->lock);
    return status;
}

/* A rank that has stopped because another was absent reports that one's failure, if any. */
static tally_status finish(loading *l, tally_status own)
{
    const report r = {.phase = own == TALLY_ABORTED ? ABORTED : FINISHED};
    tally_error error;

    tally_error_save(&error);
    do {
        TALLY_SCOPED_GATHERED ignored = {0};

        TALLY_TRY(meet(l, r, (tally_passage){0}, &ignored));
    } while (count_in(l, FINISHED) + count_in(l, ABORTED) < l->comm->size);
    if (count_in(l, ABORTED))
        TALLY_TRY(tally_agree(l->comm, own == TALLY_ABORTED ? TALLY_OK : own));
    tally_error_restore(&error);
    return own == TALLY_ABORTED ? TALLY_MISMATCH : own;
}

/* ---- the group ---- */

/* Ranks count as one host if they see the same files: on one machine, with the same --data in
 * the same working folder.  own: this rank has its options. */
static tally_status find_hosts(loading *l, bool own, tally_arena *arena)
{
    tally_comm *c = l->comm;
    int *host = tally_arena_allocate(arena, (size_t)c->size, sizeof *host);
    const char *data = own ? l->run->options->data : "";
    char folder[TALLY_PATH_MOST];

    l->reports = tally_arena_allocate(arena, (size_t)c->size, sizeof *l->reports);
    TALLY_TRY(tally_arena_check(arena, "a list of %d ranks", c->size));
    TALLY_TRY(tally_comm_explore(c));
    if (!getcwd(folder, sizeof folder)) folder[0] = '\0';
    const uint64_t place = XXH3_64bits(folder, strlen(folder));
    const tally_nodes *nodes = c->topology;

    TALLY_TRY(take_round(
        l, (report){.topic = XXH3_64bits_withSeed(data, strlen(data), place)}));
    l->group = (tally_data_group){
        .rank = c->rank,
        .size = c->size,
        .host = host,
        .threads = l->group.threads,
        .local = own && tally_spec_provides(&tally_shards_family,
                                            l->run->options->shards, "private_files"),
        .gather = gather,
        .all_to_all = all_to_all,
        .context = l};
    for (int r = 0; r < c->size; r++) {
        const int *near = nodes->ranks + nodes->first[nodes->node[r]];

        while (l->reports[*near].topic != l->reports[r].topic)
            near++;
        const int first = *near;

        host[r] = first == r ? l->group.hosts++ : host[first];
    }
    return TALLY_OK;
}

static void warn(void *context, const char *message)
{
    loading *l = context;

    pthread_mutex_lock(&l->lock);
    if (l->run->observer.warned)
        l->run->observer.warned(l->run->observer.context, message);
    pthread_mutex_unlock(&l->lock);
}

/* The ranks are about to share the message of a failure.  Only rank 0 may print its own. */
static tally_status withhold(loading *l, tally_status status)
{
    if (status && status != TALLY_ABORTED && l->group.rank == 0)
        warn(l, tally_error_sentence());
    return tally_hosts_withhold_error(status);
}

tally_status run_loading(tally_run *run, tally_status earlier, bool alone,
                         tally_status (*work)(tally_run *run, const void *context),
                         const void *context)
{
    const double now = tally_monotonic_seconds();
    TALLY_SCOPED_ARENA arena = {0};
    loading l = {
        .run = run,
        .comm = alone || run->comm->size == 1 ? NULL : run->comm,
        .group = tally_group_of_one(earlier ? 1 : tally_run_threads(run)),
        .progress = {.warn = warn, .context = &l},
        .lock = PTHREAD_MUTEX_INITIALIZER,
        .started = now,
        .told = now,
        .advanced = tally_running_seconds()
    };

    if (!earlier && run->comm->rank == 0)
        l.say = run->observer.said ? run->observer.said : default_say;
    if (l.comm) TALLY_TRY(find_hosts(&l, !earlier, &arena));
    const bool threaded = !earlier && start_thread(&l);
    const tally_data_group *group = tally_group_set(&l.group);
    tally_progress *listener = tally_progress_listen(&l.progress);

    tally_replay_begin();
    tally_status status = earlier ? earlier : work(run, context);

    if (!earlier && tally_hosts_are_private()) status = withhold(&l, status);
    tally_replay_end();
    tally_progress_listen(listener);
    tally_group_set(group);
    if (threaded) stop_thread(&l);
    return l.comm ? finish(&l, status) : status;
}
