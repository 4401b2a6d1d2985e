/* scaling.c — large batches and long runs.  For a job of S steps at one rank's batch size b:
 *
 *     critical batch size    C = b sqrt(S) / c         c: a constant of the kind of model
 *     samples at size B      max(1, (1 + B / C) / 2)   times those of one rank
 *
 * The critical batch size grows with about the square root of the data, and hardly with the model
 * (Zhang et al., How Does Critical Batch Size Scale in Pre-training?, arXiv:2410.21676).  Beyond it
 * the samples grow linearly (McCandlish et al., arXiv:1812.06162).  bench/critical-batch compares
 * this rule with the gradient noise scale. */

#include "run/plan/scaling.h"

#include "run/plan/sparse.h"

#include <math.h>

enum { MAX_SAMPLE_FACTOR = 2 };

static bool takes_large_batches(const plan_job *j)
{
    return recipe_correct_batch(&j->recipe).share > 0;
}

static bool has_muon_rules(const plan_job *j)
{
    return !plan_has(j, "pretrained_weights") && !plan_has(j, "tabular") &&
           !plan_has(j, "linear_model") && !j->settings->resolved->start;
}

bool plan_derives_rate(const plan_job *j)
{
    return plan_has(j, "derived_rate") ||
           (plan_has(j, "orthogonal_updates") && has_muon_rules(j));
}

bool scaling_applies(const plan_job *j)
{
    return j->settings->mode.derives && !j->keeps_steps && takes_large_batches(j) &&
           plan_derives_rate(j) && plan_has(j, "annealing") && j->kind != RECIPE_HEAD;
}

bool scaling_suits_muon(const plan_job *j)
{
    return takes_large_batches(j) && !plan_has(j, "mix") &&
           !plan_has(j, "coarse_messages") && !plan_has(j, "signs_only") &&
           has_muon_rules(j);
}

/* The fewest steps that do the work of so many smaller ones. */
static double min_steps(const plan_job *j, double steps)
{
    if (j->kind == RECIPE_LANGUAGE_MODEL && plan_has(j, "pretrained_weights"))
        return fmax(LM_CRITICAL_STEPS * sqrt(steps),
                    fmin(steps / LM_SHORT_GROWTH, NEEDED_STEPS));
    return j->recipe.learns_attention
               ? fmax(TRANSFORMER_CRITICAL_STEPS * sqrt(steps), TRANSFORMER_MIN_STEPS)
               : fmax(CRITICAL_STEPS * sqrt(steps), MIN_RUN_STEPS);
}

double scaling_critical_batch(const plan_job *j, double samples)
{
    const batch_correction method = recipe_correct_batch(&j->recipe);
    const double base = plan_base_batch(j);
    const double exact =
        fmin(samples / min_steps(j, samples / base), j->facts->rows / MIN_EPOCH_STEPS);

    return fmax(base, fmin(method.share * exact, samples / fmax(method.min_steps, 1)));
}

const char *scaling_batch_reason(const plan_job *j, double samples)
{
    plan_job exact = *j;

    exact.recipe.keeps_batch = true;
    return scaling_critical_batch(j, samples) < scaling_critical_batch(&exact, samples)
               ? recipe_correct_batch(&j->recipe).reason
               : NULL;
}

double scaling_max_batch(const plan_job *j, double samples)
{
    return scaling_critical_batch(j, samples) * (j->kind == RECIPE_LANGUAGE_MODEL
                                                     ? LM_BATCH_ROUNDING
                                                     : 2 * MAX_SAMPLE_FACTOR - 1);
}

/* Muon gains less on a transformer with many tokens per weight, whose size limits its loss.  A run of
 * few steps needs most of them, and the gain of a long run is not known. */
double scaling_optimizer_factor(const plan_job *j, double samples)
{
    const model_facts *model = &j->facts->model;

    if (!plan_has(j, "orthogonal_updates") || model->matrices < 2 ||
        j->kind == RECIPE_LANGUAGE_MODEL)
        return 1;
    const double max =
        model->is_transformer ? MUON_TRANSFORMER_MAX_SHARE : MUON_MAX_SHARE;
    const double tokens_per_weight = samples * j->facts->tokens / model->weights;
    const double by_model = model->is_transformer
                                ? fmax(MUON_TRANSFORMER_SHARE * sqrt(tokens_per_weight),
                                       MUON_TRANSFORMER_MIN_SHARE)
                                : MUON_SHARE;
    const double factor =
        fmin(fmax(by_model, MUON_MIN_STEPS * plan_base_batch(j) / samples), max);

    return factor + scaling_long_run_weight(j, samples) * (max - factor);
}

double scaling_sample_factor(const plan_job *j, double samples, double batch)
{
    const double least = scaling_optimizer_factor(j, samples);
    const double factor = (1 + batch / scaling_critical_batch(j, least * samples)) / 2;

    if (j->kind == RECIPE_LANGUAGE_MODEL) return 1;
    return recipe_clamp(least * factor, least, MAX_SAMPLE_FACTOR);
}

double scaling_growth(const plan_job *j)
{
    return j->recipe.batch * j->recipe.workers / plan_base_batch(j);
}

bool scaling_is_step_limited(const plan_job *j)
{
    const double growth = scaling_growth(j), steps = j->recipe.steps;

    return scaling_applies(j) && growth >= FEW_STEPS_GROWTH &&
           steps < FEW_STEPS_MARGIN * min_steps(j, steps * growth);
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
double scaling_budget_epochs(const plan_job *j, double usual)
{
    const double budget = TOKENS_PER_WEIGHT * j->facts->model.weights;
    const double epoch = j->facts->rows * j->facts->tokens;

    if (plan_predicts_tokens(j))
        return recipe_clamp(rint(fmax(budget, LONG_RUN_TOKENS) / epoch), 1, usual);
    if (!plan_pretrains_on_images(j)) return usual;
    const double max =
        usual + transition(epoch / MANY_IMAGES) * (IMAGENET_EPOCHS - usual);

    return fmax(usual, rint(fmin(budget / epoch, max)));
}

/* Without annealing a run can be extended, so nothing may depend on its number of epochs. */
double scaling_long_run_weight(const plan_job *j, double samples)
{
    if (plan_has(j, "pretrained_weights") || plan_has(j, "tabular") ||
        sparse_applies(j))
        return 0;
    if (!plan_has(j, "annealing")) samples = fmin(samples, j->facts->rows);
    const double steps =
        j->facts->model.is_transformer ? samples / plan_base_batch(j) : 0;
    const double length =
        fmax(samples * j->facts->tokens / LONG_RUN_TOKENS, steps / LONG_RUN_STEPS);

    return transition(length);
}
