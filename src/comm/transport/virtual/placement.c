/* placement.c — places virtual ranks on processes; starts and restarts them.
 *
 *     process p of P hosts the ranks in [p N / P, (p + 1) N / P), unless speeds are given
 *
 * Each rank is a thread that runs the job's body.  A rank that fails without the
 * agreement of the others aborts its process, and the launcher then ends the other
 * processes.  With fault tolerance, the loss of a process ends an epoch: the survivors
 * abort their ranks, agree on a new placement (recovery.c) and run the body again. */

#include "base/scalar.h"
#include "base/text.h"
#include "comm/transport/mpi/settings.h"
#include "comm/transport/mpi/slice.h"
#include "comm/transport/virtual/hosted.h"
#include "kernels/machine/topology.h"

#include <stdio.h>
#include <stdlib.h>

enum { STARTUP_TIMEOUT = 300 };

/* ---- a rank ---- */

/* A rank that was lost has taken its process along. */
static tally_status run_body(tally_comm *c, void *process)
{
    tally_host_process *proc = process;
    const tally_status status = proc->job->body(c, proc->job->context);

    pthread_mutex_lock(&proc->lock);
    proc->recovery->base->ragged |= c->ragged;
    pthread_mutex_unlock(&proc->lock);
    return status;
}

static void *rank_main(void *argument)
{
    tally_virtual_rank *me = argument;
    tally_host_process *proc = me->process;
    const tally_comm job = {.ops = proc->job->ops,
                            .options = proc->mux.base->options,
                            .rank = me->rank,
                            .size = proc->recovery->ranks};
    char reason[TALLY_SENTENCE_MOST];

    if (proc->recovery->count > 1) tally_slice_shorten();
    pthread_mutex_lock(&proc->lock);
    tally_scheduler_acquire_core(me);
    pthread_mutex_unlock(&proc->lock);
    tally_status status = tally_local_run(&job, me, run_body, proc);
    pthread_mutex_lock(&proc->lock);
    tally_rank_failure_add(&proc->failure, me->rank, status);
    if (status && !tally_error_agreed()) {
        snprintf(reason, sizeof reason, "rank %d failed first: %.900s", me->rank,
                 tally_error_sentence());
        tally_scheduler_abort(proc, reason);
    }
    tally_scheduler_release_core(proc);
    tally_scheduler_wake_poller(proc);
    pthread_mutex_unlock(&proc->lock);
    return NULL;
}

/* ---- a process ---- */

static void complete(void *context, tally_letter *letter)
{
    tally_host_process *proc = context;
    bool done;

    if (large_messages_advance(&proc->large, letter, &done) != TALLY_OK)
        tally_scheduler_abort(proc, tally_error_sentence());
    if (done) tally_scheduler_complete(proc, letter);
}

static tally_status open_process(tally_host_process *proc)
{
    const tally_recovery *recovery = proc->recovery;

    proc->first_rank = tally_recovery_first_rank(recovery, recovery->me);
    proc->rank_count =
        tally_recovery_first_rank(recovery, recovery->me + 1) - proc->first_rank;
    proc->tickets_granted = proc->cores = tally_max(
        tally_topology_cpus(recovery->base->node_size) / proc->job->options->threads,
        1);
    proc->ranks = calloc((size_t)proc->rank_count, sizeof *proc->ranks);
    if (!proc->ranks)
        return TALLY_FAIL(MEMORY, "no memory for %d ranks", proc->rank_count);
    for (int i = 0; i < proc->rank_count; i++) {
        proc->ranks[i].process = proc;
        proc->ranks[i].rank = proc->first_rank + i;
        pthread_cond_init(&proc->ranks[i].wakeup, NULL);
    }
    proc->mux.fault_tolerant = proc->job->options->guard;
    proc->mux.epoch = recovery->epoch;
    proc->mux.lock = &proc->lock;
    proc->mux.deliver = proc->job->deliver;
    proc->mux.complete = complete;
    proc->mux.context = proc;
    proc->large.mux = &proc->mux;
    return tally_mux_open(&proc->mux, recovery->base, recovery->count == 1);
}

