/* scaling.c — large batches and long runs.  For a job of S steps at one rank's batch size b:
 *
 *     critical batch size    C = b sqrt(S) / c         c: a constant of the kind of model
 *     samples at size B      max(1, (1 + B / C) / 2)   times those of one rank
 *
 * The critical batch size grows with about the square root of the data, and hardly with the model
 * (Zhang et al., How Does Critical Batch Size Scale in Pre-training?, arXiv:2410.21676).  Beyond it
 * the samples grow linearly (McCandlish et al., arXiv:1812.06162).  bench/critical-batch compares
 * this rule with the gradient noise scale. */

#include "plan/recipe/scaling.h"

#include "plan/recipe/sparse.h"

#include <math.h>

enum { MAX_SAMPLE_FACTOR = 2 };

static bool takes_large_batches(const recipe *r)
{
    return recipe_correct_batch(r).share > 0;
}

static bool muon_saves_epochs(const recipe *r)
{
    return !r->has[CAP_pretrained_weights] && !r->has[CAP_tabular] &&
           !r->has[CAP_linear_model] && !r->settings->resolved->start;
}

bool scaling_applies(const recipe *r)
{
    return r->settings->mode != PLAN_FIXED && takes_large_batches(r) &&
           r->has[CAP_derived_rate] && r->has[CAP_annealing] && r->kind != RECIPE_HEAD;
}

bool scaling_suits_muon(const recipe *r)
{
    return takes_large_batches(r) && !recipe_uses(r, "mix") &&
           !r->has[CAP_coarse_messages] && !r->has[CAP_signs_only] &&
           muon_saves_epochs(r);
}

/* The fewest steps that do the work of so many smaller ones. */
static double min_steps(const recipe *r, double steps)
{
    if (r->kind == RECIPE_LANGUAGE_MODEL && r->has[CAP_pretrained_weights])
        return fmax(LM_CRITICAL_STEPS * sqrt(steps),
                    fmin(steps / LM_SHORT_GROWTH, NEEDED_STEPS));
    return r->learns_attention
               ? fmax(TRANSFORMER_CRITICAL_STEPS * sqrt(steps), TRANSFORMER_MIN_STEPS)
               : fmax(CRITICAL_STEPS * sqrt(steps), MIN_RUN_STEPS);
}

double scaling_critical_batch(const recipe *r, double samples)
{
    const batch_correction method = recipe_correct_batch(r);
    const double base = plan_base_batch(r);
    const double exact =
        fmin(samples / min_steps(r, samples / base), r->facts->rows / MIN_EPOCH_STEPS);

    return fmax(base, fmin(method.share * exact, samples / fmax(method.min_steps, 1)));
}

const char *scaling_batch_reason(const recipe *r, double samples)
{
    recipe exact = *r;

    exact.keeps_batch = true;
    return scaling_critical_batch(r, samples) < scaling_critical_batch(&exact, samples)
               ? recipe_correct_batch(r).reason
               : NULL;
}

double scaling_max_batch(const recipe *r, double samples)
{
    return scaling_critical_batch(r, samples) * (r->kind == RECIPE_LANGUAGE_MODEL
                                                     ? LM_BATCH_ROUNDING
                                                     : 2 * MAX_SAMPLE_FACTOR - 1);
}

/* Muon gains less on a transformer with many tokens per weight, whose size limits its loss.  A run of
 * few steps needs most of them, and the gain of a long run is not known. */
double scaling_optimizer_factor(const recipe *r, double samples)
{
    const model_facts *model = &r->facts->model;

    if (!r->has[CAP_orthogonal_updates] || model->matrices < 2 ||
        !muon_saves_epochs(r) || r->kind == RECIPE_LANGUAGE_MODEL)
        return 1;
    const double max =
        model->is_transformer ? MUON_TRANSFORMER_MAX_SHARE : MUON_MAX_SHARE;
    const double tokens_per_weight = samples * r->facts->tokens / model->weights;
    const double by_model = model->is_transformer
                                ? fmax(MUON_TRANSFORMER_SHARE * sqrt(tokens_per_weight),
                                       MUON_TRANSFORMER_MIN_SHARE)
                                : MUON_SHARE;
    const double factor =
        fmin(fmax(by_model, MUON_MIN_STEPS * plan_base_batch(r) / samples), max);

    return factor + scaling_long_run_weight(r, samples) * (max - factor);
}

double scaling_sample_factor(const recipe *r, double samples, double batch)
{
    const double least = scaling_optimizer_factor(r, samples);
    const double factor = (1 + batch / scaling_critical_batch(r, least * samples)) / 2;

    if (r->kind == RECIPE_LANGUAGE_MODEL) return 1;
    return recipe_clamp(least * factor, least, MAX_SAMPLE_FACTOR);
}

double scaling_growth(const recipe *r)
{
    return r->global_batch / plan_base_batch(r);
}

bool scaling_is_step_limited(const recipe *r)
{
    const double growth = scaling_growth(r), steps = r->steps;

    return scaling_applies(r) && growth >= FEW_STEPS_GROWTH &&
           steps < FEW_STEPS_MARGIN * min_steps(r, steps * growth);
}

/* ---- long runs ---- */

/* Rises linearly from 0 for a small job to 1 at the full size. */
static double transition(double share_of_size)
{
    return recipe_clamp((TRANSITION_RATIO * share_of_size - 1) / (TRANSITION_RATIO - 1),
                        0, 1);
}

/* A corpus is repeated only until the budget is reached.  A published image classifier without its
 * weights takes as many images, up to the 90 epochs that are usual on ImageNet.  That limit falls with
 * the number of images, so that a job on a small folder stays short. */
double scaling_budget_epochs(const recipe *r, double usual)
{
    const double budget = TOKENS_PER_WEIGHT * r->facts->model.weights;
    const double epoch = r->facts->rows * r->facts->tokens;

    if (plan_predicts_tokens(r))
        return recipe_clamp(rint(fmax(budget, LONG_RUN_TOKENS) / epoch), 1, usual);
    if (!plan_pretrains_on_images(r)) return usual;
    const double max =
        usual + transition(epoch / MANY_IMAGES) * (IMAGENET_EPOCHS - usual);

    return fmax(usual, rint(fmin(budget / epoch, max)));
}

/* Without annealing a run can be extended, so nothing may depend on its number of epochs. */
double scaling_long_run_weight(const recipe *r, double samples)
{
    if (r->has[CAP_pretrained_weights] || r->has[CAP_tabular] || sparse_applies(r))
        return 0;
    if (!r->has[CAP_annealing]) samples = fmin(samples, r->facts->rows);
    const double steps =
        r->facts->model.is_transformer ? samples / plan_base_batch(r) : 0;
    const double length =
        fmax(samples * r->facts->tokens / LONG_RUN_TOKENS, steps / LONG_RUN_STEPS);

    return transition(length);
}
