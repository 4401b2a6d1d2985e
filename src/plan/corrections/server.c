/* server.c — the recipe's rules for the parameter server. */

#include "kernels/vector/elementary.h"
#include "plan/recipe/recipe.h"
#include "train/server/consistency/consistency.h"
#include "train/server/store/store.h"

#include <math.h>

/* Sparse or coarse messages delay a part of each gradient by more than replies can predict. */
void server_choose_consistency(recipe *r)
{
    if (r->has[CAP_update_per_push] && !r->has[CAP_coarse_messages])
        recipe_choose(r, "consistency", "lookahead", "replies predict the weights");
}

/* A server that buffers pushes, or predicts the weights, makes about the progress of a synchronous
 * step with the same samples. */
batch_correction server_correct_batch(const recipe *r)
{
    if (r->has[CAP_update_per_push] || r->has[CAP_worker_steps] ||
        r->has[CAP_shared_weights])
        return (batch_correction){0, "each update has the batch of one worker"};
    if (r->has[CAP_coarse_messages])
        return (batch_correction){0, "stale and coarse gradients need many updates"};
    return (batch_correction){1};
}

/* With a short second moment, Adam's steps do not shrink with the gradients.  Once a worker fits its
 * samples, the weights of a classifier then keep growing, and so does its test loss.  A language model
 * stays far from that point, and is more stable with it. */
static void shorten_second_moment(recipe *r)
{
    if (r->has[CAP_tokens] && !r->has[CAP_sign_updates])
        recipe_set(r, "rule.beta2", SHORT_BETA2,
                   "a short second moment for local steps");
}

/* The optimizer keeps the part of SHORT_BETA1 that the method's own momentum leaves, so that both together
 * average as many gradients.  Without any momentum, Adam is stable only at a far lower rate. */
static void share_momentum(recipe *r, double of_method, const char *reason)
{
    const double rest = 1 - (1 - SHORT_BETA1) / (1 - of_method);

    recipe_set_momentum(r, fmax(round(100 * rest) / 100, 0), reason);
}

/* A short run of a new network has a rate near the limit of stability, and a warm-up that is over after a
 * few stale updates.  Transformers, tables and Muon have rates that allow for the length of a run.
 * Returns the share of the rate that remains. */
static double adapt_to_short_run(recipe *r)
{
    if (!(r->steps > 0) || r->has[CAP_pretrained_weights] || r->has[CAP_tabular] ||
        r->has[CAP_orthogonal_updates] || r->learns_attention)
        return 1;
    const double share =
        sqrt(recipe_clamp(r->steps, MIN_RUN_STEPS, NEEDED_STEPS) / NEEDED_STEPS);

    recipe_scale_rate(r, share, "stale updates in a short run");
    return share;
}

/* Staleness acts as a momentum of 1 - 1 / pushes (Mitliagkas et al., arXiv:1605.09774), and the stable
 * rate falls in proportion (Zhang et al., arXiv:1511.05950).  Fine-tuning is far below that limit, and
 * only follows the smaller batch of an update.  A new transformer learns less with any further momentum. */
static void adapt_to_staleness(recipe *r)
{
    const double pushes = r->workers * fmax(recipe_number(r, "trainer.in_flight"), 1);

    if (pushes < 2) return;
    recipe_scale_rate(r, 1 / (r->has[CAP_pretrained_weights] ? sqrt(pushes) : pushes),
                      "stale gradients");
    if (recipe_uses(r, "trainer.damp"))
        recipe_scale_rate(r,
                          1 / tally_staleness_factor(plan_choice(r, "trainer")->keys,
                                                     (uint64_t)pushes - 1),
                          "the server's own damping of them");
    if (r->learns_attention || r->has[CAP_pretrained_weights])
        recipe_set_momentum(r, 0, "no momentum, since gradients are stale");
    else
        share_momentum(r, 1 - 1 / pushes, "staleness acts as momentum");
    if (r->has[CAP_coarse_messages]) adapt_to_short_run(r);
}

/* A step is several updates with smaller batches.  Adam's rate follows the square root of the batch
 * size, and its momentum averages as many samples as before (Malladi et al., arXiv:2205.10287).
 * Training from random weights is near the limit of stability, which staleness lowers.  A short
 * second moment reduces the steps as soon as the gradients oscillate, and a short run overshoots with a
 * long first one. */
