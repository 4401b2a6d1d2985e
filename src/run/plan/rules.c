/* rules.c — the rules of the recipe.
 *
 *     the data and the model    the base: batch size, epochs, learning rate, weight decay
 *     the ranks                 the batch size per rank, and up to twice the epochs
 *     the strategy              a factor of the learning rate; the length and density of rounds
 *
 * docs/training/defaults.md states them, and bench/defaults measures the result. */

#include "base/text.h"
#include "kernels/vector/elementary.h"
#include "run/internals.h"
#include "run/plan/messages.h"
#include "run/plan/recipe.h"
#include "run/setup/batch_norm.h"
#include "run/setup/transfer.h"
#include "train/observer.h"
#include "train/server/consistency/consistency.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

enum { SMALL_BATCH = 8, BASE_BATCH = 32, MAX_TABLE_BATCH = 1024, MAX_EPOCHS = 100 };

/* The batch grows with the ranks while a run keeps AMPLE_STEPS, and falls below SMALL_BATCH per
 * rank rather than leave fewer than NEEDED_STEPS. */
enum { MIN_STEPS = 100, NEEDED_STEPS = 500, AMPLE_STEPS = 2000 };

static double clamp(double x, double min, double max)
{
    return fmin(fmax(x, min), max);
}

static bool has(const recipe_job *j, const char *word)
{
    return tally_selection_has(j->selection, word);
}

/* Under any other schedule the learning rate does not depend on the length of the run, which can
 * then be extended as if it had been planned so. */
static bool is_annealed(const recipe_job *j)
{
    return has(j, "annealing");
}

/* ---- the base: what one rank would do ---- */

static bool is_tabular(const recipe_job *j)
{
    return j->kind == RECIPE_TABLE || j->kind == RECIPE_HEAD;
}

static double base_batch(const recipe_job *j)
{
    enum { EPOCH_STEPS = 1000 };

    double batch = j->default_batch;

    while (is_tabular(j) && batch < MAX_TABLE_BATCH && j->rows > batch * EPOCH_STEPS)
        batch *= 2;
    return batch;
}

/* A small data set needs MIN_STEPS also because the running statistics of batch normalization keep
 * 0.9^steps of their initial values. */
static void set_epochs(recipe_job *j, double batch)
{
    enum { TABLE_STEPS = 3000, MIN_TABLE_EPOCHS = 10, MAX_TABLE_SAMPLES = 30000000 };

    enum { TUNING_STEPS = 150, MAX_TUNING_EPOCHS = 30 };

    const bool tunes = j->kind == RECIPE_CLASSIFIER;
    const double min = recipe_get(j, "epochs"),
                 max = tunes ? MAX_TUNING_EPOCHS : MAX_EPOCHS;
    const double steps = tunes                       ? TUNING_STEPS
                         : has(j, "proximal_layers") ? NEEDED_STEPS
                                                     : MIN_STEPS;

    if (j->run->options->steps || j->kind == RECIPE_LANGUAGE_MODEL) return;
    if (is_tabular(j))
        recipe_set(j, "epochs",
                   fmin(clamp(TABLE_STEPS * batch / j->rows, MIN_TABLE_EPOCHS, max),
                        ceil(MAX_TABLE_SAMPLES / j->rows)),
                   "for about %d steps on %.0f rows", TABLE_STEPS, j->rows);
    else
        recipe_set(j, "epochs", clamp(ceil(steps / ceil(j->rows / batch)), min, max),
                   "%.0f, or enough for %.0f steps", min, steps);
}

/* Adam moves every input weight by the learning rate, so wide tables get a lower one.  The decay
 * falls with the rows as the weight of a prior does.  It keeps the final weights from overfitting a
 * small, noisy table, but would cripple a model with few weights, so only the default model has it. */
