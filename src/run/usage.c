/* usage.c — all bytes and all seconds of a run, by purpose.
 *
 * Before an evaluation or a checkpoint, the ranks finish their transfers and wait for the slowest,
 * which counts as training.  So does the time in which a server evaluates while its workers continue.
 *
 * Apart from gradients, n ranks send O(n log n) bytes.  These still grow faster: the watchdog's table
 * of ports, the list of a checkpoint's files on hosts with their own disks, and records that every rank
 * uses (batch normalization, the sums of an ADMM team, measured speeds, and the margins of the AUC). */

#include "run/usage.h"

#include "base/system/clock.h"
#include "comm/collective/records/fold.h"
#include "run/internals.h"

#include <math.h>

static run_usage *state_of(const tally_run *run)
{
    return &run_internals_of(run)->usage;
}

tally_status run_usage_open(tally_run *run)
{
    run_usage *u = state_of(run);

    TALLY_TRY(comm_usage_open(run->comm));
    u->is_open = true;
    u->at_open = comm_usage_read(run->comm);
    u->earlier_seconds = run->comm->ops->spend ? 0 : fmax(0, tally_process_seconds());
    return TALLY_OK;
}

void run_usage_close(tally_run *run)
{
    if (run->internals && state_of(run)->is_open) comm_usage_close(run->comm);
}

void run_usage_add(tally_run *run, const comm_bytes *earlier)
{
    comm_bytes_add(&state_of(run)->at_open.bytes, earlier, -1);
}

comm_bytes run_usage_own_bytes(const tally_run *run)
{
    comm_bytes bytes = comm_usage_read(run->comm).bytes;

    comm_bytes_add(&bytes, &state_of(run)->at_open.bytes, -1);
    return bytes;
}

static void add_bytes(const void *context, void *sum, const void *record)
{
    (void)context;
    comm_bytes_add(sum, record, 1);
}

/* From here on, workers send only to the ranks that hold weights. */
tally_status run_usage_end_setup(tally_run *run)
{
    tally_comm *c = run->comm;
    comm_bytes sum =
        c->rank < run->holders ? (comm_bytes){0} : run_usage_own_bytes(run);

    if (run->holders == c->size) return TALLY_OK;
    TALLY_TRY(tally_fold_record(c, &sum, sizeof sum, add_bytes, NULL));
    comm_bytes_add(&state_of(run)->workers_setup, &sum, 1);
    c->usage->first_proxied = run->holders;
    return TALLY_OK;
}

tally_status run_usage_settle(tally_run *run)
{
    const trainer_barrier *barrier = &run->learner->control.barrier;
    run_usage *u = state_of(run);

    if (!barrier->wait || run->comm->size == 1 || u->settled_step == run->step)
        return TALLY_OK;
    u->settled_step = run->step;
    const comm_purpose before = comm_usage_switch(run->comm, COMM_GRADIENTS);
    const tally_status status = barrier->wait(barrier->context);

    comm_usage_switch(run->comm, before);
    return status;
}

tally_status run_usage_interrupt(tally_run *run, comm_purpose purpose,
                                 tally_status (*work)(tally_run *run))
{
    TALLY_TRY(run_usage_settle(run));
    const comm_purpose before = comm_usage_switch(run->comm, purpose);
    const tally_status status = work(run);

    comm_usage_switch(run->comm, before);
    return status;
}

static run_seconds divide_time(const tally_run *run, const comm_usage *now)
{
    const run_usage *u = state_of(run);
    const double *end = now->seconds, *start = u->at_open.seconds;
    run_seconds s = {.setup = u->earlier_seconds + end[COMM_SETUP] - start[COMM_SETUP],
                     .training = run->result.seconds,
                     .evaluation = end[COMM_EVALUATION] - start[COMM_EVALUATION],
                     .checkpoints = end[COMM_CHECKPOINTS] - start[COMM_CHECKPOINTS],
                     .total = u->earlier_seconds + now->since - u->at_open.since};

    s.other = fmax(0, s.total - s.setup - s.training - s.evaluation - s.checkpoints);
    return s;
}

tally_status run_usage_complete(tally_run *run)
{
    run_usage *u = state_of(run);
    const comm_usage now = comm_usage_read(run->comm);
    comm_bytes mine = run_usage_own_bytes(run);

    comm_bytes_add(&mine, &now.proxied, 1);
    comm_bytes_add(&mine, &u->at_open.proxied, -1);
    TALLY_TRY(tally_fold_record(run->crew, &mine, sizeof mine, add_bytes, NULL));
    u->bytes = u->workers_setup;
    comm_bytes_add(&u->bytes, &mine, 1);
    u->seconds = divide_time(run, &now);
    u->is_complete = true;
    return TALLY_OK;
}

const run_usage *run_usage_of(const tally_run *run)
{
    return run->internals && state_of(run)->is_complete ? state_of(run) : NULL;
}
