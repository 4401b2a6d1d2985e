/* world.c — what the process groups of a rank share, from open to close.
 *
 * The world has a communicator and a watchdog of its own.  While an operation is
 * unfinished it is a task of that communicator, which the progress thread advances. */

#include "comm/process_group/world.h"

#include "base/allocation.h"
#include "base/status.h"
#include "base/text.h"
#include "comm/comm.h"
#include "comm/measurement.h"
#include "comm/monitor/watch.h"
#include "comm/process_group/checked.h"
#include "comm/progress.h"
#include "comm/progress_on_demand.h"
#include "comm/two_level.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/* ---- open ---- */

static tally_status advance(tally_task *task)
{
    tally_pg_world *world = (tally_pg_world *)task;
    const tally_messenger *m = &world->messenger;

    tally_pg_advance(world);
    task->done = m->leaving ? m->broken || tally_messenger_is_idle(m)
                            : m->failure || !world->unfinished;
    return TALLY_OK;
}

static tally_status open_comm(tally_pg_world *world, tally_comm *c,
                              double stall_seconds)
{
    const tally_watch_terms terms = {.stalled = world->report,
                                     .observer = world->context};

    world->parent = c;
    TALLY_TRY(tally_network_measure(c));
    TALLY_TRY(tally_comm_split(c, 0, c->rank, &world->comm));
    TALLY_TRY(tally_all_reduce_window(world->comm, &world->shm));
    world->comm->watch = NULL;
    world->comm->trace = NULL;
    world->comm->stalled = NULL;
    world->comm->patience = stall_seconds;
    world->task = (tally_task){.comm = world->comm,
                               .advance = advance,
                               .requests = &world->no_request,
                               .spins = true,
                               .done = true};
    TALLY_TRY(tally_watch_open(world->comm, &terms));
    /* A lost rank fails the calls that need it, and the program decides what follows. */
    tally_watch_limit_silence(world->comm, (double)INFINITY);
    return tally_messenger_open(&world->messenger, world->comm);
}

static void free_works(tally_pg_work *w)
{
    for (tally_pg_work *next; w; w = next) {
        next = w->next;
        free(w);
    }
}

static void free_world(tally_pg_world *world)
{
    tally_task_drop(&world->task);
    tally_messenger_close(&world->messenger);
    if (world->comm) tally_watch_close(world->comm);
    tally_comm_close(world->comm);
    free_works(world->unfinished);
    free_works(world->finished);
    for (tally_pg *g = world->groups, *next; g; g = next) {
        next = g->next;
        for (int i = 0; i < TALLY_PG_CONCURRENT; i++) {
            free(g->scratch[i].workspace.at);
            butterfly_plan_close(&g->scratch[i].plan);
        }
        tally_nodes_close(g->hosts);
        free(g);
    }
    pthread_mutex_destroy(&world->mutex);
    free(world);
}

tally_status tally_pg_world_open(tally_pg_world **world, tally_comm *c,
                                 double stall_seconds,
                                 void (*report)(void *context, const char *message),
                                 void *context)
{
    tally_pg_world *w = calloc(1, sizeof *w);

    *world = NULL;
    if (!w) return TALLY_FAIL(MEMORY, "no memory for process groups");
    w->unfinished_end = &w->unfinished;
    w->report = report;
    w->context = context;
    pthread_mutex_init(&w->mutex, NULL);
    tally_status status = open_comm(w, c, stall_seconds);
    if (status)
        free_world(w);
    else
        *world = w;
    return status;
}

tally_status tally_pg_world_start_thread(tally_pg_world *world)
{
    TALLY_TRY(tally_progress_ensure(world->parent));
    if (!world->comm->progress) tally_progress_join(world->parent, world->comm);
    return TALLY_OK;
}

/* ---- groups ---- */

static tally_status find_rank(const tally_comm *c, const int *ranks, int size,
                              int *rank)
{
    *rank = -1;
    for (int i = 0; i < size; i++) {
        if (ranks[i] < 0 || ranks[i] >= c->size)
            return TALLY_FAIL(OPTION, "a group has rank %d, but the job has %d rank%s",
                              ranks[i], c->size, tally_text_plural((uint64_t)c->size));
        for (int k = 0; k < i; k++)
            if (ranks[k] == ranks[i])
                return TALLY_FAIL(OPTION, "a group has rank %d twice", ranks[i]);
        if (ranks[i] == c->rank) *rank = i;
    }
    if (*rank >= 0) return TALLY_OK;
    return TALLY_FAIL(OPTION, "rank %d is not a member of the group that it opens",
                      c->rank);
}

/* Members agree on the context without a message: it depends only on the list of ranks,
 * and on how many groups had that list before. */
