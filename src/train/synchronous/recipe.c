/* recipe.c — the recipe's rules for sign updates, and for the messages of a synchronous run. */

#include "train/recipe.h"

#include "parallel/buckets/owner_exchange.h"

#include <math.h>
#include <stdio.h>

void synchronous_adapt_to_signs(recipe *r, double growth)
{
    const double factor = r->has(r, "annealing")
                              ? recipe_clamp(SIGN_SHARE_SCALE / sqrt(r->steps * growth),
                                             SIGN_MIN_SHARE, SIGN_SHARE)
                              : SIGN_SHARE;

    recipe_scale_rate(r, factor, "sign updates");
    if (r->get(r, "rule.decay") > 0)
        recipe_set(r, "rule.decay", r->get(r, "rule.decay") / factor,
                   "/ %.2g for sign updates", factor);
}

static bool sends_gradients(const recipe *r)
{
    return r->has(r, "synchronous") && !r->has(r, "mix");
}

static bool averages_halves(const recipe *r)
{
    return r->has(r, "half_precision") && !r->has(r, "aggregate");
}

/* The recipe sizes the buckets only where no result depends on them. */
bool synchronous_sizes_buckets(const recipe *r)
{
    return sends_gradients(r) &&
           (averages_halves(r) || r->has(r, "matrix_owners") ||
            (!r->has(r, "exchange") && !r->has(r, "exchange.*"))) &&
           !r->has(r, "zero") && !r->has(r, "pipeline") && !r->has(r, "attack");
}

bool synchronous_codes_replies(const recipe *r)
{
    return sends_gradients(r) && averages_halves(r) && !r->has(r, "exchange.form");
}

/* A compressed bucket is a message to every rank, unless its matrices have owners. */
static void set_bucket(recipe *r)
{
    const double min =
        fmax(MIN_BUCKET_KIB, averages_halves(r) && !r->has(r, "matrix_owners")
                                 ? MIN_BUCKET_KIB_PER_RANK * r->workers
                                 : 0);
    const double kib =
        fmax(r->weights * sizeof(tally_real) / 1024 / MODEL_BUCKETS, min);

    if (kib < r->get(r, "bucket"))
        recipe_set_count(r, "bucket", kib,
                         "1 / %.0f of the model, and at least %.0f KiB", MODEL_BUCKETS,
                         min);
}

static bool has_owner_obstacle(const recipe *r)
{
    static const char obstacles[] = OWNER_OBSTACLES
        " exchange.warmup exchange.bucket exchange.decay exchange.memory";
    tally_substring words = {obstacles, sizeof obstacles - 1}, word;
    char name[sizeof obstacles];

    while (tally_substring_next(&words, &word)) {
        snprintf(name, sizeof name, "%.*s", (int)word.length, word.at);
        if (r->has(r, name)) return true;
    }
    return false;
}

/* With far more ranks than matrices, the links of the few owners would carry all messages. */
void synchronous_choose_owners(recipe *r, double matrices)
{
    if (r->workers < 2 || r->workers > 2 * matrices || matrices < 2 ||
        !sends_gradients(r) || !r->has(r, "muon_matrices") ||
        !r->has(r, "low_distortion") || !r->has(r, "encoded_messages") ||
        has_owner_obstacle(r))
        return;
    r->choose(r, "exchange.form", "owner",
              "one rank sums and orthogonalizes each matrix");
    if (r->has(r, "matrix_owners"))
        r->choose(r, "exchange.back", "coded", "its update returns in 4 bits");
}

/* Two ranks send each other their whole message, and need no reply. */
void synchronous_choose_messages(recipe *r)
{
    if (r->workers > 2 && synchronous_codes_replies(r))
        r->choose(r, "exchange.back", "coded", "the sums return in 16 bits too");
    if (r->hosts > 1 && synchronous_sizes_buckets(r)) set_bucket(r);
}
