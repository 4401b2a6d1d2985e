/* rate.c — the learning rate, the warm-up and the weight decay of a run.
 *
 * The batch size and the steps are known.  Each rule works on the result of those above it:
 *
 *     few steps             short moments, a late decay, and clipping for a transformer
 *     the base rate         the first that applies: fine-tuning, Muon, sparse features, a table, any other
 *                           network; with its factors for the batch size and the data, and its weight decay
 *     a long run            weight decay, beta2, clipping and augmentation
 *     sign updates, a vote  a factor for that rate
 *     the method            corrections for compression, local steps or a server (plan/recipe/recipe.h)
 *     a new head            its rate relative to the other layers
 *     the schedule          constant for a new transformer with a very low --lr; otherwise the warm-up
 *     momentum SGD          a limit for many input features
 *
 * All above the schedule need an optimizer with a derived rate.  Under the fixed defaults, a table gets
 * its base rate just before the last rule.  plan.c stores the result, unless --lr is given. */

#include "base/option.h"
#include "kernels/vector/elementary.h"
#include "plan/recipe/scaling.h"
#include "plan/recipe/sparse.h"

#include <math.h>
#include <stdlib.h>

/* Adam's rate follows the square root of the batch size (Malladi et al., arXiv:2205.10287). */
static void scale_table_rate(recipe *r)
{
    if (scaling_applies(r))
        recipe_scale_rate(r, recipe_clamp(sqrt(scaling_growth(r)), 1, TABLE_MAX_FACTOR),
                          "the larger global batch");
}

/* Without annealing the learning rate does not depend on the length of the run, which can
 * then be extended as if it had been planned so. */
static bool is_annealed(const recipe *r)
{
    return r->has[CAP_annealing];
}

/* The derived recipe goes by the layers of a model, however it is spelled. */
static bool is_linear(const recipe *r)
{
    return r->has[CAP_linear_model] ||
           (r->settings->mode != PLAN_FIXED && r->facts->model.matrices < 2);
}

/* The fixed recipe counts each one-hot feature. */
static double count_inputs(const recipe *r)
{
    return r->settings->mode != PLAN_FIXED ? r->facts->columns : r->facts->features;
}

/* A table tolerates little decay if it has little noise, or if its signal lies in small differences
 * between correlated columns. */
static double max_table_decay(const recipe *r)
{
    const ridge_facts ridge = r->facts->ridge;

    return r->settings->mode != PLAN_FIXED && ridge.penalty > 0
               ? fmin(DECAY_PER_PENALTY * ridge.penalty, DECAY_PER_NOISE * ridge.noise)
               : (double)INFINITY;
}

/* The decay falls with the rows as the weight of a prior does.  It keeps the final weights from
 * overfitting a small, noisy table, but a model with few weights would underfit.
 *
 * Adam divides an L2 penalty by the size of a weight's gradient, so it shrinks a rare category far more
 * than a column that every row has.  Decoupled decay cannot tell them apart.  The gradient of each
 * class falls with their number. */
static void set_table_decay(recipe *r)
{
    const plan_facts *f = r->facts;
    const double by_size =
        fmin(TABLE_DECAY * sqrt(count_inputs(r)) / f->rows, TABLE_MAX_DECAY);
    const double full = fmin(by_size, max_table_decay(r));
    const double decay = r->settings->mode != PLAN_FIXED
                             ? full * fmin(f->model.width / TABLE_FULL_WIDTH, 1)
                             : full;
    const bool couples =
        r->settings->mode == PLAN_DERIVED &&
        tally_options_find(plan_choice(r, "rule")->member, "coupled_decay");

    if (r->settings->mode != PLAN_FIXED ? is_linear(r)
                                        : !plan_choice(r, "model")->implied_by)
        return;
    recipe_set(r, "rule.decay",
               !couples         ? decay
               : f->classes > 1 ? decay / 2
                                : decay * TARGET_DECAY_SHARE,
               "weight decay %s%s%s",
               full < by_size ? "as low as a ridge regression needs it"
                              : "in proportion to sqrt(columns) / rows",
               decay < full ? ", less for a narrow model" : "",
               couples ? ", in part as an L2 penalty" : "");
    recipe_set(r, "rule.l2", decay * TABLE_GRADIENT_SIZE,
               "an L2 penalty in place of the weight decay %.2g", decay);
    if (couples)
        recipe_set(r, "rule.coupled_decay",
                   decay * TABLE_GRADIENT_SIZE * 2 / fmax(f->classes, 2),
                   "the L2 penalty acts most on rare categories");
}