static void set_table_rate(recipe_job *j)
{
    const double root = sqrt(j->features);

    recipe_set(j, "rate", (has(j, "linear_model") ? 0.1 : 0.01) * fmin(1, 10 / root),
               "for a table of %.0f features", j->features);
    if (tally_selection_option(j->selection, "model")->implied_by)
        recipe_set(j, "rule.decay", fmin(400 * root / j->rows, 5),
                   "weight decay 400 sqrt(features) / rows");
}

/* Steps of that size in random directions move a weight by 5 times its initial scale.  Attention
 * is unstable above a rate that falls with the width itself, and is lower after a short warm-up. */
static void set_network_rate(recipe_job *j)
{
    const recipe_model model = recipe_model_of(j);
    const double length = is_annealed(j) ? recipe_steps(j) : 10000;
    const double steps = clamp(length, NEEDED_STEPS, 50000);
    const double stable =
        (is_annealed(j) ? clamp(length / 800, 0.2, 1) : 0.2) / model.fan_in;
    const double max = model.is_transformer ? fmin(stable, 0.02) : 0.02;

    recipe_set(j, "rate", fmin(5 / sqrt(model.fan_in * steps), max),
               "5 / sqrt(fan-in %.0f x %.0f steps), at most %.2g", model.fan_in, steps,
               max);
}

static void scale_rate(recipe_job *j, double factor, const char *cause)
{
    if (fabs(factor - 1) > 0.05)
        recipe_set(j, "rate", factor * recipe_get(j, "rate"), "x %.2g for %s", factor,
                   cause);
}

/* A published model declares its rate.  A new head starts from random weights, and needs the rate
 * of training from scratch. */
static void set_tuning_rate(recipe_job *j)
{
    const double rate = recipe_get(j, "rate");

    recipe_set(j, "rate", rate, "%g for fine-tuning this model", rate);
    if (j->kind != RECIPE_CLASSIFIER) return;
    const double width = recipe_model_of(j).width;

    if (has(j, "text_encoder") && !has(j, "adapter"))
        scale_rate(j, clamp(768 / width, 0.5, 4), "its width");
    const double head = sqrt((double)j->run->source.classes /
                             (width * fmax(recipe_steps(j), MIN_STEPS)));

    if (run_gets_new_head(j->run))
        recipe_set(
            j, "rule.output_ratio", clamp(head / recipe_get(j, "rate"), 1, 400),
            "the new head has the learning rate sqrt(classes / (fan-in x steps))");
}

/* ---- the ranks ---- */

static double count_samples(const recipe_job *j)
{
    return j->rows * recipe_get(j, "epochs");
}

/* Any job tolerates four times the batch of one rank. */
static double max_global_batch(const recipe_job *j, double steps)
{
    return fmax(fmax(4 * j->default_batch, base_batch(j)), count_samples(j) / steps);
}

static bool can_resize_batch(const recipe_job *j)
{
    return recipe_is_open(j, "batch") && recipe_is_open(j, "accumulate") &&
           !j->run->options->global_batch && !j->run->options->steps;
}

/* Below a quarter of the usual batch, a rank spends its time on the update and the exchange. */
static void limit_batch(recipe_job *j, double steps)
{
    const tally_run *run = j->run;
    const double max = max_global_batch(j, steps),
                 useful = floor(4 * max / j->default_batch);

    if (run->options->steps || recipe_global_batch(j) <= max) return;
    if (j->workers > useful) j->notes->useful_workers = (uint64_t)useful;
    if (!can_resize_batch(j)) return;
    const uint64_t min = run_batch_norm_min_batch(run->options->model, &run->source);

    recipe_set(
        j, "batch", fmax(floor(max / j->workers), min > 1 ? SMALL_BATCH : 1),
        "reduced to a global batch size of about %.0f, which leaves enough steps", max);
}

