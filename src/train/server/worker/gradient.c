/* gradient.c — what a worker computes between a reply and its push.
 *
 *     gradient   g <- grad f(w; rows of the ticket)
 *     propose    g <- what this worker wants to say, piece by piece
 *     send       each piece as soon as the backward pass has finished it, through the
 *                codec (coding.c)
 *
 * With local steps (local.h) a turn is several gradients, taken at weights that the
 * worker moves itself, and what is pushed is known at its end.  A clip of scope local
 * needs all of g, and then nothing leaves before the end.  A rank that is a server too
 * serves meanwhile (serving.c). */

#include "comm/comm.h"
#include "comm/monitor/trace.h"
#include "comm/transport/sim/sim.h"
#include "data/shards.h"
#include "kernels/vector/arrays.h"
#include "model/score.h"
#include "train/common/batch.h"
#include "train/nap.h"
#include "train/server/worker/worker.h"

#include <string.h>

static tally_status code_piece(worker *w, size_t k, size_t *bytes)
{
    tally_span s = w->pieces[k];
    tally_piece piece = {w->slot->with[w->to[k]].reply.version, s.first, s.count};
    /* A change of the weights already includes the learning rate. */
    const double rate = w->steps && w->steps->own ? 1 : w->t.rate;

    if (device_worker_codes(w->on_device))
        return device_worker_push(w->on_device, k, w->slot->coded[k], bytes);
    return tally_coding_push(&w->coding, piece, rate, w->slot->g + s.first,
                             w->memory ? w->memory + s.first : NULL, w->slot->coded[k],
                             bytes);
}

static tally_status send_piece(worker *w, size_t k)
{
    tally_span piece = w->pieces[k];
    tally_view v = {0};
    const void *message = w->slot->g + piece.first;
    size_t bytes = piece.count * sizeof(tally_real);

    if (!w->steps || !w->steps->own)
        TALLY_TRY(tally_learner_propose(&w->learner, &w->t, piece, &v));
    if (w->server[w->to[k]].near) {
        tally_count_written(w->job->comm, w->to[k],
                            tally_server_tag(w->job, w->to[k], TAG_PIECE), bytes);
        return TALLY_OK;
    }
    if (w->coding.coded) {
        message = w->slot->coded[k];
        TALLY_TRY(code_piece(w, k, &bytes));
    }
    return tally_server_send(w->job, w->to[k], TAG_PIECE, message, bytes,
                             &w->slot->sends[k]);
}

/* Sends what is complete from coordinate `first` on. */
static tally_status send_from(worker *w, size_t first)
{
    const char *before = tally_trace_do(w->job->comm, "push");

    TALLY_TRY(tally_worker_poll(w));
    while (w->next < w->piece_count && w->pieces[w->next].first >= first)
        TALLY_TRY(send_piece(w, w->next++));
    tally_trace_do(w->job->comm, before);
    return TALLY_OK;
}

/* The backward pass is two thirds of the work, spread over the weights. */
static tally_status ready(void *context, tally_span s)
{
    worker *w = context;
    double share = (double)s.count / (double)w->job->f->layout.length;

    TALLY_TRY(tally_worker_spend(w, w->work * 2 / 3 * share));
    tally_trace_about(w->job->comm->trace, s.first);
    return send_from(w, s.first);
}

static tally_status serve_between_layers(void *context, tally_span s)
{
    (void)s;
    return tally_worker_poll(context);
}

/* The attack's own sleep would also stop the server on this rank. */
static tally_status straggle(worker *w)
{
    tally_attack *a = w->learner.attack;
    const double seconds = a->ops->delay(a, w->t.number - 1);

    a->worked = 0;
    a->lingered += seconds;
    return tally_worker_nap(w, seconds);
}

static int own_shard(const worker *w)
{
    const server_job *job = w->job;

    return job->comm->rank - (job->comm->size - job->workers);
}

/* Gathered gradients add up to the mean of their step.  Otherwise a worker with a partition goes
 * through its own samples at its own pace, whichever tickets it gets. */
static tally_samples select_batch(worker *w, uint64_t ticket)
{
    const server_job *job = w->job;
    const bool gathers = job->consistency->need != NULL;
    uint64_t step = ticket / (uint64_t)job->workers;
    int part = (int)(ticket % (uint64_t)job->workers);

    if (tally_server_deals_parts(job)) {
        step = w->step + ticket - w->turn.first;
        part = w->part;
    } else if (tally_sampler_is_partitioned(job->sampler) && !gathers) {
        step = job->first_batch + w->taken;
        part = own_shard(w);
    }
    tally_samples s = trainer_batch(job->sampler, w->learner.weighting, job->workers,
                                    step, part, !gathers, w->rows);

    if (gathers)
        trainer_batch_weigh_tokens(job->sampler, w->learner.weighting, part, w->rows,
                                   &s);
    return s;
}

