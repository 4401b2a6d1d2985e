/* server.c — the recipe's rules for the parameter server. */

#include "kernels/vector/elementary.h"
#include "plan/recipe/recipe.h"
#include "train/server/consistency/consistency.h"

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

/* Staleness acts as momentum (Mitliagkas et al., arXiv:1605.09774), and the stable rate falls in
 * proportion to it (Zhang et al., arXiv:1511.05950).  Fine-tuning is far below that limit, and
 * only follows the smaller batch of an update. */
static void adapt_to_staleness(recipe *r)
{
    const double pushes = r->workers * fmax(recipe_number(r, "trainer.in_flight"), 1);

    if (pushes < 2) return;
    recipe_scale_rate(r, 1 / (r->has[CAP_pretrained_weights] ? sqrt(pushes) : pushes),
                      "stale gradients");
    recipe_set_momentum(r, 0, "no momentum, since gradients are stale");
}

/* A step is several updates with smaller batches.  Adam's rate follows the square root of the batch
 * size, and its momentum averages as many samples as before (Malladi et al., arXiv:2205.10287).
 * Training from random weights is near the limit of stability, which staleness lowers.  A short
 * second moment reduces the steps as soon as the gradients oscillate. */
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
    if (r->has[CAP_sign_updates]) { /* The workers have Signum's momentum. */
        recipe_set(r, "consistency.lead", 0, "a sign predicts the next steps poorly");
        return;
    }
    recipe_set_momentum(r, fmin(1 - LOOKAHEAD_MOMENTUM_DECAY / updates, MAX_BETA),
                        "more momentum for several updates per step");
    recipe_set(r, "rule.beta2", SHORT_BETA2,
               "a short second moment, since gradients are stale");
}

/* Each reply replaces a worker's weights, which outdates its moments. */
static void adapt_to_delayed_rounds(recipe *r)
{
    recipe_set_momentum(r, SHORT_BETA1, "less momentum for asynchronous rounds");
    shorten_second_moment(r);
}

/* The momentum moves from the workers to the server, where it averages over all of them.  It lengthens
 * the steps by 1 / (1 - momentum), and needs enough rounds to correct its overshoot. */
static void adapt_to_predicted_rounds(recipe *r)
{
    const double rounds = r->steps / recipe_number(r, "consistency.every");

    recipe_set(r, "consistency.momentum",
               recipe_clamp(1 - PREDICTED_ROUNDS / rounds, 0, PREDICTED_MAX_MOMENTUM),
               "for %.0f rounds", rounds);
    recipe_scale_rate(r, 1 - recipe_number(r, "consistency.momentum"),
                      "the server's momentum");
    recipe_set_momentum(r, 0, "the server has the momentum");
    shorten_second_moment(r);
    recipe_set(r, "schedule.hold", HOLD_SHARE,
               "a late decay, since the server averages");
}

/* The update of a row server or of a buffered one has the batch size of a synchronous step, and is
 * one or two steps late. */
static void adapt_to_consistency(recipe *r)
{
    if (r->has[CAP_update_per_push] || r->has[CAP_shared_weights])
        adapt_to_staleness(r);
    else if (r->has[CAP_predicted_weights])
        adapt_to_lookahead(r);
    else if (r->has[CAP_predicted_rounds])
        adapt_to_predicted_rounds(r);
    else if (r->workers < 2)
        return;
    else if (r->has[CAP_asynchronous_rounds])
        adapt_to_delayed_rounds(r);
    else if (r->has[CAP_buffered_pushes])
        recipe_scale_rate(r, BUFFERED_RATE_SHARE, "stale gradients");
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
