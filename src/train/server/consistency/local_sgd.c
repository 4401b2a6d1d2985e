/* local_sgd.c — asynchronous local SGD with delayed Nesterov momentum.
 *
 *     worker m           takes H_m steps of its own optimizer from w, and pushes their sum d
 *     each push          D <- D + share_m d;    w <- w + rate share_m d
 *     every M-th push    v <- momentum v + D;   w <- w + rate momentum v;   D <- 0
 *
 *     H_m = every M share_m      share_m: m's part of all recent batches
 *
 * Liu et al., Asynchronous Local-SGD Training for Language Modeling, 2024, arXiv:2401.09135,
 * algorithm 3 with c = 0, and equation 6.  The paper weights each push by 1 / M, which dilutes the
 * progress of a fast worker.  All workers push equally often.  The shares follow from the order of
 * arrival and not from a clock, so a replay repeats them.  H_m starts at 1 and at most doubles, so
 * that a slow worker is known before it gets a long turn.  The paper's grace period is not
 * implemented.
 *
 * form=predicted has Nesterov momentum in every push, and replies that predict the weights, as in
 * lookahead.c.  A worker's own d stands for the turns under way:
 *
 *     each push          v <- v + share_m (d - (1 - momentum) v);   w <- w + rate share_m (d + momentum v)
 *     its reply          w + rate (1 - share_m) (d / 2 + momentum v)
 *
 * State: D and v, which checkpoints hold. */

#include "base/scalar.h"
#include "kernels/vector/ranges.h"
#include "train/server/worker/local.h"

#include <math.h>

enum { DELAYED, PREDICTED };

typedef struct local_sgd {
    uint64_t every;
    double rate, momentum;
    int form;
} local_sgd;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, local_sgd, every, "8", "[1, 1e5]",
                 "local steps per push of a worker of average speed"),
    TALLY_OPTION(REAL, local_sgd, rate, "1", "(0, inf)", "outer learning rate"),
    TALLY_OPTION(REAL, local_sgd, momentum, "0.3", "[0, 1)", "outer Nesterov momentum"),
    TALLY_OPTION(
        CHOICE, local_sgd, form, "delayed", "delayed|predicted",
        "predicted: momentum in every push, and replies that predict the weights"),
    TALLY_END,
};

/* Decaying sums over a worker's turns: its batches, and those of all workers meanwhile. */
typedef struct throughput {
    double own, all;
    uint64_t settled; /* tickets, after its last push */
    double lead;      /* the factor of the prediction in the reply to that push */
} throughput;

typedef struct outer_state {
    tally_real *sum, *velocity; /* D and v */
    throughput *workers;
} outer_state;

/* Counts p's push, and returns its share. */
static double measure_share(const tally_store *s, const tally_client *p, throughput *t)
{
    static const double decay = 0.7;
    const double all = p->received == 1 ? (double)s->count * p->push.batches
                                        : (double)(s->tickets.settled - t->settled);

    t->own = decay * t->own + p->push.batches;
    t->all = decay * t->all + fmax(all, p->push.batches);
    t->settled = s->tickets.settled;
    return t->own / t->all;
}

typedef struct outer_step {
    const tally_real *d;
    tally_real *w, *v, *sum;
    tally_real weight, rate, momentum;
    tally_real *reply;
} outer_step;

static void apply_momentum(const void *context, size_t first, size_t end)
{
    const outer_step c = *(const outer_step *)context;

    for (size_t i = first; i < end; i++) {
        c.v[i] = c.momentum * c.v[i] + c.sum[i];
        c.w[i] += c.rate * c.momentum * c.v[i];
        c.sum[i] = 0;
    }
}

static void update_delayed(const void *context, size_t first, size_t end)
{
    const outer_step c = *(const outer_step *)context;

    for (size_t i = first; i < end; i++) {
        c.sum[i] += c.weight * c.d[i];
        c.w[i] += c.rate * c.d[i];
    }
}

static void update_predicted(const void *context, size_t first, size_t end)
{
    const outer_step c = *(const outer_step *)context;

    for (size_t i = first; i < end; i++) {
        c.v[i] += c.weight * (c.d[i] - (1 - c.momentum) * c.v[i]);
        c.w[i] += c.rate * (c.d[i] + c.momentum * c.v[i]);
    }
}

