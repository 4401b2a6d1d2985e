/* worker.c — the asynchronous loop of a rank, from one meeting of all ranks to the next.
 *
 *     receive the rows of this batch;  request those of the next;  compute;  push
 *
 * Batch b is part b mod n of step b / n.  Server 0 assigns the next one with each reply, so a
 * fast worker computes more of them.  A worker with its own data keeps to its part, and
 * so does one in block order, unless --balance lets it read the blocks of the others. */

#include "train/other/row_server/worker.h"

#include "comm/transport/sim/sim.h"
#include "optim/rows/row_update.h"
#include "train/nap.h"

#include <stdlib.h>

tally_status row_worker_open(row_worker *w)
{
    w->gradient = tally_allocate(w->model->f.layout.length, sizeof *w->gradient);
    w->samples = tally_allocate(w->sampler->batch, sizeof *w->samples);
    if (w->gradient && w->samples) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for the gradient of the dense layers");
}

void row_worker_close(row_worker *w)
{
    served_batch_close(&w->batches[0]);
    served_batch_close(&w->batches[1]);
    free(w->gradient);
    free(w->samples);
}

static tally_status request(row_worker *w, served_batch *b, uint64_t batch)
{
    row_service *s = &w->model->service;
    const uint64_t n = s->shard.servers;

    TALLY_TRY(tally_poll(s->task.comm));
    return served_batch_request(b, s, ROW_PULL, w->model->net,
                                trainer_batch(w->sampler, w->weighting, (int)n,
                                              batch / n, (int)(batch % n), false,
                                              w->samples));
}

/* Declared time passes in slices, between which the rank serves, as its progress thread would. */
static tally_status spend(tally_comm *c, double seconds)
{
    enum { SLICES = 8 };

    for (int i = 0; seconds > 0 && i < SLICES; i++) {
        trainer_nap(c, seconds / SLICES);
        TALLY_TRY(tally_poll(c));
    }
    return TALLY_OK;
}

static void clip(row_worker *w, const tally_row_set *rows)
{
    const size_t count = w->model->f.layout.length;

    w->norm = tally_clip_limit_rows(
        w->clip, tally_clip_measure_rows(w->clip, rows, w->gradient, count), rows,
        w->gradient, count);
}

static tally_status compute(row_worker *w, served_batch *b, row_step_score *sum)
{
    tally_objective *net = w->model->net;
    tally_comm *c = w->model->service.task.comm;
    tally_score score = {0};

    TALLY_TRY(tally_poll(c));
    const double begin = tally_now(c);

    TALLY_TRY(spend(c, w->options->nap + trainer_batch_seconds(net, c, b->set.samples,
                                                               w->options->flops)));
    TALLY_TRY(tally_working_set_gradient(&b->set, net, w->dense, w->gradient, &score));
    if (w->clip) clip(w, &b->set.rows);
    w->gradient_seconds += tally_now(c) - begin;
    TALLY_TRY(spend(c, sim_charges_of(c).update + sim_charges_of(c).coding));
    sum->loss_sum += score.loss_sum;
    sum->correct += (double)score.correct;
    sum->count += (double)score.count;
    return tally_poll(c);
}

tally_status row_worker_train(row_worker *w, uint64_t first, uint64_t end,
                              row_step_score *scores)
{
    row_service *s = &w->model->service;
    const uint64_t n = s->shard.servers;
    uint64_t batch = first * n + s->shard.server;

    TALLY_TRY(request(w, &w->batches[0], batch));
    for (size_t i = 0; batch < end * n; i++) {
        served_batch *current = &w->batches[i % 2], *next = &w->batches[(i + 1) % 2];
        const uint64_t step = batch / n;

        TALLY_TRY(served_batch_receive(current, s, ROW_PULL, w->dense));
        batch = w->keeps_part ? batch + n : s->replies[0]->ticket;
        const bool continues = batch < end * n,
                   prefetches = w->options->prefetch && n > 1;

        if (continues && prefetches) TALLY_TRY(request(w, next, batch));
        TALLY_TRY(compute(w, current, &scores[step - first]));
        TALLY_TRY(served_batch_push(current, s, w->gradient, step, w->error));
        w->pushes++;
        if (continues && !prefetches) TALLY_TRY(request(w, next, batch));
    }
    return row_service_await_pushes(s, end * n);
}
