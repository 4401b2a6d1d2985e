/* rate.c — the learning rate of a run, and the factors on it for single layers.
 *
 *     the base rate    the first that applies: fine-tuning, Muon, an optimizer whose steps are unlike
 *                      Adam's, sparse features, a table, any other network
 *     signs            a factor for sign updates (corrections/synchronous.c)
 *     the method       a factor for compression, local steps or a server (corrections/, one file each)
 *
 * recipe_constants.h has the numbers.  Each rule adds to the reason that a dry run prints.  A given --lr
 * replaces the result, and changes nothing else here.  Without annealing the rate does not depend on the
 * length of the run, which can then be extended as if it had been planned so. */

#include "kernels/vector/elementary.h"
#include "plan/recipe/scaling.h"
#include "plan/recipe/sparse.h"

#include <math.h>

/* Adam's rate follows the square root of the batch size (Malladi et al., arXiv:2205.10287). */
static void scale_for_batch(recipe *r)
{
    if (scaling_applies(r))
        recipe_scale_rate(r, recipe_clamp(sqrt(scaling_growth(r)), 1, MAX_BATCH_FACTOR),
                          "the larger global batch");
}

/* ---- tables ---- */

/* Adam moves every touched row by the learning rate, and a sample sums its rows. */
static void set_sparse_rate(recipe *r)
{
    recipe_set_rate(r, SPARSE_RATE / sqrt(sparse_entries(r)),
                    "%g / sqrt(%.0f nonzero features in a row)", SPARSE_RATE,
                    sparse_entries(r));
    scale_for_batch(r);
}

/* Adam moves every input weight by the learning rate, so wide tables get a lower one.  The moves of
 * correlated columns add up. */
static void set_table_rate(recipe *r)
{
    const double root = sqrt(plan_count_inputs(r));

    recipe_set_rate(r,
                    (plan_is_linear(r) ? TABLE_LINEAR_RATE : TABLE_RATE) *
                        fmin(1, TABLE_WIDE_RATE / root),
                    "for a table of %.0f columns", plan_count_inputs(r));
    if (r->settings->mode != PLAN_FIXED && !plan_is_linear(r) &&
        r->facts->ridge.penalty > 0 && r->facts->ridge.penalty < RECIPE_LOW_PENALTY)
        recipe_scale_rate(r, fmin(2 / fmin(root, TABLE_WIDE_RATE), 1),
                          "correlated columns");
    scale_for_batch(r);
}

/* ---- other networks ---- */

static double count_steps(const recipe *r)
{
    return r->has[CAP_annealing] ? r->steps : ASSUMED_STEPS;
}

/* Attention is unstable above a rate that falls with the width.  That rate is lower after a warm-up
 * of few samples, and up to twice as high with a large batch that leaves enough steps. */
static double max_attention_rate(const recipe *r)
{
    const double steps = r->has[CAP_annealing] ? r->steps : 0;
    const double growth = scaling_applies(r) ? fmax(scaling_growth(r), 1) : 1;
    const double share = recipe_clamp(steps * growth / (2 * TRANSFORMER_MIN_STEPS),
                                      TRANSFORMER_MIN_RATE_SHARE, 1);
    const double max_factor = recipe_clamp(2 * steps / TRANSFORMER_MIN_STEPS, 1, 2);

    return share / r->facts->model.fan_in * fmin(sqrt(growth), max_factor);
}

static void set_muon_rate(recipe *r)
{
    const model_facts model = r->facts->model;
    const double scale = model.has_convolutions ? MUON_CONVOLUTION_RATE : MUON_RATE;
    const double steps =
        fmax(count_steps(r), model.is_transformer ? NEEDED_STEPS : MIN_RUN_STEPS);

    recipe_set_rate(r, fmin(scale / sqrt(steps), MUON_MAX_RATE),
                    "%g / sqrt(%.0f steps), at most %.2g", scale, steps, MUON_MAX_RATE);
    recipe_set(r, "rule.adamw_ratio",
               fmin(MUON_ADAMW_RATE / sqrt(model.width), MUON_RATE / 2) / scale,
               "the rate of the other tensors falls with the width");
}

/* A transformer's rate is limited by its stability instead. */
static bool is_rate_held(const recipe *r)
{
    return scaling_is_step_limited(r) && !r->facts->model.is_transformer;
}