/* The gradient of a ticket at `at`; announced to `ready` as it is made, unless all of
 * it must be known first. */
static tally_status take_gradient(worker *w, uint64_t ticket, const tally_real *at,
                                  bool announce, tally_score *score)
{
    const server_job *job = w->job;
    const tally_server *o = job->options;
    tally_real *g = w->slot->g;
    bool late = !announce || tally_learner_waits(&w->learner);
    const tally_samples s = select_batch(w, ticket);

    w->work = trainer_batch_seconds(job->f, job->comm, s, o->flops);
    w->learner.declared = o->nap + w->work;
    TALLY_TRY(tally_worker_nap(w, o->nap));
    TALLY_TRY(tally_worker_spend(w, late ? w->work : w->work / 3));
    w->taken++;
    tally_status status = tally_worker_begin_serving(w);

    if (!status)
        status = tally_learner_gradient(&w->learner, &w->t, at, s, g,
                                        (tally_listener){!late    ? ready
                                                         : w->own ? serve_between_layers
                                                                  : NULL,
                                                         w},
                                        score);
    TALLY_TRY(tally_worker_end_serving(w, status));
    if (w->learner.g != g) /* an attack has replaced it */
        memcpy(g, w->learner.g, job->f->layout.length * sizeof *g);
    return w->straggles ? straggle(w) : TALLY_OK;
}

static void begin_gradient(worker *w, uint64_t ticket)
{
    uint64_t step = ticket / (uint64_t)w->job->workers;
    /* A checkpoint has the local optimizer of the ranks that also serve. */
    const bool continues = w->steps && w->steps->own && w->own && w->own->restored;

    w->t = (tally_step){.number = (continues ? w->job->first_batch : 0) + w->taken + 1,
                        .rate = tally_schedule_rate(w->job->schedule, step)};
}

/* The server weights the step of an elastic worker. */
static void weigh_by_shard(worker *w)
{
    const server_job *job = w->job;
    const double weight = tally_local_weight(job, job->comm->rank);

    if (!w->steps->elastic && fabs(weight - 1) > 0)
        tally_vector_scale((tally_real)weight, w->slot->g, job->f->layout.length,
                           w->slot->g);
}

/* The gradients of a turn, each followed by a step of this worker's own. */
static tally_status take_turn(worker *w, tally_score *sum)
{
    const server_job *job = w->job;
    tally_local *l = &w->local;

    tally_vector_copy(l->w, job->f->layout.length, l->start);
    for (uint64_t k = 0; k < w->turn.count; k++) {
        const tally_real *at = l->w;
        tally_score score = {0};

        begin_gradient(w, w->turn.first + k);
        if (w->steps->place) TALLY_TRY(w->steps->place(l, &w->t, &at));
        TALLY_TRY(take_gradient(w, w->turn.first + k, at, false, &score));
        TALLY_TRY(w->steps->step(l, &w->t, w->slot->g));
        TALLY_TRY(tally_worker_spend(w, sim_charges_of(job->comm).update));
        if (w->steps->own) tally_learner_prox(&w->learner, &w->t, l->w, l->place);
        TALLY_TRY(tally_worker_between_gradients(w));
        tally_score_add(sum, &score);
    }
    w->steps->say(l, w->slot->g);
    weigh_by_shard(w);
    return TALLY_OK;
}

tally_status tally_worker_compute(worker *w, tally_score *score)
{
    tally_comm *c = w->job->comm;
    const tally_server *o = w->job->options;
    double begin = tally_now(c), busy = trainer_busy(c);
    double asleep = -tally_learner_delayed(&w->learner) - o->nap * (double)w->taken;

    tally_trace_turn(c->trace, "gradient", begin);
    w->next = 0;
    w->reporting = 0;
    w->learner.w = w->slot->w;
    begin_gradient(w, w->turn.first);
    TALLY_TRY(tally_worker_spend(w, sim_charges_of(c).coding));
    if (w->steps)
        TALLY_TRY(take_turn(w, score));
    else
        TALLY_TRY(take_gradient(w, w->turn.first, w->slot->w, true, score));
    TALLY_TRY(send_from(w, 0));
    w->computing += tally_now(c) - begin - w->reporting;
    w->waiting += w->reporting;
    asleep += tally_learner_delayed(&w->learner) + o->nap * (double)w->taken;
    w->starved += trainer_starved(c, begin, busy, asleep);
    return TALLY_OK;
}