/* Adam moves every input weight by the learning rate, so wide tables get a lower one.  The moves of
 * correlated columns add up. */
static void set_table_rate(recipe *r)
{
    const double root = sqrt(count_inputs(r));

    recipe_set_rate(r,
                    (is_linear(r) ? TABLE_LINEAR_RATE : TABLE_RATE) *
                        fmin(1, TABLE_WIDE_RATE / root),
                    "for a table of %.0f columns", count_inputs(r));
    if (r->settings->mode != PLAN_FIXED && !is_linear(r) &&
        r->facts->ridge.penalty > 0 && r->facts->ridge.penalty < RECIPE_LOW_PENALTY)
        recipe_scale_rate(r, fmin(2 / fmin(root, TABLE_WIDE_RATE), 1),
                          "correlated columns");
    set_table_decay(r);
    scale_table_rate(r);
}

/* Attention is unstable above a rate that falls with the width.  That rate is lower after a warm-up
 * of few samples, and up to twice as high with a large batch that leaves enough steps. */
static double max_attention_rate(const recipe *r)
{
    const double steps = is_annealed(r) ? r->steps : 0;
    const double growth = scaling_applies(r) ? fmax(scaling_growth(r), 1) : 1;
    const double share = recipe_clamp(steps * growth / TRANSFORMER_FULL_RATE_STEPS,
                                      TRANSFORMER_MIN_RATE_SHARE, 1);
    const double max_factor = recipe_clamp(2 * steps / TRANSFORMER_MIN_STEPS, 1, 2);

    return share / r->facts->model.fan_in * fmin(sqrt(growth), max_factor);
}

static void set_muon_rate(recipe *r)
{
    const model_facts model = r->facts->model;
    const double scale = model.has_convolutions ? MUON_CONVOLUTION_RATE : MUON_RATE;
    const double steps = fmax(is_annealed(r) ? r->steps : ASSUMED_STEPS,
                              model.is_transformer ? NEEDED_STEPS : MIN_RUN_STEPS);

    recipe_set_rate(r, fmin(scale / sqrt(steps), MUON_MAX_RATE),
                    "%g / sqrt(%.0f steps), at most %.2g", scale, steps, MUON_MAX_RATE);
    recipe_set(r, "rule.adamw_ratio",
               fmin(MUON_ADAMW_RATE / sqrt(model.width), MUON_ADAMW_MAX) / scale,
               "the rate of the other tensors falls with the width");
    if (model.has_convolutions)
        recipe_set(r, "rule.decay", MUON_CONVOLUTION_DECAY,
                   "weight decay for convolutions");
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
    const double steps =
        recipe_clamp(is_annealed(r) ? r->steps : ASSUMED_STEPS,
                     is_rate_held(r) ? MIN_RUN_STEPS : NEEDED_STEPS, MAX_RATE_STEPS);
    const double max = model.is_transformer
                           ? fmin(max_attention_rate(r), MAX_NETWORK_RATE)
                           : MAX_NETWORK_RATE;

    recipe_set_rate(r, fmin(scale / sqrt(model.fan_in * steps), max),
                    "%g / sqrt(fan-in %.0f x %.0f steps), at most %.2g", scale,
                    model.fan_in, steps, max);
}

/* Where the neighbors do not help, a node is the row of a wide table: only its own columns count for the
 * fan-in, and it gets the L2 penalty of a logistic regression. */
static void adapt_to_own_columns(recipe *r)
{
    recipe_scale_rate(
        r, fmax(fmin(1 / sqrt(1 - r->facts->unused), MAX_NETWORK_RATE / r->rate), 1),
        "the unused features of the neighbors");
    recipe_set(r, "rule.coupled_decay", 1 / r->facts->rows,
               "an L2 penalty of 1 / nodes, since the edges do not regularize");
}

/* A published model declares its rate.  */
static void set_tuning_rate(recipe *r)
{
    const double rate = tally_settings_implied_number(r->settings, "rate");

    recipe_set_rate(r, rate, "%g for fine-tuning this model", rate);
    if (r->kind != RECIPE_CLASSIFIER) return;
    const double width = r->facts->model.width;

    if (r->has[CAP_text_encoder] && !recipe_uses(r, "adapter"))
        recipe_scale_rate(r, fmin(ENCODER_WIDTH / width, ENCODER_MAX_FACTOR),
                          "its width");
}

/* A new head starts from random weights, and needs the rate of training from scratch, also if the
 * other layers get a given one.  base: their derived rate on one rank. */