static void add_group(tally_pg_world *world, tally_pg *g)
{
    const size_t bytes = (size_t)g->size * sizeof *g->ranks;
    uint64_t earlier = 0;

    g->is_recorded = g->size == world->comm->size;
    for (const tally_pg *other = world->groups; other; other = other->next) {
        earlier += other->size == g->size && memcmp(other->ranks, g->ranks, bytes) == 0;
        if (other->is_recorded) g->is_recorded = false;
    }
    g->is_whole = g->size == world->comm->size;
    for (int r = 0; r < g->size; r++)
        if (g->ranks[r] != r) g->is_whole = false;
    if (g->is_whole && earlier == 0) g->shm = world->shm;
    g->context = XXH3_64bits_withSeed(g->ranks, bytes, earlier);
    g->next = world->groups;
    world->groups = g;
}

static tally_status find_hosts(tally_pg *g)
{
    const tally_nodes *all;

    TALLY_TRY(two_level_hosts(g->world->comm, &all));
    if (!all) return TALLY_OK;
    TALLY_SCOPED int *host = tally_allocate((size_t)g->size, sizeof *host);

    if (!host)
        return TALLY_FAIL(MEMORY, "no memory for the hosts of %d ranks", g->size);
    for (int r = 0; r < g->size; r++)
        host[r] = all->node[g->ranks[r]];
    TALLY_TRY(tally_nodes_open(&g->hosts, host, g->size));
    if (two_level_applies(g->size, g->hosts->count)) return TALLY_OK;
    tally_nodes_close(g->hosts);
    g->hosts = NULL;
    return TALLY_OK;
}

tally_status tally_pg_open(tally_pg_world *world, const int *ranks, int size,
                           tally_pg **group)
{
    int rank;

    *group = NULL;
    TALLY_TRY(find_rank(world->comm, ranks, size, &rank));
    tally_pg *g = calloc(1, sizeof *g + (size_t)size * sizeof *ranks);
    if (!g)
        return TALLY_FAIL(MEMORY, "no memory for a group of %d rank%s", size,
                          tally_text_plural((uint64_t)size));
    g->world = world;
    g->rank = rank;
    g->size = size;
    memcpy(g->ranks, ranks, (size_t)size * sizeof *ranks);
    const tally_status status = find_hosts(g);

    if (status) {
        free(g);
        return status;
    }
    tally_pg_lock(world);
    add_group(world, g);
    tally_pg_unlock(world);
    *group = g;
    return TALLY_OK;
}

/* ---- close ---- */

void tally_pg_world_fail(tally_pg_world *world, const char *message)
{
    tally_pg_lock(world);
    tally_messenger_fail(&world->messenger, TALLY_NETWORK, "%s", message);
    world->failure_returned = true;
    tally_pg_unlock(world);
}

/* Returns the oldest unfinished collective, which then outlives its release. */
static tally_pg_work *hold_collective(tally_pg_world *world)
{
    tally_pg_lock(world);
    tally_pg_work *w = world->messenger.leaving ? NULL : world->unfinished;
    while (w && !w->transfers.signature.is_collective)
        w = w->next;
    if (w) w->released = false;
    tally_pg_unlock(world);
    return w;
}

void tally_pg_world_leave(tally_pg_world *world, double seconds)
{
    char description[TALLY_MESSENGER_INLINE];
    bool done = true, failure_returned = world->failure_returned;

    for (tally_pg_work *w; done && (w = hold_collective(world));) {
        if (tally_pg_wait(w, seconds, &done) || done) continue;
        tally_pg_describe(w, description, sizeof description);
        tally_pg_world_fail(world, description);
    }
    tally_pg_lock(world);
    world->failure_returned =
        failure_returned; /* the waits above return it to nobody */
    tally_messenger_leave(&world->messenger);
    if (world->task.done && tally_task_start(&world->task))
        world->messenger.broken = true;
    tally_pg_unlock(world);
}

static void wait_for_all_to_leave(tally_pg_world *world)
{
    tally_messenger *m = &world->messenger;

    for (tally_idle idle = {0};;) {
        tally_pg_lock(world);
        tally_pg_advance(world);
        bool done = m->broken || tally_messenger_is_idle(m);
        tally_pg_unlock(world);

        if (done) return;
        tally_pg_pause(world, tally_idle_seconds(&idle, tally_now(world->comm)));
    }
}

/* PyTorch allows a send that nobody receives. */
static tally_status check_received(const tally_pg_world *world)
{
    char warning[TALLY_SENTENCE_MOST + 16];
    bool is_send = false;
    const tally_status status =
        tally_messenger_check_received(&world->messenger, &is_send);

    if (!is_send || !world->report) return status;
    snprintf(warning, sizeof warning, "WARNING: %s", tally_error_sentence());
    world->report(world->context, warning);
    return TALLY_OK;
}

tally_status tally_pg_world_close(tally_pg_world *world)
{
    if (!world) return TALLY_OK;
    const tally_messenger *m = &world->messenger;

    tally_pg_world_leave(world, (double)INFINITY);
    wait_for_all_to_leave(world);
    tally_task_drop(&world->task);
    tally_status status = TALLY_OK;
    if (!m->failure)
        status = check_received(world);
    else if (!m->failed_elsewhere && !world->failure_returned)
        status = tally_pg_failure(world);
    free_world(world);
    return status;
}