static void set_batch(recipe_job *j)
{
    const bool shares_base = is_tabular(j) || j->kind == RECIPE_CLASSIFIER;
    const bool follows_length = j->mode.derives && can_resize_batch(j);
    double batch = shares_base && !follows_length ? SMALL_BATCH : j->default_batch;

    if (j->run->options->global_batch) return;
    while (follows_length && batch > SMALL_BATCH &&
           count_samples(j) < AMPLE_STEPS * batch * j->workers)
        batch /= 2;
    recipe_set(j, "batch", fmax(batch, ceil(base_batch(j) / j->workers)),
               "a global batch size of at least %.0f, and at least %.0f per rank",
               base_batch(j), batch);
}

/* A language model would memorize its examples. */
static void add_epochs(recipe_job *j)
{
    const double epochs = recipe_get(j, "epochs");
    const double factor =
        fmin(recipe_global_batch(j) / base_batch(j), AMPLE_STEPS / recipe_steps(j));
    const double more = floor(fmin(fmin(factor, 2) * epochs, MAX_EPOCHS));

    if (!j->run->options->steps && j->kind != RECIPE_LANGUAGE_MODEL && more > epochs)
        recipe_set(j, "epochs", more, "x %.2g for the larger global batch",
                   more / epochs);
}

/* --global-batch-size decides the batch size per rank, or with that the accumulation. */
static tally_status divide_global_batch(recipe_job *j)
{
    tally_config *o = ((settings *)j->run->config)->resolved;
    const double wanted = (double)o->global_batch, share = wanted / j->workers;
    const double parts = recipe_is_open(j, "accumulate") ? 1 : (double)o->accumulate;
    const bool rounds = recipe_is_open(j, "batch") && parts > 0 && share >= parts;

    if (rounds)
        recipe_set(j, "batch", round(share / parts), "from --global-batch-size");
    else if (!recipe_is_open(j, "batch"))
        recipe_set(j, "accumulate", ceil(share / (double)o->batch),
                   "from --global-batch-size");
    TALLY_TRY(j->status);
    const uint64_t actual = (uint64_t)recipe_global_batch(j);

    if (actual == o->global_batch) return TALLY_OK;
    if (!rounds)
        return TALLY_FAIL(
            OPTION,
            "--global-batch-size %.0f is not --batch-size x --accumulate x %.0f "
            "worker%s; use a multiple of those that are given",
            wanted, j->workers, tally_text_plural((uint64_t)j->workers));
    run_warn(
        j->run,
        "--global-batch-size %.0f is no multiple of %.0f batches per step; using %" PRIu64,
        wanted, j->workers * parts, actual);
    o->global_batch = actual;
    return TALLY_OK;
}

/* ---- the strategy ---- */

/* A sign moves a weight by the whole learning rate, and Adam by about a third of it; by
 * less in a long run, whose gradients become small. */
static void adapt_to_signs(recipe_job *j)
{
    const double factor =
        is_annealed(j) ? clamp(10 / sqrt(recipe_steps(j)), 0.1, 0.3) : 0.3;

    scale_rate(j, factor, "sign updates");
    if (recipe_get(j, "rule.decay") > 0)
        recipe_set(j, "rule.decay", recipe_get(j, "rule.decay") / factor,
                   "/ %.2g for sign updates", factor);
}

/* Staleness acts as momentum (Mitliagkas et al., arXiv:1605.09774), and the stable rate falls in
 * proportion to it (Zhang et al., arXiv:1511.05950).  Fine-tuning is far below that limit, and
 * only follows the smaller batch of an update. */
static void adapt_to_staleness(recipe_job *j)
{
    const double pushes = j->workers * fmax(recipe_get(j, "trainer.in_flight"), 1);

    if (pushes < 2) return;
    scale_rate(j, 1 / (has(j, "pretrained_weights") ? sqrt(pushes) : pushes),
               "stale gradients");
    recipe_set(j, "rule.beta1", 0, "no momentum, since gradients are stale");
}