static void predict(const void *context, size_t first, size_t end)
{
    const outer_step c = *(const outer_step *)context;

    for (size_t i = first; i < end; i++)
        c.reply[i] = c.w[i] + c.weight * (c.d[i] / 2 + c.momentum * c.v[i]);
}

/* Runs one of the loops above on the slice, for the push of p. */
static void run_step(tally_store *s, const tally_client *p, tally_range_work *loop,
                     double weight, tally_real *to)
{
    const local_sgd *o = s->job->consistency_options;
    const outer_state *l = s->inner;
    const outer_step step = {.d = p->inbox,
                             .w = s->live + s->slice.first,
                             .v = l->velocity,
                             .sum = l->sum,
                             .weight = (tally_real)weight,
                             .rate = (tally_real)(o->rate * weight),
                             .momentum = (tally_real)o->momentum,
                             .reply = to};

    tally_share_range(s->slice.count, 1, loop, &step);
}

static tally_status arrive(tally_store *s, tally_client *p)
{
    const local_sgd *o = s->job->consistency_options;
    throughput *own = &((outer_state *)s->inner)->workers[p - s->clients];

    tally_store_count(s, p);
    const double share = measure_share(s, p, own);
    double steps = round((double)o->every * s->count * share);

    s->version++;
    if (o->form == PREDICTED) {
        run_step(s, p, update_predicted, share, NULL);
        own->lead = o->rate * (1 - share);
        /* Shorter turns at the end let all workers finish together. */
        steps =
            fmin(steps, ceil(share * (double)(s->tickets.end - s->tickets.settled)));
    } else {
        run_step(s, p, update_delayed, share, NULL);
        if (s->version % (uint64_t)s->count == 0)
            run_step(s, p, apply_momentum, 1, NULL);
    }
    p->turn_length = (uint64_t)fmax(1, fmin(steps, 2 * (double)p->turn_length));
    return TALLY_OK;
}

static tally_prediction reply(tally_store *s, const tally_client *p, tally_real *to)
{
    throughput *own = &((const outer_state *)s->inner)->workers[p - s->clients];

    if (!(own->lead > 0)) return (tally_prediction){s->live + s->slice.first};
    run_step(s, p, predict, own->lead, to);
    own->lead = 0; /* the next push may be rejected */
    return (tally_prediction){to};
}

static tally_status open(tally_store *s)
{
    outer_state *l = s->inner = tally_arena_allocate(&s->arena, 1, sizeof *l);

    if (l) {
        l->sum = tally_store_saved_slice(s, "outer_sum");
        l->velocity = tally_store_saved_slice(s, "outer_velocity");
        l->workers =
            tally_arena_allocate(&s->arena, (size_t)s->count, sizeof *l->workers);
    }
    for (int m = 0; l && l->workers && m < s->count; m++) {
        l->workers[m].settled = s->tickets.settled;
        s->clients[m].turn_length = tally_max(s->clients[m].saved_turn_length, 1);
    }
    return tally_arena_check(&s->arena, "the momentum of %zu weights", s->slice.count);
}

static uint64_t turn(const void *chosen)
{
    return ((const local_sgd *)chosen)->every;
}

static const tally_local_ops local = {.turn = turn,
                                      .place = tally_local_place,
                                      .step = tally_local_step,
                                      .say = tally_local_change,
                                      .own = true};

static const char declaration[] =
    "provides tolerates_momentum asynchronous_rounds weighted_updates\n"
    "if form=predicted provides predicted_rounds\n"
    "rejects trainer.damp trainer.compensate: no gradient reaches a server\n"
    "rejects prox: the outer update would undo it";

const tally_consistency_ops tally_consistency_local_sgd = {
    .about = {.name = "local_sgd",
              .brief = "local steps by speed, with delayed Nesterov momentum",
              .paper = "Liu et al. 2024, arXiv:2401.09135",
              .options = options,
              .options_size = sizeof(local_sgd),
              .brings = declaration},
    .local = &local,
    .server_computes = true,
    .has_outer_momentum = true,
    .slices = 2,
    .open = open,
    .arrive = arrive,
    .reply = reply,
};
