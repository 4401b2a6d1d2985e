/* eamsgd.c — elastic averaging with Nesterov's momentum on the workers.
 *
 *     worker m     v <- delta v - rate g(x_m + delta v),
 *                  x_m <- x_m + v                                   `every` times
 *     then         the elastic step of easgd.c
 *
 * Zhang, Choromanska, LeCun 2015, arXiv:1412.6651, Algorithm 2; there delta is 0.99.
 * For --rule sgd: the momentum is this one.  v is each worker's own, is not averaged,
 * and starts anew after a resume.  Sent: as easgd. */

#include "kernels/vector/ranges.h"
#include "train/server/worker/local.h"

#include <stddef.h>

typedef struct eamsgd {
    elastic_options elastic; /* must be first */
    double momentum;
} eamsgd;

static const tally_option options[] = {
    ELASTIC_OPTIONS,
    TALLY_OPTION(REAL, eamsgd, momentum, "0.9", "[0, 1)",
                 "momentum (delta); the paper uses 0.99 with a low learning rate"),
    TALLY_END,
};

static const eamsgd *options_of(const server_job *job)
{
    return job->consistency_options;
}

typedef struct momentum_step {
    const tally_local *l;
    const tally_real *g;
    tally_real rate;
} momentum_step;

static void look_ahead(const void *context, size_t first, size_t end)
{
    const tally_local *l = context;
    const tally_real delta = (tally_real)options_of(l->job)->momentum;

    for (size_t i = first; i < end; i++)
        l->place[i] = l->w[i] + delta * l->extra[i];
}

static void update(const void *context, size_t first, size_t end)
{
    const momentum_step c = *(const momentum_step *)context;
    const tally_real delta = (tally_real)options_of(c.l->job)->momentum;
    tally_real *v = c.l->extra;

    for (size_t i = first; i < end; i++) {
        v[i] = delta * v[i] - c.rate * c.g[i];
        c.l->w[i] += v[i];
    }
}

static tally_status place(tally_local *l, const tally_step *t, const tally_real **at)
{
    (void)t;
    tally_share_range(l->job->f->layout.length, 1, look_ahead, l);
    *at = l->place;
    return TALLY_OK;
}

static tally_status step(tally_local *l, const tally_step *t, tally_real *g)
{
    tally_share_range(l->job->f->layout.length, 1, update,
                      &(momentum_step){l, g, (tally_real)t->rate});
    return TALLY_OK;
}

static const tally_local_ops local = {.turn = tally_elastic_turn,
                                      .place = place,
                                      .step = step,
                                      .say = tally_local_change,
                                      .own = true,
                                      .elastic = true};

static const char declaration[] =
    "provides sgd_defaults assumes_sgd weighted_updates\n"
    "needs plain_sgd: the workers apply their own momentum\n"
    "ignores rule.l2 rule.decay: with --consistency eamsgd; use --penalty l2";

const tally_consistency_ops tally_consistency_eamsgd = {
    .about = {.name = "eamsgd",
              .brief = "elastic averaging SGD with Nesterov momentum on the workers",
              .paper = "Zhang et al. 2015, arXiv:1412.6651",
              .options = options,
              .options_size = sizeof(eamsgd),
              .brings = declaration},
    .local = &local,
    .arrive = tally_elastic_arrive,
};