/* A step is several updates with smaller batches.  Adam's rate follows the square root of the batch
 * size, and its momentum averages as many samples as before (Malladi et al., arXiv:2205.10287).
 * Training from random weights is near the limit of stability, which staleness lowers.  A short
 * second moment reduces the steps as soon as the gradients oscillate. */
static void adapt_to_lookahead(recipe_job *j)
{
    const double batches = j->workers * fmax(recipe_get(j, "trainer.in_flight"), 1);
    const double updates =
        batches / (double)tally_lookahead_pushes(
                      (uint64_t)recipe_get(j, "consistency.pushes"), (uint64_t)batches);

    if (updates <= 1) return;
    scale_rate(j, tally_math_pow(updates, has(j, "pretrained_weights") ? -0.5 : -0.75),
               "several stale updates per step");
    recipe_set(j, "rule.beta1", 1 - 0.1 / updates,
               "more momentum for %.2g updates per step", updates);
    recipe_set(j, "rule.beta2", 0.95,
               "a short second moment, since gradients are stale");
}

/* Each reply replaces a worker's weights, which outdates its moments. */
static void shorten_moments(recipe_job *j)
{
    if (j->workers < 2) return;
    recipe_set(j, "rule.beta1", 0.8, "less momentum for asynchronous rounds");
    recipe_set(j, "rule.beta2", 0.95, "a short second moment");
}

/* Outer momentum needs many rounds to correct its overshoot, and error feedback to send what it
 * holds.  In very few rounds, a rank keeps all that it has not sent.  With a round length of their
 * own, the user or --strategy auto has decided what the link can carry. */
static void adapt_rounds(recipe_job *j, double steps)
{
    enum { MIN_ROUND_STEPS = 15, FEW_ROUNDS = 30 };

    const double every = fmax(floor(steps / FEW_ROUNDS), MIN_ROUND_STEPS);

    if (every < recipe_get(j, "mix.every"))
        recipe_set(j, "mix.every", every, "shorter rounds for %.0f steps", steps);
    const double rounds = ceil(steps / recipe_get(j, "mix.every"));
    const double momentum = fmax(1 - 100 / rounds, 0.5),
                 density = fmin(8 / rounds, 0.05);

    if (momentum < recipe_get(j, "outer.beta"))
        recipe_set(j, "outer.beta", momentum, "less momentum for %.0f rounds", rounds);
    if (!recipe_is_open(j, "mix.every")) return;
    if (density > recipe_get(j, "codec.k"))
        recipe_set(j, "codec.k", density, "a higher density for %.0f rounds", rounds);
    if (rounds >= FEW_ROUNDS || !recipe_is_open(j, "mix.residual")) return;
    recipe_set(j, "mix.residual", 1, "unsent updates stay for %.0f rounds", rounds);
    if (recipe_get(j, "exchange.decay") > 0)
        recipe_set(j, "exchange.decay", 1, "unsent updates stay for %.0f rounds",
                   rounds);
}

/* ---- the whole recipe ---- */

static void derive_rate(recipe_job *j)
{
    const bool tunes = has(j, "pretrained_weights");
    const double growth = recipe_global_batch(j) / fmax(base_batch(j), BASE_BATCH);

    if (tunes) {
        set_tuning_rate(j);
        scale_rate(j, clamp(sqrt(growth), 1, 2), "the larger global batch");
    } else if (j->kind == RECIPE_TABLE ||
               (has(j, "tabular") && has(j, "linear_model"))) {
        set_table_rate(j);
    } else {
        set_network_rate(j);
        if (j->run->options->start) scale_rate(j, 0.2, "trained initial weights");
    }
    if (!tunes && has(j, "sign_updates")) adapt_to_signs(j);
    if (has(j, "update_per_push")) adapt_to_staleness(j);
    if (has(j, "predicted_weights")) adapt_to_lookahead(j);
    if (has(j, "asynchronous_rounds")) shorten_moments(j);
}