static void adapt_to_lookahead(recipe *r)
{
    const double batches = r->workers * fmax(recipe_number(r, "trainer.in_flight"), 1);
    const double updates =
        batches /
        (double)tally_lookahead_pushes((uint64_t)recipe_number(r, "consistency.pushes"),
                                       (uint64_t)batches);

    if (updates <= 1) return;
    recipe_scale_rate(r,
                      tally_math_pow(updates, r->has[CAP_pretrained_weights]
                                                  ? -0.5
                                                  : -LOOKAHEAD_EXPONENT),
                      "several stale updates per step");
    const double shortening = r->is_step_limited ? adapt_to_short_run(r) : 1;

    if (r->learns_attention)
        recipe_set(r, "schedule.hold", HOLD_SHARE,
                   "a late decay makes up for the lower rate");
    if (r->has[CAP_sign_updates]) { /* The workers have Signum's momentum. */
        recipe_set(r, "consistency.lead", 0, "a sign predicts the next steps poorly");
        return;
    }
    recipe_set_momentum(
        r, fmin(1 - LOOKAHEAD_MOMENTUM_DECAY / (shortening * updates), MAX_BETA),
        "more momentum for several updates per step");
    recipe_set(r, "rule.beta2", SHORT_BETA2,
               "a short second moment, since gradients are stale");
}

/* Each reply replaces a worker's weights, which outdates its moments. */
static void adapt_to_delayed_rounds(recipe *r)
{
    recipe_set_momentum(r, SHORT_BETA1, "less momentum for asynchronous rounds");
    shorten_second_moment(r);
    adapt_to_short_run(r);
}

/* The momentum moves from the workers to the server, where it averages over all of them, as far as the
 * run has the rounds to correct its overshoot.  It lengthens the steps by 1 / (1 - momentum). */
static void adapt_to_predicted_rounds(recipe *r)
{
    const double rounds = r->steps / recipe_number(r, "consistency.every");
    const bool is_near_limit = r->workers > 1 && !r->has[CAP_pretrained_weights];

    recipe_set(r, "consistency.momentum",
               recipe_clamp(1 - PREDICTED_ROUNDS / rounds, 0, SHORT_BETA1),
               "for %.0f rounds", rounds);
    const double momentum = recipe_number(r, "consistency.momentum");

    recipe_scale_rate(r, fmin(1 - momentum, is_near_limit ? STALE_RATE_SHARE : 1),
                      "stale rounds and the server's momentum");
    share_momentum(r, momentum, "the momentum that the server does not have");
    shorten_second_moment(r);
    recipe_set(r, "schedule.hold", HOLD_SHARE,
               "a late decay, since the server averages");
}

/* A transformer learns less with momentum on the workers, so the server must have all of it. */
double server_needed_rounds(bool is_transformer)
{
    return is_transformer ? round(PREDICTED_ROUNDS / (1 - SHORT_BETA1)) : NEEDED_ROUNDS;
}

/* The update of a row server or of a buffered one has the batch size of a synchronous step, and is
 * one or two steps late.  That lowers the limit of stability, but adds no noise. */
static void adapt_to_consistency(recipe *r)
{
    if (r->has[CAP_update_per_push] || r->has[CAP_shared_weights])
        adapt_to_staleness(r);
    else if (r->has[CAP_predicted_weights])
        adapt_to_lookahead(r);
    else if (r->has[CAP_predicted_rounds])
        adapt_to_predicted_rounds(r);
    else if (r->has[CAP_assumes_sgd])
        recipe_scale_rate(r, 1 - recipe_number(r, "consistency.momentum"),
                          "the workers' momentum");
    else if (r->workers < 2)
        return;
    else if (r->has[CAP_asynchronous_rounds])
        adapt_to_delayed_rounds(r);
    else if (r->has[CAP_buffered_pushes] && !r->is_noise_limited)
        recipe_scale_rate(r, STALE_RATE_SHARE, "stale gradients");
    else if (r->has[CAP_sharded_table])
        recipe_set_momentum(r, SHORT_BETA1, "less momentum, since gradients are stale");
}

/* Staleness limits the rate of a new transformer's hidden layers, but not that of its embeddings. */
void server_correct_optimizer(recipe *r)
{
    const double synchronous = r->rate;

    adapt_to_consistency(r);
    if (r->learns_attention && r->rate < synchronous)
        recipe_set_embedding_ratio(
            r, fmin(EMBEDDING_SHARE * synchronous / r->rate, MAX_EMBEDDING_RATIO));
}
