/* lookahead.c — asynchronous training whose workers compute at predicted weights.
 *
 *     each push          G <- G + min(1, horizon / tau) g / K        K = M / 4 for M workers
 *     every K-th push    u <- the optimizer's step for G;   w <- w + u;   G <- 0
 *     each reply         w + (tau + lead mean(tau)) u                each tau at most `horizon`
 *
 * tau is the staleness of the worker's last push, in updates; K keeps its mean near 4 for any M.
 * With momentum, successive steps are alike, so w + tau u is near the weights that the gradient
 * will meet.  The lead damps oscillations, as Nesterov's momentum does.  It is the same for all
 * workers: one in proportion to tau would leave a fast worker undamped, and send a slow one far
 * off.  The run evaluates and saves w itself.  Workers overlap only if asked to, since K and the
 * learning rate must allow for the added staleness.
 *
 * The prediction: Kosson et al., Pipelined Backpropagation at Scale, 2021, arXiv:2003.11666.  The
 * buffer: Nguyen et al., Federated Learning with Buffered Asynchronous Aggregation, 2022,
 * arXiv:2106.06639.  State: G and u.  A resume computes the batches of G again. */

#include "base/scalar.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "train/server/store/store.h"

#include <math.h>

typedef struct lookahead {
    uint64_t pushes;
    double lead, horizon;
} lookahead;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, lookahead, pushes, "0", "[0, 1e6]",
                 "pushes that are averaged for an update; 0: a quarter of the workers"),
    TALLY_OPTION(
        REAL, lookahead, lead, "1", "[0, 100]",
        "extrapolation beyond a worker's own staleness, in units of the mean staleness"),
    TALLY_OPTION(
        REAL, lookahead, horizon, "8", "[1, 1e6]",
        "maximum staleness that replies predict; older gradients get less weight"),
    TALLY_END,
};

typedef struct predictor {
    uint64_t pushes, count;   /* K, and those in G */
    tally_real *sum, *before; /* G and w - u */
    uint64_t *staleness;      /* of each worker */
} predictor;

uint64_t tally_lookahead_pushes(uint64_t chosen, uint64_t batches)
{
    return chosen ? chosen : tally_max((batches + 2) / 4, 1);
}

static double mean_staleness(const tally_store *s)
{
    return s->tale->staleness_sum / fmax(1, (double)s->tale->pushes);
}

typedef struct addition {
    const tally_real *g;
    tally_real *sum, share;
    bool is_first;
} addition;

static void add_push(const void *context, size_t first, size_t end)
{
    const addition c = *(const addition *)context;

#pragma GCC unroll 4
    for (size_t i = first; i < end; i++)
        c.sum[i] = (c.is_first ? 0 : c.sum[i]) + c.share * c.g[i];
}

/* Adds a push to G, and returns that.  With K = 1, G is the push itself. */
static tally_real *accumulate(const predictor *l, tally_real share, size_t d,
                              tally_real *g)
{
    if (l->pushes == 1) {
        if (share < 1) tally_vector_scale(share, g, d, g);
        return g;
    }
    tally_share_range(d, 1, add_push, &(addition){g, l->sum, share, l->count == 0});
    return l->sum;
}

static tally_status arrive(tally_store *s, tally_client *p)
{
    predictor *l = s->inner;
    const lookahead *o = s->job->consistency_options;
    const uint64_t tau = s->version - p->push.version;
    const tally_real share =
        (tally_real)(o->horizon / fmax((double)tau, o->horizon) / (double)l->pushes);

    l->staleness[p - s->clients] = tau;
    tally_real *sum = accumulate(l, share, s->slice.count, p->inbox);
    const bool is_last = s->tickets.settled + 1 == s->tickets.end;
    const bool updates = ++l->count == l->pushes || is_last;

    if (updates) {
        TALLY_TRY(tally_store_optimize(s, sum, l->before));
        l->count = 0;
    }
    tally_store_count(s, p);
    s->version += updates;
    return TALLY_OK;
}

static tally_prediction reply(tally_store *s, const tally_client *p, tally_real *to)
{
    const lookahead *o = s->job->consistency_options;
    const predictor *l = s->inner;
    const double tau = fmin((double)l->staleness[p - s->clients], o->horizon);
    const tally_real ahead =
        (tally_real)(tau + o->lead * fmin(mean_staleness(s), o->horizon));

    (void)to;
    return (tally_prediction){s->live + s->slice.first, l->before, ahead};
}

static tally_status open(tally_store *s)
{
    const lookahead *o = s->job->consistency_options;
    const size_t workers = (size_t)s->count;
    predictor *l = s->inner = tally_arena_allocate(&s->arena, 1, sizeof *l);

    if (l) {
        l->pushes = tally_lookahead_pushes(
            o->pushes, workers * tally_max(s->job->options->in_flight, 1));
        l->sum = tally_arena_allocate(&s->arena, s->slice.count, sizeof *l->sum);
        l->before = tally_arena_allocate(&s->arena, s->slice.count, sizeof *l->before);
        l->staleness = tally_arena_allocate(&s->arena, workers, sizeof *l->staleness);
        if (!s->restored) s->version /= l->pushes;
    }
    return tally_arena_check(&s->arena, "the prediction of %zu weights",
                             s->slice.count);
}

static const char declaration[] =
    "provides overlapped_pushes predicted_weights\n"
    "rejects trainer.damp trainer.compensate: the replies already account for staleness; use --consistency async\n"
    "rejects plain_sgd: without momentum, one step does not predict the next (the derived recipe has momentum); use --consistency async";

const tally_consistency_ops tally_consistency_lookahead = {
    .about = {.name = "lookahead",
              .brief = "asynchronous, with replies extrapolated by the staleness",
              .paper = "Kosson et al. 2021, arXiv:2003.11666",
              .options = options,
              .options_size = sizeof(lookahead),
              .brings = declaration},
    .server_computes = true,
    .slices = 2,
    .open = open,
    .arrive = arrive,
    .reply = reply,
};
