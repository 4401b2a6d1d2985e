/* synchronous.c — the recipe's rules for sign updates, and for the buckets of a synchronous run. */

#include "plan/recipe/recipe.h"

#include <math.h>

/* A message of the first size takes a gigabit link as long as it takes the CPU.  Beyond the second,
 * the cost per message is negligible, and a larger bucket would only overlap less. */
static const double MIN_MESSAGE_KIB = 1, MESSAGE_KIB = 256;

bool synchronous_has_vote_feedback(const recipe *r)
{
    return r->has[CAP_optional_feedback] && recipe_number(r, "exchange.feedback") > 0;
}

void synchronous_adapt_to_signs(recipe *r, double growth)
{
    const double factor = r->has[CAP_annealing]
                              ? recipe_clamp(SIGN_SHARE_SCALE / sqrt(r->steps * growth),
                                             SIGN_MIN_SHARE, SIGN_SHARE)
                              : SIGN_SHARE;

    recipe_scale_rate(r, factor, "sign updates");
    if (recipe_number(r, "rule.decay") > 0)
        recipe_set(r, "rule.decay", recipe_number(r, "rule.decay") / factor,
                   "/ %.2g for sign updates", factor);
}

static bool averages_halves(const recipe *r)
{
    return r->has[CAP_half_precision] && !recipe_uses(r, "aggregate");
}

/* Smaller buckets than the default are for runs whose result does not depend on them. */
static bool may_shrink_buckets(const recipe *r)
{
    return (averages_halves(r) || r->has[CAP_matrix_owners] ||
            (!recipe_uses(r, "exchange") && !recipe_uses(r, "exchange.*"))) &&
           !recipe_uses(r, "zero");
}

static bool sends_short_round_slices(const recipe *r)
{
    return recipe_uses(r, "mix") && r->has[CAP_host_sums] && recipe_uses(r, "codec") &&
           !r->has[CAP_half_precision] && !r->has[CAP_low_distortion];
}

static bool sizes_buckets(const recipe *r)
{
    return r->has[CAP_synchronous] && !recipe_uses(r, "mix") &&
           (may_shrink_buckets(r) || recipe_uses(r, "zero") || r->has[CAP_signs_only] ||
            r->has[CAP_encoded_messages]) &&
           !recipe_uses(r, "pipeline");
}

/* About how much smaller than the gradient its messages are. */
static double compression_ratio(const recipe *r)
{
    if (r->has[CAP_half_precision]) return 2;
    if (r->has[CAP_low_distortion]) return 4;
    return r->has[CAP_signs_only] || r->has[CAP_coarse_messages] ? 32 : 1;
}

/* The messages that a bucket must be cut into.  The all-reduce chooses fewer by itself, matrices
 * go whole to their owners, and the vote can send one message from each host. */
static double count_messages(const recipe *r)
{
    if (r->has[CAP_signs_only]) return r->hosts;
    return recipe_uses(r, "zero") ||
                   (r->has[CAP_encoded_messages] && !r->has[CAP_matrix_owners])
               ? r->workers
               : 0;
}

static double min_bucket_kib(const recipe *r)
{
    const double usual = (double)r->settings->resolved->bucket,
                 messages = count_messages(r);
    const double small = fmax(MIN_BUCKET_KIB, MIN_BUCKET_KIB_PER_RANK * messages);

    return fmax(may_shrink_buckets(r) ? fmin(small, usual) : usual,
                fmin(MIN_MESSAGE_KIB * compression_ratio(r) * messages,
                     r->weights * sizeof(tally_real) / 1024));
}

/* The count of the weights includes frozen ones, and then says little about the gradient. */
static double model_bucket_kib(const recipe *r)
{
    const double kib = r->weights * sizeof(tally_real) / 1024 / MODEL_BUCKETS;

    return recipe_uses(r, "adapter") || recipe_uses(r, "freeze")
               ? fmin(kib, (double)r->settings->resolved->bucket)
               : kib;
}

/* A compressor works per bucket.  --zero sums a clipped norm per bucket, which matters only to the
 * equal bits of virtual ranks. */
static bool buckets_change_result(const recipe *r)
{
    if (recipe_uses(r, "zero"))
        return recipe_uses(r, "ranks") || r->has[CAP_virtual_ranks];
    return recipe_uses(r, "codec") && !may_shrink_buckets(r);
}

/* One host keeps the default, which fits the cache, unless the result would then depend on the hosts. */
static void set_bucket(recipe *r)
{
    const double usual = (double)r->settings->resolved->bucket, min = min_bucket_kib(r),
                 max = fmax(MESSAGE_KIB * compression_ratio(r) * r->workers, usual);
    const double kib = recipe_clamp(model_bucket_kib(r), min, max);

    if ((buckets_change_result(r) ? r->workers : r->hosts) < 2 || kib == usual) return;
    if (kib < max)
        recipe_set_count(r, "bucket", kib,
                         "1 / %.0f of the model, and at least %.0f KiB", MODEL_BUCKETS,
                         min);
    else
        recipe_set_count(r, "bucket", kib, "about %.0f KiB for each rank", MESSAGE_KIB);
}

/* A round has no backward pass to overlap, and its messages are so short that their headers count. */
static void set_round_bucket(recipe *r)
{
    const double usual = (double)r->settings->resolved->bucket,
                 slices = floor(r->workers / r->hosts);

    if (r->hosts > 1 && slices > 1 && r->weights * sizeof(tally_real) / 1024 > usual)
        recipe_set_count(r, "bucket", usual * slices,
                         "%.0f KiB for each rank of a host", usual);
}

void synchronous_choose_buckets(recipe *r)
{
    if (sends_short_round_slices(r))
        set_round_bucket(r);
    else if (sizes_buckets(r))
        set_bucket(r);
}
