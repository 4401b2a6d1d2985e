/* icr.c — the overtraining test for implicit competitive regularization.
 *
 *     x <- `steps` steps of Adam on f_1(x, y), with the other players' weights y frozen
 *     improvement = f_1(x before, y) - f_1(x after, y)
 *
 * Schaefer, Zheng and Anandkumar, Implicit competitive regularization in GANs, 2019,
 * arXiv:1910.05852.  x is the first player, a GAN's discriminator.  At a Nash equilibrium
 * it cannot improve.  If it does although the run was stable, it was the simultaneous
 * training that held it there.
 *
 * It trains on one half of the samples, with new noise in each step, and is evaluated on
 * the other half with fixed noise, so that memorizing is no improvement.  Cost: `steps`
 * gradients of `batch` samples, and 21 losses. */

#include "optim/scalar_adam.h"
#include "train/research/probe/probe.h"
#include "train/research/probe/surface.h"
#include "train/research/task/games/game.h"

#include <assert.h>
#include <string.h>

typedef struct icr {
    tally_probe_terms terms; /* must be first */
    uint64_t steps, batch;
    double rate;
} icr;

static const tally_option options[] = {
    TALLY_PROBE_OPTIONS("10000"),
    TALLY_OPTION(COUNT, icr, steps, "300", "[1, 1e9]",
                 "steps for which the first player is trained alone"),
    TALLY_OPTION(COUNT, icr, batch, "128", "[1, 1e9]",
                 "samples per step, divided among the ranks"),
    TALLY_OPTION(REAL, icr, rate, "0.001", "(0, inf)", "learning rate of Adam"),
    TALLY_END,
};

enum { INTERVALS = 20 }; /* of the curve */

enum { WEIGHTS, GRADIENT, MOMENT, SQUARE, VECTORS };

/* This rank's part of those samples.  Without data each rank has the whole objective. */
static tally_samples share_of(const tally_surface *s, tally_span rows, uint64_t step)
{
    tally_span mine = tally_shard(rows.count, s->comm->rank, s->comm->size);
    tally_samples part =
        tally_surface_part(s, rows.first + mine.first, s->rows ? mine.count : 1);

    part.weight = 1 / (s->rows ? (double)rows.count : s->comm->size);
    part.step = step;
    return part;
}

static tally_status add_point(tally_surface *s, const tally_real *w, uint64_t step,
                              tally_finding *curve)
{
    const tally_span held_out = {s->count / 2, s->count - s->count / 2};
    double *point = curve->cells + 2 * curve->rows++;
    tally_score score = {0};

    TALLY_TRY(tally_agree(s->comm,
                          s->f->ops->value(s->f, w, share_of(s, held_out, 0), &score)));
    double sums[] = {score.loss_sum, (double)score.count};
    TALLY_TRY(tally_surface_sum(s, sums, 2));
    point[0] = (double)step;
    point[1] = sums[0] / sums[1];
    return TALLY_OK;
}

static tally_status take_step(const icr *o, tally_surface *s, tally_span player,
                              uint64_t step, tally_real *v)
{
    const size_t n = s->f->layout.length, half = s->rows ? s->count / 2 : 1,
                 batch = o->batch < half ? (size_t)o->batch : half;
    assert(batch > 0);
    const tally_span rows = {(size_t)(step % (half / batch)) * batch, batch};
    const scalar_adam adam = scalar_adam_at(o->rate, (double)step);
    tally_real *g = v + GRADIENT * n;

    TALLY_TRY(tally_agree(s->comm,
                          s->f->ops->gradient(s->f, v, share_of(s, rows, step), g,
                                              (tally_listener){0}, &(tally_score){0})));
    TALLY_TRY(tally_surface_add(s, g));
    for (size_t i = player.first; i < player.first + player.count; i++)
        v[i] -= scalar_adam_step(adam, (double)g[i], v + MOMENT * n + i,
                                 v + SQUARE * n + i);
    return TALLY_OK;
}

static tally_status overtrain(const icr *o, tally_surface *s, tally_span player,
                              tally_real *v, tally_finding *finding)
{
    const uint64_t every = (o->steps + INTERVALS - 1) / INTERVALS;

    TALLY_TRY(tally_agree(
        s->comm, probe_table_open(finding, INTERVALS + 1, "step", "loss", NULL)));
    finding->rows = 0; /* add_point counts them */
    memcpy(v, s->w, s->f->layout.length * sizeof *v);
    TALLY_TRY(add_point(s, v, 0, finding));
    for (uint64_t step = 1; step <= o->steps; step++) {
        TALLY_TRY(take_step(o, s, player, step, v));
        if (step % every == 0 || step == o->steps)
            TALLY_TRY(add_point(s, v, step, finding));
    }
    const double before = finding->cells[1],
                 after = finding->cells[2 * finding->rows - 1];

    tally_tell(finding, "loss_before", before);
    tally_tell(finding, "loss_after", after);
    tally_tell(finding, "improvement", before - after);
    return TALLY_OK;
}

static tally_status measure(const void *options_, tally_surface *s,
                            tally_finding *finding)
{
    const tally_game *game = tally_game_of(s->f);
    TALLY_SCOPED tally_real *v = NULL;

    if (!game) return TALLY_FAIL(OPTION, "probe icr needs a run of --trainer game");
    if (s->rows && s->count < 2)
        return TALLY_FAIL(OPTION, "probe icr has %zu sample, expected at least 2",
                          s->count);
    TALLY_TRY(tally_surface_room(s, VECTORS, &v));
    return overtrain(options_, s, game->player[0].span, v, finding);
}

const tally_probe_ops tally_probe_icr = {
    .about = {.name = "icr",
              .brief = "implicit competitive regularization: how much a GAN's "
                       "discriminator improves when trained alone", //
              .paper = "Schaefer et al. 2019, arXiv:1910.05852",
              .options = options,
              .options_size = sizeof(icr),
              .brings = "provides game_probe compares_samples\n"
                        "needs players: it trains one player of a game alone"},
    .measure = measure,
};