static void set_head_rate(recipe *r, double base)
{
    const double head = sqrt(r->facts->classes /
                             (r->facts->model.width * fmax(r->steps, MIN_RUN_STEPS)));
    const double change =
        plan_is_given(r->settings, "rate") ? r->settings->resolved->rate / r->rate : 1;

    recipe_set(r, "rule.output_ratio",
               recipe_clamp(head / (base * change), 1, MAX_HEAD_RATIO),
               "the new head has the learning rate sqrt(classes / (fan-in x steps))");
}

/* A language model ends far from converged, so the sum of its steps must stay.  Holding the rate
 * provides the rest of that.  A factor above the safe one needs more steps, whose warm-up is longer,
 * and stays below a rate that falls with the width.  A preference loss is unstable at higher rates. */
static double tuning_factor(const recipe *r)
{
    const bool is_language_model = r->kind == RECIPE_LANGUAGE_MODEL;
    const bool keeps_sum = is_language_model && scaling_applies(r);
    const double safe = keeps_sum ? LM_SAFE_FACTOR : 2;
    const double by_steps =
        safe * r->steps / (is_language_model ? MIN_RUN_STEPS : NEEDED_STEPS);
    const double stable_rate = TUNING_STABLE_RATE / r->facts->model.fan_in *
                               (r->has[CAP_sign_updates] ? SIGN_SHARE : 1);
    const double max =
        r->has[CAP_pair_loss] ? 0 : fmin(by_steps, stable_rate / r->rate);

    return recipe_clamp(
        tally_math_pow(scaling_growth(r), keeps_sum ? LM_RATE_EXPONENT : 0.5), 1,
        fmax(safe, max));
}

static double long_run_weight(const recipe *r)
{
    return scaling_long_run_weight(r, r->steps * r->batch * r->workers);
}

/* Interpolates between the values for a short run and for a long one. */
static double by_length(const recipe *r, double short_run, double long_run)
{
    return short_run + long_run_weight(r) * (long_run - short_run);
}

/* A vote needs no clipping, since a sign is bounded. */
static void clip_transformer(recipe *r, const char *reason)
{
    if (r->facts->model.is_transformer && !r->has[CAP_pretrained] &&
        !r->has[CAP_signs_only] && !recipe_uses(r, "clip"))
        recipe_choose(r, "clip", "norm:scope=agreed,max=1,order=2", reason);
}

/* With little noise to average, long moments only delay the few steps, and an early decay wastes
 * them.  A transformer tolerates its higher rate better with clipping. */
static void adapt_to_few_steps(recipe *r)
{
    static const char reason[] = "short moments for few steps";

    if (long_run_weight(r) < 1) {
        if (!synchronous_has_vote_feedback(r) || r->steps < FEEDBACK_MOMENTUM_STEPS ||
            r->has[CAP_orthogonal_updates])
            recipe_set(r, "rule.beta",
                       by_length(r, SHORT_BETA1, recipe_number(r, "rule.beta")),
                       reason);
        if (!r->has[CAP_sign_updates])
            recipe_set(r, "rule.beta1",
                       by_length(r, SHORT_BETA1, recipe_number(r, "rule.beta1")),
                       reason);
    }
    if (!r->has[CAP_sign_updates]) recipe_set(r, "rule.beta2", SHORT_BETA2, reason);
    recipe_set(r, "schedule.hold", HOLD_SHARE, "a late decay for few steps");
    if (!r->has[CAP_orthogonal_updates])
        clip_transformer(r, "a high rate for few steps");
}

/* llm.c and nanoGPT pretrain with a weight decay of 0.1, beta2 = 0.95 and clipping.  The last two limit
 * the loss spikes of a transformer. */
static void adapt_to_long_run(recipe *r)
{
    static const char reason[] = "for a long run";

    recipe_set(r, "rule.decay",
               by_length(r, recipe_number(r, "rule.decay"), LONG_RUN_DECAY), reason);
    if (r->facts->model.is_transformer && recipe_number(r, "rule.beta2") > MAX_BETA)
        recipe_set(r, "rule.beta2", by_length(r, MAX_BETA, SHORT_BETA2), reason);
    clip_transformer(r, reason);
    if (plan_pretrains_on_images(r) && !recipe_uses(r, "task") &&
        !recipe_uses(r, "estimator"))
        recipe_choose(r, "augment", "resized_crop:min_area=0.08",
                      "many epochs overfit without it");
}

