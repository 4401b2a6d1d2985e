/* compression.c — how compressed gradients correct the recipe of all-reduce.
 *
 * The rules follow a compressor's error (plan/method/traits.c), so a lossless setting has none, and a
 * new compressor needs no rule of its own.  bench/recipes measures the result. */

#include "base/option.h"
#include "plan/exchange/form.h"
#include "plan/recipe/sparse.h"

#include <math.h>

/* Each weight is sent about once in 1 / k steps. */
static bool is_sparse(const recipe *r)
{
    const double density = recipe_number(r, "codec.k");

    return (r->has[CAP_largest_values] || r->has[CAP_summable_messages]) &&
           density > 0 && density <= SPARSE_DENSITY;
}

batch_correction compression_correct_batch(const recipe *r)
{
    if (!is_sparse(r)) return (batch_correction){1};
    return (batch_correction){SPARSE_BATCH_SHARE,
                              "sparse messages need more steps to send each weight",
                              SPARSE_SENDS / recipe_number(r, "codec.k"), true};
}

void compression_choose_block(recipe *r)
{
    if (r->has[CAP_scaled_signs])
        recipe_set_count(
            r, "codec.block", SIGNS_PER_SCALE * (r->has[CAP_two_scales] ? 2 : 1),
            "short blocks separate the scales of rare and frequent tokens or classes");
}

/* Signs of that scale have more variance than the gradients, which shortens Adam's steps.  The
 * rate of a short run is too high to make up for that, unless it is a table's. */
static void adapt_rate_to_rms_scale(recipe *r)
{
    const double length = r->has[CAP_tabular] ? 1 : r->steps / NEEDED_STEPS;

    recipe_scale_rate(
        r, recipe_clamp(FEEDBACK_RATE_FACTOR * sqrt(length), 1, FEEDBACK_RATE_FACTOR),
        "the noise of signs in the second moment");
}

/* Momentum adds to the delay of error feedback, and the weights overshoot.  But without momentum, Adam
 * is stable only at a far lower rate.  It therefore keeps its first moment m, and extrapolates it as a
 * voter does: m + lead (1 - beta1) (g - m), which is QHAdam.  The exchange still sums gradients, so
 * hosts with different data count by their samples.
 *
 * is_dense: each step adds an error to every value, which a moment of twice the length averages. */
static void add_lead(recipe *r, bool is_dense)
{
    double beta1 = recipe_number(r, "rule.beta1");

    if (is_dense && recipe_is_open(r, "rule.beta1")) {
        beta1 = recipe_round((1 + beta1) / 2);
        recipe_set(r, "rule.beta1", beta1,
                   "a longer moment averages the compression error");
    }
    if (FEEDBACK_LEAD * (1 - beta1) < 1)
        recipe_set(r, "rule.nu", 1 - FEEDBACK_LEAD * (1 - beta1),
                   "a lead of %g steps makes up for the delay of error feedback",
                   FEEDBACK_LEAD);
    recipe_choose(r, "exchange.memory", "gradient", "Adam normalizes what it receives");
}

/* A lead needs a compressor that sends a large value soon.  With the mean absolute value as the scale of
 * signs, that takes up to as many steps as a block has values, and with the root mean square about the
 * root of that.  PowerSGD's delay harms only attention.  Returns whether the optimizer has a lead. */
static bool compensate_delay(recipe *r)
{
    if (!r->has[CAP_synchronous] || r->has[CAP_no_feedback] ||
        (r->has[CAP_scaled_signs] && !r->has[CAP_coarse_messages]) ||
        !tally_options_find(plan_choice(r, "rule")->member, "nu"))
        return false;
    if (r->has[CAP_scaled_signs])
        recipe_choose(r, "codec.scale", "norm",
                      "large values leave the residual sooner");
    const bool is_dense =
        r->has[CAP_rms_scale] || (r->has[CAP_own_compression] && r->learns_attention);

    if (!is_dense && !r->has[CAP_sparse_messages]) return false;
    if (r->has[CAP_rms_scale]) adapt_rate_to_rms_scale(r);
    add_lead(r, is_dense);
    return true;
}

/* With sparse input the vote has no error feedback, so its steps are those of plain signs.  But Adam moves a
 * row by nearly the whole rate.  A row's momentum decays only in the steps that use the row, so the usual one
 * would keep an old sign for many uses of a rare feature. */
static void correct_row_votes(recipe *r)
{
    recipe_set(r, "rule.step", SIGN_SHARE,
               "votes on sparse input have no error feedback");
    recipe_set(r, "rule.embedding_ratio", 1 / SIGN_SHARE,
               "a row moves only when it is used");
    recipe_set(r, "rule.beta1", 0.5,
               "the momentum of a row decays only when it is used");
}

/* Adam shortens its steps when the mean gradient oscillates.  The more voters there are, the less of that
 * each sees within its own noise.  Like the compressors below, a voter has a lead. */
static void correct_vote(recipe *r)
{
    const double voters = recipe_clamp(plan_count_senders(r), 8, 64);

    recipe_set(r, "rule.step", sqrt(sqrt(4 / voters)),
               "(4 / voters)^0.25, for 8 to 64 voters");
    if (r->learns_attention) recipe_set_embedding_ratio(r, FEEDBACK_EMBEDDING_RATIO);
}

void compression_correct_optimizer(recipe *r)
{
    if (plan_votes(r) && plan_votes_on_adam_updates(r)) {
        if (sparse_applies(r))
            correct_row_votes(r);
        else
            correct_vote(r);
    }
    if (r->has[CAP_signs_only] || r->has[CAP_sign_updates]) return;
    const bool has_lead = !r->has[CAP_momentum_correction] && compensate_delay(r);

    if (r->has[CAP_momentum_correction])
        recipe_set_momentum(r, 0, "DGC applies the momentum before the compression");
    else if (r->has[CAP_biased_messages] && !r->has[CAP_no_feedback] && !has_lead)
        recipe_set_momentum(r, FEEDBACK_MOMENTUM, "error feedback acts as momentum");
    if (r->has[CAP_fixed_magnitude] && r->workers < UNSATURATED_WORKERS)
        recipe_scale_rate(r, r->workers / UNSATURATED_WORKERS,
                          "gradients above the compressor's threshold");
    /* A lead makes up for too little of the delay of sparse messages to keep the rate of attention. */
    if (r->learns_attention && has_lead && !r->has[CAP_sparse_messages])
        recipe_set_embedding_ratio(r, FEEDBACK_EMBEDDING_RATIO);
    else if (r->learns_attention &&
             (r->has[CAP_coarse_messages] || r->has[CAP_own_compression]))
        recipe_scale_layers(r, EMBEDDING_SHARE / FEEDBACK_EMBEDDING_RATIO,
                            EMBEDDING_SHARE, "attention with compressed gradients");
}