static void close_process(tally_host_process *proc)
{
    tally_mux_close(&proc->mux);
    large_messages_close(&proc->large);
    tally_desk_close(&proc->requests);
    for (int i = 0; proc->ranks && i < proc->rank_count; i++)
        pthread_cond_destroy(&proc->ranks[i].wakeup);
    free(proc->ranks);
}

/* If a thread cannot start, the others are aborted so that they do not wait for it. */
static void run_threads(tally_host_process *proc)
{
    int started = 0;

    while (started < proc->rank_count &&
           tally_rank_thread_start(&proc->ranks[started].thread, rank_main,
                                   &proc->ranks[started]) == 0)
        started++;
    if (started < proc->rank_count) {
        tally_status status =
            TALLY_FAIL(MEMORY, "cannot start %d threads: only %d started",
                       proc->rank_count, started);

        pthread_mutex_lock(&proc->lock);
        tally_rank_failure_add(&proc->failure, proc->first_rank + started, status);
        tally_scheduler_abort(proc, tally_error_sentence());
        pthread_mutex_unlock(&proc->lock);
    }
    for (int i = 0; i < started; i++)
        pthread_join(proc->ranks[i].thread, NULL);
}

/* Called by the failure detector.  process is -1 if the loss preceded this epoch. */
static void abort_on_loss(void *context, int process)
{
    tally_host_process *proc = context;
    char reason[64];

    snprintf(reason, sizeof reason, "process %d was lost", process);
    pthread_mutex_lock(&proc->lock);
    tally_scheduler_abort(proc, reason);
    pthread_mutex_unlock(&proc->lock);
}

/* Runs the ranks of this process until they return or a process is lost. */
static tally_status run_epoch(const tally_hosted_job *job, tally_recovery *recovery)
{
    tally_host_process proc = {
        .lock = PTHREAD_MUTEX_INITIALIZER, .recovery = recovery, .job = job};
    tally_status status = open_process(&proc);

    if (!job->options->guard) status = tally_agree(recovery->base, status);
    if (!status) {
        tally_recovery_on_loss(recovery, abort_on_loss, &proc);
        run_threads(&proc);
        tally_recovery_on_loss(recovery, NULL, NULL);
        status = tally_rank_failure_raise(&proc.failure);
    }
    recovery->base->ragged |=
        proc.aborted && job->options->guard; /* no send is awaited */
    close_process(&proc);
    return status;
}

static tally_status too_few_ranks(int ranks, int processes)
{
    tally_status status = TALLY_FAIL(
        OPTION,
        "%d rank%s cannot be spread over %d processes: start at most %d, or raise "
        "--ranks",
        ranks, tally_text_plural((uint64_t)ranks), processes, ranks);

    return tally_error_adopt(status, tally_error_sentence()); /* same on all */
}

static tally_status process_main(tally_comm *base, void *context)
{
    const tally_hosted_job *job = context;
    const tally_hosted_options *o = job->options;
    int ranks = o->ranks ? (int)o->ranks : base->size;
    tally_recovery recovery;
    bool restart = true;

    if (ranks < base->size) return too_few_ranks(ranks, base->size);
    base->limit = STARTUP_TIMEOUT; /* the failure detector is not running yet */
    tally_status status = tally_recovery_open(
                     &recovery, base,
                     (tally_recovery_config){ranks, o->speeds, o->guard, o->patience}),
                 agreed = status;
    while (!agreed && restart) {
        status = run_epoch(job, &recovery);
        if (status && status != TALLY_ABORTED && !tally_error_agreed()) break;
        agreed = tally_recovery_agree(&recovery, &restart);
        if (agreed || restart) base->ragged = true; /* MPI_Finalize would hang */
    }
    tally_recovery_close(&recovery);
    return agreed ? agreed : status;
}

/* Open MPI ends all processes when a receiver reads the memory of a sender that is gone,
 * and version 5 also when a TCP connection breaks.  Each version ignores the settings of
 * the other. */
static void configure_open_mpi(void)
{
    tally_setting_default("btl_vader_single_copy_mechanism", "none"); /* 4 */
    tally_setting_exclude("smsc", "cma,knem,xpmem");                  /* 5 */
    tally_setting_default("mpi_ft_enable", "1");                      /* 5 */
}

tally_status tally_hosted_run(tally_hosted_job *job)
{
    if (job->options->guard) configure_open_mpi();
    return tally_launch("auto", process_main, job);
}