static void derive_rate(recipe *r)
{
    const bool tunes = r->has[CAP_pretrained_weights];
    const bool votes = r->has[CAP_signs_only] && !recipe_uses(r, "mix");
    double base = 0;

    if (votes && r->has[CAP_orthogonal_updates] && r->has[CAP_synchronous])
        recipe_choose(r, "rule.signs", "true",
                      "orthogonalizing before the vote learns more than after it");
    if (scaling_is_step_limited(r) ||
        (r->has[CAP_orthogonal_updates] && r->steps < AMPLE_STEPS))
        adapt_to_few_steps(r);
    if (tunes) {
        set_tuning_rate(r);
        base = r->rate;
        recipe_scale_rate(r, tuning_factor(r), "the larger global batch");
    } else if (r->has[CAP_orthogonal_updates]) {
        set_muon_rate(r);
    } else if (sparse_applies(r)) {
        sparse_set_rate(r);
        scale_table_rate(r);
    } else if (r->kind == RECIPE_TABLE || (r->has[CAP_tabular] && is_linear(r))) {
        set_table_rate(r);
    } else {
        set_network_rate(r);
        if (r->facts->unused > 0) adapt_to_own_columns(r);
        if (r->settings->resolved->start)
            recipe_scale_rate(r, TRAINED_RATE_SHARE, "trained initial weights");
    }
    if (long_run_weight(r) > 0) adapt_to_long_run(r);
    if (!tunes && !r->has[CAP_orthogonal_updates] &&
        (r->has[CAP_sign_updates] || votes))
        synchronous_adapt_to_signs(r, is_rate_held(r) ? scaling_growth(r) : 1,
                                   r->facts->model.is_transformer,
                                   is_linear(r) ? 1 : r->facts->model.width);
    else if (synchronous_has_vote_feedback(r) && r->has[CAP_sign_updates])
        recipe_scale_rate(r, FEEDBACK_RATE_FACTOR, "votes with error feedback");
    r->synchronous_rate = r->rate;
    recipe_correct(r);
    if (tunes && r->kind == RECIPE_CLASSIFIER && r->facts->model.gets_new_head)
        set_head_rate(r, base);
}

/* The curvature of the first layer grows with the number of standardized inputs. */
static void limit_momentum_rate(recipe *r)
{
    const double sharing = r->has[CAP_local_steps] ? 1 : r->workers;
    const double batch = r->batch * sharing;

    if (!r->has[CAP_tokens] && !(r->facts->entries > 0) && r->kind == RECIPE_GENERAL)
        recipe_scale_rate(
            r,
            recipe_clamp(SGD_FEATURES_PER_SAMPLE * fmax(batch, plan_default_batch(r)) /
                             r->facts->features,
                         SGD_MIN_RATE_SHARE, 1),
            "momentum on many input features");
}

/* Without annealing, only a long run warms up.  An orthogonal update is bounded from the first step. */
static void set_warmup(recipe *r)
{
    const bool is_bounded = r->has[CAP_orthogonal_updates] && scaling_applies(r);
    const double implied = strtod(plan_choice(r, "warmup")->value, NULL);
    const double usual = implied > 0 || !is_annealed(r) ? implied : MAX_WARMUP;
    const double max = rint(by_length(r, usual, MAX_WARMUP));
    const double share = implied > 0  ? TUNING_WARMUP_SHARE
                         : is_bounded ? by_length(r, MUON_WARMUP_SHARE, WARMUP_SHARE)
                                      : WARMUP_SHARE;

    recipe_set_count(r, "warmup", fmin(floor(r->steps * share), max),
                     "%.0f %% of the steps, at most %.0f", 100 * share, max);
}

/* At a low rate a short run of a new transformer ends far from converged, and warm-up and cosine would
 * halve the sum of its steps. */
static bool needs_full_rate(const recipe *r)
{
    const settings *s = r->settings;

    return r->facts->model.is_transformer && !r->has[CAP_pretrained_weights] &&
           !s->resolved->start && s->resolved->recipe == RECIPE_AUTO &&
           plan_is_given(s, "rate") && !(long_run_weight(r) > 0) &&
           !plan_choice(r, "schedule")->given &&
           s->resolved->rate < r->rate / VERY_LOW_RATE_RATIO;
}

void plan_choose_rate(recipe *r)
{
    const plan_mode mode = r->settings->mode;

    if (mode != PLAN_FIXED && plan_derives_rate(r)) derive_rate(r);
    if (mode == PLAN_DERIVED && needs_full_rate(r))
        recipe_choose(r, "schedule", "constant",
                      "a --lr below a third of the derived rate is small enough");
    else if (mode != PLAN_FIXED && (is_annealed(r) || long_run_weight(r) > 0))
        set_warmup(r);
    if (mode == PLAN_FIXED && plan_choice(r, "rule")->is_fallback) set_table_rate(r);
    if (plan_limits_rate(r)) limit_momentum_rate(r);
}