static void set_network_rate(recipe *r)
{
    const model_facts model = r->facts->model;
    const double scale = !is_rate_held(r)         ? NETWORK_RATE
                         : model.has_convolutions ? HELD_CONVOLUTION_RATE
                                                  : HELD_DENSE_RATE;
    const double steps = recipe_clamp(
        count_steps(r), is_rate_held(r) ? MIN_RUN_STEPS : NEEDED_STEPS, MAX_RATE_STEPS);
    const double max = model.is_transformer
                           ? fmin(max_attention_rate(r), MAX_NETWORK_RATE)
                           : MAX_NETWORK_RATE;

    recipe_set_rate(r, fmin(scale / sqrt(model.fan_in * steps), max),
                    "%g / sqrt(fan-in %.0f x %.0f steps), at most %.2g", scale,
                    model.fan_in, steps, max);
    /* Where the neighbors do not help, only a node's own columns count for the fan-in. */
    if (r->facts->unused > 0)
        recipe_scale_rate(
            r,
            fmax(fmin(1 / sqrt(1 - r->facts->unused), MAX_NETWORK_RATE / r->rate), 1),
            "the unused features of the neighbors");
}

/* Clipping bounds a step of SGD.  The other optimizers set the size of their steps by the weights or by
 * earlier gradients, so their declared rate suits any width.  SGD gets its declared rate too if an update
 * is the gradient of one worker, whose noise does not fall with the global batch. */
static void set_own_rate(recipe *r)
{
    const double declared = plan_declared_rate(plan_choice(r, "rule")->member);
    /* A small weight needs many factors to grow. */
    const double min_steps =
        r->has[CAP_multiplicative_steps] ? NEEDED_STEPS : AMPLE_STEPS;

    r->is_noise_limited = r->has[CAP_gradient_steps] && r->has[CAP_selects_one_vector];
    if (r->has[CAP_gradient_steps] && !r->is_noise_limited)
        recipe_set_rate(r, 1, "1 for a clipped gradient");
    else
        recipe_set_rate(r, PEAK_RATE_FACTOR * declared, "%g x the optimizer's %g",
                        PEAK_RATE_FACTOR, declared);
    recipe_scale_rate(
        r, sqrt(AMPLE_STEPS / recipe_clamp(count_steps(r), min_steps, MAX_RATE_STEPS)),
        "the length of the run");
    if ((r->has[CAP_gradient_steps] || r->has[CAP_summed_momentum]) &&
        !r->is_noise_limited)
        scale_for_batch(r);
}

/* ---- published models ---- */

/* A language model ends far from converged, so the sum of its steps must stay.  Holding the rate
 * provides the rest of that.  A factor above the safe one needs more steps, whose warm-up is longer,
 * and stays below a rate that falls with the width.  A preference loss is unstable at higher rates. */
static double tuning_factor(const recipe *r)
{
    const bool is_language_model = r->kind == RECIPE_LANGUAGE_MODEL;
    const bool keeps_sum = is_language_model && scaling_applies(r);
    const double safe = keeps_sum ? TUNING_MAX_FACTOR : 2;
    const double by_steps =
        safe * r->steps / (is_language_model ? MIN_RUN_STEPS : NEEDED_STEPS);
    const double stable_rate = TUNING_STABLE_RATE / r->facts->model.fan_in *
                               (plan_sends_momentum_signs(r) ? SIGN_SHARE : 1);
    const double max =
        r->has[CAP_pair_loss] ? 0 : fmin(by_steps, stable_rate / r->rate);

    return recipe_clamp(
        tally_math_pow(scaling_growth(r), keeps_sum ? LM_RATE_EXPONENT : 0.5), 1,
        fmax(safe, max));
}

/* A new head starts from random weights, and needs the rate of training from scratch. */
static void set_head_ratio(recipe *r)
{
    const double head = sqrt(r->facts->classes /
                             (r->facts->model.width * fmax(r->steps, MIN_RUN_STEPS)));

    recipe_set(r, "rule.output_ratio", recipe_clamp(head / r->rate, 1, MAX_HEAD_RATIO),
               "the new head has the learning rate sqrt(classes / (fan-in x steps))");
}

/* The model declares a rate for Adam, Signum and SGD.  Another optimizer's differs from Adam's as
 * their own defaults do. */
