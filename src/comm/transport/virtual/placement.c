/* placement.c — which process has which ranks; their start, their groups and their end.
 *
 *     process p of P has the ranks from p N / P up to (p + 1) N / P
 *
 * The comm below (mpi under a launcher, else self) has one rank a process.  Each rank of
 * ours is a thread with the body that was given; who fails alone ends the others of its
 * process, and the launcher ends those of the other processes. */

#include "base/text.h"
#include "base/thread.h"
#include "comm/recovery/snapshots.h"
#include "comm/transport/mpi/settings.h"
#include "comm/transport/mpi/slice.h"
#include "comm/transport/sim/group.h"
#include "comm/transport/virtual/hosted.h"
#include "kernels/machine/topology.h"

#include <stdio.h>
#include <stdlib.h>

enum { MEET_SECONDS = 300 };

static const size_t stack_bytes = (size_t)8 << 20; /* virtual: a body may train nets */

/* ---- a rank ---- */

/* How many ranks are on this machine, and how many of them come before this one. */
static void place(tally_comm *c)
{
    c->host = c->ops->host_of(c, c->rank);
    c->node_rank = c->node_size = c->nodes = 0;
    for (int r = 0; r < c->size; r++) {
        int host = c->ops->host_of(c, r), first = 0;

        while (c->ops->host_of(c, first) != host)
            first++;
        c->nodes += first == r;
        if (host != c->host) continue;
        if (r < c->rank) c->node_rank++;
        c->node_size++;
    }
}

static tally_status run_body(tally_virtual_rank *me)
{
    tally_host_process *h = me->house;
    tally_hosted_comm s = {.me = me,
                           .members = calloc((size_t)h->all->ranks, sizeof(int))};
    tally_comm c = {.ops = h->terms->ops,
                    .options = h->wire.below->options,
                    .rank = me->rank,
                    .size = h->all->ranks,
                    .inner = &s};

    if (!s.members) return TALLY_FAIL(MEMORY, "no memory for rank %d", me->rank);
    for (int r = 0; r < h->all->ranks; r++)
        s.members[r] = r;
    place(&c);
    tally_status status = h->terms->body(&c, h->terms->context);
    free(s.members);
    return status;
}

static void *live(void *resident)
{
    tally_virtual_rank *me = resident;
    tally_host_process *h = me->house;
    char reason[TALLY_SENTENCE_MOST];

    if (h->all->count > 1) tally_slice_shorten();
    pthread_mutex_lock(&h->lock);
    tally_scheduler_acquire_core(me);
    pthread_mutex_unlock(&h->lock);
    me->status = run_body(me);
    tally_error_save(&me->error);
    pthread_mutex_lock(&h->lock);
    if (me->status && !tally_error_agreed()) {
        snprintf(reason, sizeof reason, "rank %d failed first: %.900s", me->rank,
                 tally_error_sentence());
        tally_scheduler_abort(h, reason);
    }
    tally_scheduler_release_core(h);
    tally_scheduler_wake_poller(h);
    pthread_mutex_unlock(&h->lock);
    return NULL;
}

/* ---- a process ---- */

static size_t count_cores(const tally_comm *below)
{
    tally_place at;

    if (!tally_topology_place(&at)) return 1;
    return tally_topology_share(tally_units_count(&at.bound),
                                tally_units_count(&at.allowed), at.quota,
                                below->node_size);
}

static void settle(void *house, tally_letter *letter)
{
    if (letter->owner == TALLY_SNAPSHOT_OWNER)
        tally_snapshots_store_replica(house, letter);
    else
        tally_scheduler_complete(house, letter);
}

static tally_status open_house(tally_host_process *h)
{
    const tally_recovery *all = h->all;

    h->first = tally_recovery_first_rank(all, all->me);
    h->count = tally_recovery_first_rank(all, all->me + 1) - h->first;
    h->given = count_cores(all->below);
    h->residents = calloc((size_t)h->count, sizeof *h->residents);
    if (!h->residents) return TALLY_FAIL(MEMORY, "no memory for %d ranks", h->count);
    for (int i = 0; i < h->count; i++) {
        h->residents[i].house = h;
        h->residents[i].rank = h->first + i;
        pthread_cond_init(&h->residents[i].bell, NULL);
    }
    h->wire.guarded = h->terms->options->guard;
    h->wire.epoch = all->epoch;
    h->wire.lock = &h->lock;
    h->wire.deliver = h->terms->deliver;
    h->wire.settle = settle;
    h->wire.context = h;
    return tally_mux_open(&h->wire, all->below, all->count == 1);
}

static void close_house(tally_host_process *h)
{
    tally_mux_close(&h->wire);
    tally_snapshots_drop_pending(h);
    tally_desk_close(&h->desk);
    for (int i = 0; h->residents && i < h->count; i++)
        pthread_cond_destroy(&h->residents[i].bell);
    free(h->residents);
}

/* Ranks that cannot start keep the others from waiting for them. */
static void run_residents(tally_host_process *h)
{
    pthread_attr_t attributes;
    int started = 0;

    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, stack_bytes);
    while (started < h->count &&
           tally_thread_start(&h->residents[started].thread, &attributes, live,
                              &h->residents[started]) == 0)
        started++;
    pthread_attr_destroy(&attributes);
    if (started < h->count) {
        tally_virtual_rank *first = &h->residents[started];

        first->status =
            TALLY_FAIL(MEMORY, "cannot start %d threads: only %d", h->count, started);
        tally_error_save(&first->error);
        pthread_mutex_lock(&h->lock);
        tally_scheduler_abort(h, tally_error_sentence());
        pthread_mutex_unlock(&h->lock);
    }
    for (int i = 0; i < started; i++)
        pthread_join(h->residents[i].thread, NULL);
}

