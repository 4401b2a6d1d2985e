/* recipe.c — the recipe's rules for the rounds of DiLoCo and SparseLoCo. */

#include "train/recipe.h"

#include <math.h>

/* Such a last round takes the plain mean of the ranks' updates. */
static bool can_end_rounds(const recipe *r)
{
    return !r->has(r, "aggregate") && !r->has(r, "signs_only") &&
           !r->has(r, "false_gradients") && !r->has(r, "corrupt_messages") &&
           !r->has(r, "outer_proposal");
}

void rounds_choose_last(recipe *r)
{
    if (can_end_rounds(r))
        r->choose(r, "mix.last", r->get(r, "mix.fragments") > 0 ? "flush" : "average",
                  "the last round loses no work");
}

/* Outer momentum needs many rounds to correct its overshoot, and error feedback to send what it
 * holds.  In very few rounds, a rank keeps all that it has not sent.  With a round length of their
 * own, the user or --strategy auto has decided what the link can carry. */
void rounds_adapt(recipe *r, double preset)
{
    const double steps = r->steps;
    const double every = fmax(floor(steps / NEEDED_ROUNDS), MIN_ROUND_STEPS);

    if (every < r->get(r, "mix.every"))
        recipe_set_count(r, "mix.every", every, "shorter rounds for %.0f steps", steps);
    const double rounds = ceil(steps / r->get(r, "mix.every"));
    const double momentum = fmax(1 - OUTER_ROUNDS / rounds, MIN_OUTER_MOMENTUM),
                 density = fmin(SENDS_PER_WEIGHT / rounds, MAX_ROUND_DENSITY);

    if (momentum < r->get(r, "outer.beta"))
        recipe_set(r, "outer.beta", momentum, "less momentum for %.0f rounds", rounds);
    if (fabs(r->get(r, "mix.every") - fmin(every, preset)) > 0) return;
    if (!r->has(r, "pretrained_weights") && !r->has(r, "groups"))
        recipe_scale_rate(r, fmin(sqrt(r->batch / RECIPE_SMALL_BATCH), 1),
                          "small local batches");
    if (density > r->get(r, "codec.k"))
        recipe_set(r, "codec.k", density, "a higher density for %.0f rounds", rounds);
    if (rounds >= NEEDED_ROUNDS ||
        !(r->is_open(r, "mix.residual") || r->get(r, "mix.residual") >= 1))
        return;
    recipe_set(r, "mix.residual", 1, "unsent updates stay for %.0f rounds", rounds);
    if (r->get(r, "exchange.decay") > 0)
        recipe_set(r, "exchange.decay", 1, "unsent updates stay for %.0f rounds",
                   rounds);
}
