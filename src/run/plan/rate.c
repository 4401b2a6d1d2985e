/* rate.c — the learning rate, the warm-up and the weight decay of a run. */

#include "run/plan/job.h"

#include <math.h>
#include <stdlib.h>

enum { BASE_BATCH = 32 };

/* Under any other schedule the learning rate does not depend on the length of the run, which can
 * then be extended as if it had been planned so. */
static bool is_annealed(const plan_job *j)
{
    return plan_has(j, "annealing");
}

/* Adam moves every input weight by the learning rate, so wide tables get a lower one.  The decay
 * falls with the rows as the weight of a prior does.  It keeps the final weights from overfitting a
 * small, noisy table, but would cripple a model with few weights, so only the default model has it. */
static void set_table_rate(plan_job *j)
{
    const double root = sqrt(j->facts->features);

    recipe_set_rate(&j->recipe,
                    (plan_has(j, "linear_model") ? 0.1 : 0.01) * fmin(1, 10 / root),
                    "for a table of %.0f features", j->facts->features);
    if (plan_choice(j, "model")->implied_by)
        recipe_set(&j->recipe, "rule.decay", fmin(400 * root / j->facts->rows, 5),
                   "weight decay 400 sqrt(features) / rows");
}

/* Steps of that size in random directions move a weight by 5 times its initial scale.  Attention
 * is unstable above a rate that falls with the width itself, and is lower after a short warm-up. */
static void set_network_rate(plan_job *j)
{
    const model_facts model = j->facts->model;
    const double length = is_annealed(j) ? j->recipe.steps : 10000;
    const double steps = recipe_clamp(length, NEEDED_STEPS, 50000);
    const double stable =
        (is_annealed(j) ? recipe_clamp(length / 800, 0.2, 1) : 0.2) / model.fan_in;
    const double max = model.is_transformer ? fmin(stable, 0.02) : 0.02;

    recipe_set_rate(&j->recipe, fmin(5 / sqrt(model.fan_in * steps), max),
                    "5 / sqrt(fan-in %.0f x %.0f steps), at most %.2g", model.fan_in,
                    steps, max);
}

/* A published model declares its rate.  A new head starts from random weights, and needs the rate
 * of training from scratch. */
static void set_tuning_rate(plan_job *j)
{
    const double rate = j->recipe.rate;

    recipe_set_rate(&j->recipe, rate, "%g for fine-tuning this model", rate);
    if (j->kind != RECIPE_CLASSIFIER) return;
    const double width = j->facts->model.width;

    if (plan_has(j, "text_encoder") && !plan_has(j, "adapter"))
        recipe_scale_rate(&j->recipe, recipe_clamp(768 / width, 0.5, 4), "its width");
    const double head =
        sqrt(j->facts->classes / (width * fmax(j->recipe.steps, MIN_STEPS)));

    if (j->facts->model.gets_new_head)
        recipe_set(
            &j->recipe, "rule.output_ratio",
            recipe_clamp(head / (plan_choice(j, "rate")->given ? rate : j->recipe.rate),
                         1, 400),
            "the new head has the learning rate sqrt(classes / (fan-in x steps))");
}

static void derive_rate(plan_job *j)
{
    const bool tunes = plan_has(j, "pretrained_weights");
    const double growth =
        j->recipe.batch * j->recipe.workers / fmax(plan_base_batch(j), BASE_BATCH);

    if (tunes) {
        set_tuning_rate(j);
        recipe_scale_rate(&j->recipe, recipe_clamp(sqrt(growth), 1, 2),
                          "the larger global batch");
    } else if (j->kind == RECIPE_TABLE ||
               (plan_has(j, "tabular") && plan_has(j, "linear_model"))) {
        set_table_rate(j);
    } else {
        set_network_rate(j);
        if (j->settings->resolved->start)
            recipe_scale_rate(&j->recipe, 0.2, "trained initial weights");
    }
    if (!tunes && plan_has(j, "sign_updates")) synchronous_adapt_to_signs(&j->recipe);
    server_adapt_optimizer(&j->recipe);
}

/* The curvature of the first layer grows with the number of standardized inputs. */
static void limit_momentum_rate(plan_job *j)
{
    const double sharing = plan_has(j, "local_steps") ? 1 : j->recipe.workers;
    const double batch = j->recipe.batch * sharing;

    if (!plan_has(j, "tokens") && !plan_has(j, "sparse_features") &&
        j->kind == RECIPE_GENERAL)
        recipe_scale_rate(
            &j->recipe,
            recipe_clamp(4 * fmax(batch, BASE_BATCH) / j->facts->features, 0.1, 1),
            "momentum on many input features");
}

static void set_warmup(plan_job *j)
{
    const double implied = strtod(plan_choice(j, "warmup")->value, NULL);
    const double max = implied > 0 ? implied : 1000, percent = implied > 0 ? 10 : 20;

    recipe_set_count(&j->recipe, "warmup",
                     fmin(floor(j->recipe.steps * percent / 100), max),
                     "%.0f %% of the steps, at most %.0f", percent, max);
}

void plan_choose_rate(plan_job *j)
{
    const plan_mode *mode = &j->settings->mode;

    if (mode->derives && is_annealed(j)) set_warmup(j);
    if (mode->derives && plan_has(j, "derived_rate")) derive_rate(j);
    if (!mode->derives && plan_choice(j, "rule")->is_fallback) set_table_rate(j);
    if (mode->limits_rate) limit_momentum_rate(j);
}
