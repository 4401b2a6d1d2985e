/* zeroth.c — a zeroth-order gradient estimate from finite differences of the loss.
 *
 *     g <- mean over directions u of (f(w + h u) - f(w - h u)) / 2h  u      central
 *                                    (f(w + h u) - f(w)) / h  u             forward
 *
 * Nesterov and Spokoiny, Random Gradient-Free Minimization of Convex Functions, 2017;
 * with random signs for u, as by default, Spall 1992.  Its variance grows with the
 * number of weights, so learning rates must be small.  Ranks draw the same directions:
 * with exchange none each sends 8 bytes per direction, whatever the size of the model.
 *
 * State: none, but 2 scratch vectors.  Two loss evaluations per direction, and one more
 * per step to update running statistics. */

#include "model/score.h"
#include "optim/estimator/directions.h"
#include "optim/estimator/estimator.h"

typedef struct zeroth {
    uint64_t directions;
    double distance;
    int difference;
} zeroth;

enum { CENTRAL, FORWARD };

static const tally_option options[] = {
    TALLY_OPTION(COUNT, zeroth, directions, "32", "[1, 65536]",
                 "random directions per step"),
    TALLY_OPTION(REAL, zeroth, distance, "1e-3", "(0, inf)",
                 "finite-difference step in weight space"),
    TALLY_OPTION(CHOICE, zeroth, difference, "central", "central|forward",
                 "central or one-sided finite differences"),
    TALLY_END,
};

static tally_status open(tally_estimator *e)
{
    return estimator_directions_open(e, ((const zeroth *)e->options)->directions);
}

/* *result <- the loss at `at` + distance u */
static tally_status evaluate(tally_estimator *e, const tally_real *at, tally_samples s,
                             double distance, tally_score *result)
{
    const estimator_directions *d = e->inner;

    for (size_t i = 0; i < e->of->layout.length; i++)
        d->scratch[i] = at[i] + (tally_real)distance * d->u[i];
    *result = (tally_score){0};
    return estimator_loss(e, d->scratch, s, false, result);
}

/* A score sums over labels, of which a sample of text has many. */
static double label_weight(tally_samples s, const tally_score *score)
{
    return score->count ? s.weight * ((double)s.count / (double)score->count)
                        : s.weight;
}

/* The mean of both losses serves as the loss at the center. */
static tally_status central_difference(tally_estimator *e, const tally_real *at,
                                       tally_samples s, double *derivative)
{
    estimator_directions *d = e->inner;
    double h = ((const zeroth *)e->options)->distance;
    tally_score ahead, behind;

    TALLY_TRY(evaluate(e, at, s, h, &ahead));
    TALLY_TRY(evaluate(e, at, s, -h, &behind));
    *derivative =
        label_weight(s, &ahead) * (ahead.loss_sum - behind.loss_sum) / (2 * h);
    d->score.loss_sum += (ahead.loss_sum + behind.loss_sum) / (2 * (double)d->count);
    d->score.correct = ahead.correct;
    d->score.count = ahead.count;
    return TALLY_OK;
}

static tally_status forward_difference(tally_estimator *e, const tally_real *at,
                                       tally_samples s, double *derivative)
{
    double h = ((const zeroth *)e->options)->distance;
    tally_score ahead;

    TALLY_TRY(evaluate(e, at, s, h, &ahead));
    *derivative =
        label_weight(s, &ahead) *
        (ahead.loss_sum - ((estimator_directions *)e->inner)->score.loss_sum) / h;
    return TALLY_OK;
}

/* d->score is that at the weights, or averaged around them. */
static tally_status gradient(tally_estimator *e, const tally_real *at, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    estimator_directions *d = e->inner;
    bool central = ((const zeroth *)e->options)->difference == CENTRAL;

    d->score = (tally_score){0};
    if (!central || e->of->kept.length > 0)
        TALLY_TRY(
            estimator_loss(e, at, s, true, central ? &(tally_score){0} : &d->score));
    TALLY_TRY(estimator_directions_estimate(
        e, central ? central_difference : forward_difference, at, s, g, l));
    tally_score_add(score, &d->score);
    return TALLY_OK;
}

static const char declaration[] =
    "rule=adam rate=0.002\n"
    "if synchronous !task !mix !false_gradients !corrupt_messages implies "
    "exchange=none\n"
    "rejects recompute: there is no backward pass\n"
    "rejects loss_scaling: the loss scale follows a backward pass";

const tally_estimator_ops tally_estimator_zeroth = {
    .about = {.name = "zeroth",
              .brief = "zeroth-order: finite differences of the loss along random "
                       "directions", //
              .paper = "Nesterov and Spokoiny 2017",
              .options = options,
              .options_size = sizeof(zeroth),
              .brings = declaration},
    .traits = TALLY_AGREES | TALLY_TAKES_NO_SLOPE,
    .open = open,
    .gradient = gradient,
    .close = estimator_directions_close,
};
