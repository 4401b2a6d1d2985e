/* local.c — how local steps and gossip correct the recipe of all-reduce. */

#include "plan/exchange/form.h"
#include "plan/recipe/recipe.h"

#include <math.h>

/* The ranks simulate the clients of a round in turns. */
static double federated_round_steps(const recipe *r)
{
    const double clients =
        round(recipe_number(r, "mix.clients") * recipe_number(r, "mix.share"));

    return recipe_number(r, "mix.every") * fmax(ceil(clients / r->workers), 1);
}

batch_correction local_correct_batch(const recipe *r)
{
    if (r->has[CAP_federated_rounds])
        return (batch_correction){1, "federated learning needs enough rounds",
                                  NEEDED_ROUNDS * federated_round_steps(r), true};
    if (!r->has[CAP_averaged_rounds]) return (batch_correction){1};
    return (batch_correction){1, "a short run needs enough rounds of local steps",
                              MIN_LOCAL_STEPS};
}

static bool is_gossip(const recipe *r)
{
    return r->has[CAP_local_steps] && !r->has[CAP_averaged_rounds] &&
           plan_choice(r, "groups")->read;
}

/* Groups have one size.  An edge list names ranks, and so does an attack on the messages. */
void gossip_choose_groups(recipe *r)
{
    const plan_facts *f = r->facts;
    const int size = f->host_divisor ? f->host_divisor
                                     : f->ranks / (f->hosts > 1 ? f->hosts : f->ranks);

    if (!is_gossip(r) || size < 2 || f->ranks % size ||
        r->has[CAP_compares_gradients] || plan_promises_equal_bits(r) ||
        r->has[CAP_false_gradients] || r->has[CAP_corrupt_messages] ||
        recipe_uses(r, "mix.file pipeline"))
        return;
    recipe_set_count(r, "groups", (double)f->ranks / size,
                     "the ranks of a host average first");
}

/* Each worker's Adam divides by the noise of its own small batch, so the mean of their steps is shorter
 * than all-reduce's step, most of all for a token that few of them see.  Gossip averages after each
 * step, and tolerates a rate that makes up for this.  Rounds leave it to the outer optimizer. */
void local_correct_optimizer(recipe *r)
{
    const double groups = (double)r->settings->resolved->groups,
                 workers = groups > 0 && is_gossip(r) ? groups : r->workers;
    const double shortening = sqrt(fmin(workers, MAX_AVERAGED_WORKERS));
    const bool averages_each_step =
        !r->has[CAP_averaged_rounds] && !r->has[CAP_federated_rounds];

    if (workers < 2 || r->has[CAP_sign_updates] || r->has[CAP_orthogonal_updates])
        return;
    if (recipe_number(r, "rule.beta2") <= SHORT_BETA2 &&
        (!r->learns_attention || (averages_each_step && r->steps < AMPLE_STEPS)))
        recipe_choose(
            r, "rule.beta2", "0.999",
            "a long second moment, since a worker's batches lack rare classes or tokens");
    if (r->learns_attention)
        recipe_scale_layers(r, averages_each_step ? 1 : ROUND_HIDDEN_SHARE, shortening,
                            "attention with local steps");
    else if (averages_each_step && !r->has[CAP_coarse_messages] &&
             !r->has[CAP_pretrained_weights])
        recipe_scale_rate(r, sqrt(shortening), "the mean of the workers' steps");
}

/* Such a last round takes the plain mean of the ranks' updates. */
static bool can_end_rounds(const recipe *r)
{
    return !recipe_uses(r, "aggregate") && !r->has[CAP_signs_only] &&
           !r->has[CAP_outer_proposal];
}

void rounds_choose_keys(recipe *r)
{
    const double half = floor(recipe_number(r, "mix.every") / 2);

    if (recipe_number(r, "mix.overlap") > half)
        recipe_set_count(r, "mix.overlap", half, "at most half of a round");
    if (can_end_rounds(r))
        recipe_choose(r, "mix.last",
                      recipe_number(r, "mix.fragments") > 0 ? "flush" : "average",
                      "the last round loses no work");
}

/* Signs have no scale, so the outer learning rate is how far each weight moves in a round.  A rate that
 * suits the mean of the updates destroys the model.  The limit is the usual rate of an outer Signum. */
void rounds_adapt_to_signs(recipe *r)
{
    static const double max_rate = 0.01, share_per_step = 0.0125;
    const tally_config *c = r->settings->resolved;
    /* The learning rate of an inner Signum is already reduced for signs. */
    const double inner = r->has[CAP_sign_updates] ? c->rate / SIGN_SHARE : c->rate;
    const double rate = share_per_step * inner * recipe_number(r, "mix.every");
    const bool has_derived_rate =
        r->settings->mode == PLAN_DERIVED && !plan_is_given(r->settings, "rate");

    if (c->recipe != RECIPE_MANUAL &&
        (r->has[CAP_signs_only] || r->has[CAP_sign_aggregate]))
        recipe_set(r, "mix.rate", has_derived_rate ? fmin(rate, max_rate) : max_rate,
                   "signs move each weight by the outer rate");
}

/* Outer momentum needs many rounds to correct its overshoot, and error feedback to send what it
 * holds.  In very few rounds, a rank keeps all that it has not sent.  With a round length of their
 * own, the user or --strategy auto has decided what the link can carry. */
void rounds_adapt(recipe *r, double preset)
{
    const double steps = r->steps;
    const double every = fmax(floor(steps / NEEDED_ROUNDS), MIN_ROUND_STEPS);

    if (every < recipe_number(r, "mix.every"))
        recipe_set_count(r, "mix.every", every, "shorter rounds for %.0f steps", steps);
    const double rounds = ceil(steps / recipe_number(r, "mix.every"));
    const double momentum = fmax(1 - OUTER_ROUNDS / rounds, MIN_OUTER_MOMENTUM),
                 density = fmin(SENDS_PER_WEIGHT / rounds, MAX_ROUND_DENSITY);

    if (momentum < recipe_number(r, "outer.beta"))
        recipe_set(r, "outer.beta", momentum, "less momentum for %.0f rounds", rounds);
    if (fabs(recipe_number(r, "mix.every") - fmin(every, preset)) > 0) return;
    if (density > recipe_number(r, "codec.k"))
        recipe_set(r, "codec.k", density, "a higher density for %.0f rounds", rounds);
    if (rounds >= NEEDED_ROUNDS ||
        !(recipe_is_open(r, "mix.residual") || recipe_number(r, "mix.residual") >= 1))
        return;
    recipe_set(r, "mix.residual", 1, "unsent updates stay for %.0f rounds", rounds);
    if (recipe_number(r, "exchange.decay") > 0)
        recipe_set(r, "exchange.decay", 1, "unsent updates stay for %.0f rounds",
                   rounds);
}