static void derive(recipe_job *j)
{
    const double implied_warmup =
        strtod(tally_selection_option(j->selection, "warmup")->value, NULL);
    const double max_warmup = implied_warmup > 0 ? implied_warmup : 1000;
    const double percent = implied_warmup > 0 ? 10 : 20;

    set_epochs(j, base_batch(j));
    set_batch(j);
    limit_batch(j, NEEDED_STEPS);
    add_epochs(j);
    if (is_annealed(j))
        recipe_set(j, "warmup",
                   fmin(floor(recipe_steps(j) * percent / 100), max_warmup),
                   "%.0f %% of the steps, at most %.0f", percent, max_warmup);
    if (has(j, "derived_rate")) derive_rate(j);
    if (!tally_selection_option(j->selection, "mix")->strategy) return;
    adapt_rounds(j, recipe_steps(j));
    if (recipe_is_open(j, "mix.every") && !has(j, "pretrained_weights") &&
        !has(j, "groups"))
        scale_rate(j, fmin(sqrt(recipe_global_batch(j) / j->workers / SMALL_BATCH), 1),
                   "small local batches");
}

/* Libraries and hand-tuned commands depend on these staying as they are. */
static void apply_fixed(recipe_job *j)
{
    if (is_tabular(j) || j->kind == RECIPE_CLASSIFIER) set_batch(j);
    if (j->kind != RECIPE_GENERAL || has(j, "proximal_layers"))
        set_epochs(j, recipe_global_batch(j));
    if (tally_selection_option(j->selection, "rule")->is_fallback) set_table_rate(j);
}

/* The curvature of the first layer grows with the number of standardized inputs. */
static void limit_momentum_rate(recipe_job *j)
{
    const double sharing = has(j, "local_steps") ? 1 : j->workers;
    const double batch = recipe_global_batch(j) / j->workers * sharing;

    if (!has(j, "tokens") && !has(j, "sparse_features") && j->kind == RECIPE_GENERAL)
        scale_rate(j, clamp(4 * fmax(batch, BASE_BATCH) / j->features, 0.1, 1),
                   "momentum on many input features");
}

tally_status recipe_apply(tally_run *run)
{
    recipe_job j = recipe_job_of(run);

    if (run->options->global_batch && !run->like &&
        tally_selection_option(j.selection, "global_batch")->read)
        TALLY_TRY(divide_global_batch(&j));
    if (run->source.train_count == 0) return TALLY_OK;
    if (j.mode.derives)
        derive(&j);
    else
        apply_fixed(&j);
    if (j.mode.limits_batch) limit_batch(&j, MIN_STEPS);
    if (j.mode.limits_rate) limit_momentum_rate(&j);
    recipe_choose_messages(&j);
    return j.status;
}

tally_status recipe_adapt_rounds(tally_run *run, uint64_t steps)
{
    recipe_notes notes = {0};
    recipe_job j = {.run = run,
                    .selection = &((const settings *)run->config)->selection,
                    .notes = &notes};

    if (tally_selection_option(j.selection, "mix")->strategy)
        adapt_rounds(&j, (double)steps);
    return j.status;
}

void recipe_warn(const tally_run *run)
{
    const uint64_t useful = run_internals_of(run)->recipe.useful_workers;

    if (run->resume || run->like) return;
    if (run->options->recipe == RECIPE_DERIVED &&
        !tally_selection_has(&((const settings *)run->config)->selection,
                             "parallel_admm") &&
        !((const settings *)run->config)->recipe.derives)
        run_warn(
            run,
            "--recipe derived has no effect: it is for supervised training with an optimizer");
    if (useful)
        run_warn(run,
                 "this job is too small for %d ranks: it has %" PRIu64
                 " step%s with a batch size of %" PRIu64
                 " per rank, and may end with a worse model; use at most %" PRIu64
                 " ranks, or more data or epochs",
                 run->comm->size, run->steps, tally_text_plural(run->steps),
                 run->sampler.batch, useful * run->options->pipeline);
}