/* The first failure that is not just the end of another one. */
static tally_status outcome(const tally_host_process *h)
{
    const tally_virtual_rank *worst = NULL;

    for (int i = 0; i < h->count; i++) {
        const tally_virtual_rank *each = &h->residents[i];

        if (each->status == TALLY_OK) continue;
        if (!worst || (worst->status == TALLY_ABORTED && each->status != TALLY_ABORTED))
            worst = each;
    }
    if (!worst) return TALLY_OK;
    tally_error_restore(&worst->error);
    return worst->status;
}

/* A process is lost: -1: was, before the ranks began. */
static void end_ranks(void *house, int process)
{
    tally_host_process *h = house;
    char reason[64];

    snprintf(reason, sizeof reason, "process %d is gone", process);
    pthread_mutex_lock(&h->lock);
    tally_scheduler_abort(h, reason);
    pthread_mutex_unlock(&h->lock);
}

/* The ranks of this process, from their start to their end. */
static tally_status run(const tally_hosted_job *terms, tally_recovery *all)
{
    tally_host_process h = {
        .lock = PTHREAD_MUTEX_INITIALIZER, .all = all, .terms = terms};
    tally_status status = open_house(&h);

    if (!terms->options->guard) status = tally_agree(all->below, status);
    if (!status) {
        tally_recovery_on_loss(all, end_ranks, &h);
        run_residents(&h);
        tally_recovery_on_loss(all, NULL, NULL);
        status = outcome(&h);
    }
    close_house(&h);
    return status;
}

static tally_status refuse(int ranks, int processes)
{
    tally_status status = TALLY_FAIL(
        OPTION,
        "%d rank%s cannot be shared out over %d processes: start %d at most, "
        "or ask for more ranks",
        ranks, tally_text_plural((uint64_t)ranks), processes, ranks);

    return tally_error_adopt(status, tally_error_sentence()); /* all of them know */
}

static tally_status host(tally_comm *below, void *context)
{
    const tally_hosted_job *terms = context;
    const tally_hosted_options *o = terms->options;
    int ranks = o->ranks ? (int)o->ranks : below->size;
    tally_recovery all;
    bool again = true;

    if (ranks < below->size) return refuse(ranks, below->size);
    below->limit = MEET_SECONDS; /* nobody knows yet who is lost */
    tally_status status =
                     tally_recovery_open(&all, below, ranks, o->guard, o->patience),
                 met = status;
    while (!met && again) {
        status = run(terms, &all);
        if (status && status != TALLY_ABORTED && !tally_error_agreed()) break;
        met = tally_recovery_agree(&all, &again);
        if (met || again) below->ragged = true; /* some are gone */
    }
    tally_recovery_close(&all);
    return met ? met : status;
}

/* Open MPI ends all processes when a receiver reads the memory of a sender that is gone,
 * and version 5 also when a TCP connection breaks.  Each version ignores the settings of
 * the other. */
static void survive_in_open_mpi(void)
{
    tally_setting_default("btl_vader_single_copy_mechanism", "none"); /* 4 */
    tally_setting_exclude("smsc", "cma,knem,xpmem");                  /* 5 */
    tally_setting_default("mpi_ft_enable", "1");                      /* 5 */
}

tally_status tally_hosted_run(tally_hosted_job *terms)
{
    if (terms->options->guard) survive_in_open_mpi();
    return tally_launch("auto", host, terms);
}

/* ---- comms split from one ---- */

static tally_status make_sub(tally_comm *c, const tally_split_request *all, int color,
                             tally_comm **sub)
{
    const tally_hosted_comm *s = c->inner;
    tally_comm *made = calloc(1, sizeof *made);
    tally_hosted_comm *seat = calloc(1, sizeof *seat);
    int *members = calloc((size_t)c->size, sizeof *members), known = 0;

    if (!made || !seat || !members) {
        free(made);
        free(seat);
        free(members);
        return TALLY_FAIL(MEMORY, "no memory for a comm of %d ranks", c->size);
    }
    int size = tally_group_choose(all, c->size, color, members);
    *made =
        (tally_comm){.ops = c->ops, .options = c->options, .size = size, .inner = seat};
    for (int r = 0; r < size; r++) {
        if (members[r] == c->rank) made->rank = r;
        if (all[members[r]].contexts > known) known = all[members[r]].contexts;
        members[r] = s->members[members[r]];
    }
    /* A number that none of its ranks has met: others may have the same. */
    s->me->contexts = known + 1;
    *seat = (tally_hosted_comm){s->me, known + 1, members};
    place(made);
    *sub = made;
    return TALLY_OK;
}

tally_status tally_hosted_split(tally_comm *c, int color, int key, tally_comm **sub)
{
    const tally_hosted_comm *s = c->inner;
    tally_split_request mine = {color, key, s->me->contexts};
    tally_split_request *all = calloc((size_t)c->size, sizeof *all);

    if (!all) return TALLY_FAIL(MEMORY, "no memory to split %d ranks", c->size);
    tally_status status = tally_gather_all(c, &mine, sizeof mine, all);
    if (!status) status = make_sub(c, all, color, sub);
    free(all);
    return status;
}

void tally_hosted_close(tally_comm *c)
{
    tally_hosted_comm *s = c->inner;

    free(s->members);
    free(s);
    free(c);
}