static void set_tuning_rate(recipe *r)
{
    const double rate = tally_settings_implied_number(r->settings, "rate");
    const double own = plan_declared_rate(plan_choice(r, "rule")->member),
                 adam =
                     plan_declared_rate(tally_spec_member(&tally_rule_family, "adam"));

    recipe_set_rate(r, rate, "%g for fine-tuning this model", rate);
    if (r->has[CAP_gradient_steps]) return;
    if (!r->has[CAP_adam_steps] && !r->has[CAP_sign_updates] &&
        !r->has[CAP_orthogonal_updates])
        recipe_scale_rate(r, own / fmax(adam, rate), "this optimizer");
    if (r->kind == RECIPE_CLASSIFIER && r->has[CAP_text_encoder] &&
        !recipe_uses(r, "adapter"))
        recipe_scale_rate(
            r, fmin(ENCODER_WIDTH / r->facts->model.width, TUNING_MAX_FACTOR),
            "its width");
    if (r->kind == RECIPE_CLASSIFIER && r->facts->model.gets_new_head)
        set_head_ratio(r);
    recipe_scale_rate(r, tuning_factor(r), "the larger global batch");
}

/* ---- all rules ---- */

static void set_base_rate(recipe *r)
{
    const bool has_table_rate =
        plan_follows_adam(r) && (sparse_applies(r) || plan_has_table_rules(r));

    if (r->has[CAP_orthogonal_updates])
        set_muon_rate(r);
    else if (!plan_follows_adam(r))
        set_own_rate(r);
    else if (sparse_applies(r))
        set_sparse_rate(r);
    else if (has_table_rate)
        set_table_rate(r);
    else
        set_network_rate(r);
    if (r->has[CAP_summed_momentum])
        recipe_scale_rate(r, 1 - recipe_number(r, "rule.beta"), "momentum");
    if (r->settings->resolved->start && !has_table_rate)
        recipe_scale_rate(r, TRAINED_RATE_SHARE, "trained initial weights");
}

static void derive_rate(recipe *r)
{
    const bool tunes = r->has[CAP_pretrained_weights];

    if (tunes)
        set_tuning_rate(r);
    else
        set_base_rate(r);
    /* Without momentum, signs advance about as fast as Adam, and a table's rate is far from unstable. */
    const bool has_feedback = synchronous_has_vote_feedback(r);
    const bool keeps_rate =
        plan_votes_on_adam_updates(r)
            ? has_feedback
            : !plan_votes(r) && (r->has[CAP_adam_steps] ||
                                 (r->has[CAP_batch_signs] && plan_has_table_rules(r)));

    if (!tunes && plan_follows_adam(r) && !keeps_rate)
        synchronous_adapt_to_signs(r, is_rate_held(r) ? scaling_growth(r) : 1);
    if (has_feedback && plan_sends_momentum_signs(r))
        recipe_scale_rate(r, FEEDBACK_RATE_FACTOR, "votes with error feedback");
    r->synchronous_rate = r->rate;
    r->is_step_limited = scaling_is_step_limited(r);
    recipe_correct(r);
}

/* The curvature of the first layer grows with the number of standardized inputs. */
static void limit_momentum_rate(recipe *r)
{
    const double batch = r->global_batch / (r->has[CAP_local_steps] ? r->workers : 1);

    if (!r->has[CAP_tokens] && !(r->facts->entries > 0) && r->kind == RECIPE_GENERAL)
        recipe_scale_rate(
            r,
            recipe_clamp(SGD_FEATURES_PER_SAMPLE * fmax(batch, plan_default_batch(r)) /
                             r->facts->features,
                         SGD_MIN_RATE_SHARE, 1),
            "momentum on many input features");
}

void plan_choose_rate(recipe *r)
{
    settings *s = r->settings;

    if (s->mode != PLAN_FIXED && r->has[CAP_derived_rate]) derive_rate(r);
    if (s->mode == PLAN_FIXED && plan_choice(r, "rule")->is_fallback) set_table_rate(r);
    if (plan_limits_rate(r)) limit_momentum_rate(r);
    if (!r->rate_reason[0]) return;
    recipe_set(r, "rate", r->rate, "%s", r->rate_reason);
    if (s->mode != PLAN_FIXED && s->resolved->rate < r->rate / LOW_RATE_RATIO)
        s->warnings.higher_rate = r->rate;
}
