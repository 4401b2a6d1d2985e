/* compression.c — how compressed gradients correct the recipe of all-reduce.
 *
 * The rules follow a compressor's error (plan/method/traits.c), so a lossless setting has none, and a
 * new compressor needs no rule of its own.  bench/recipes measures the result. */

#include "plan/recipe/recipe.h"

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
                              SPARSE_SENDS / recipe_number(r, "codec.k")};
}

void compression_choose_block(recipe *r)
{
    if (r->has[CAP_scaled_signs])
        recipe_set_count(
            r, "codec.block", SIGNS_PER_SCALE * (r->has[CAP_two_scales] ? 2 : 1),
            "short blocks separate the scales of rare and frequent tokens or classes");
}

/* The vote and Signum have their own rules in recipe.c. */
void compression_correct_optimizer(recipe *r)
{
    if (r->has[CAP_signs_only] || r->has[CAP_sign_updates]) return;
    if (r->has[CAP_momentum_correction])
        recipe_set_momentum(r, 0, "DGC applies the momentum before the compression");
    else if (r->has[CAP_biased_messages] && !r->has[CAP_no_feedback])
        recipe_set_momentum(r, FEEDBACK_MOMENTUM, "error feedback acts as momentum");
    if (r->has[CAP_fixed_magnitude] && r->workers < UNSATURATED_WORKERS)
        recipe_scale_rate(r, r->workers / UNSATURATED_WORKERS,
                          "gradients above the compressor's threshold");
    if (r->learns_attention &&
        (r->has[CAP_coarse_messages] || r->has[CAP_own_compression]))
        recipe_scale_layers(r, COMPRESSED_HIDDEN_SHARE, EMBEDDING_SHARE,
                            "attention with compressed gradients");
}
