/* batch.c — the batch size, the accumulation and the epochs of a run.
 *
 *     the data and the model    the batch size and the epochs of one rank
 *     the workers               the batch size per rank, and up to twice the epochs
 *     a pipeline                micro-batches, large enough for batch normalization
 *     the memory                micro-batches that fit, at the same global batch size
 *
 * plan/recipe/recipe_constants.h has the constants, and bench/defaults measures the result. */

#include "base/text.h"
#include "plan/exchange/form.h"
#include "plan/method/micro_batches.h"
#include "plan/recipe/batch_norm.h"
#include "plan/recipe/scaling.h"
#include "plan/recipe/sparse.h"

#include <inttypes.h>
#include <jansson.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct quantity {
    double value;
    bool is_open;
    char reason[RECIPE_REASON_MAX]; /* empty if the value is not derived */
} quantity;

typedef struct sizes {
    const recipe *recipe;
    double rows, workers;
    quantity batch, accumulate, epochs;
    double given_steps, given_global_batch; /* 0 if the option is not given */
    plan_warnings warnings;
} sizes;

static void set(quantity *q, double value, const char *reason, ...) TALLY_PRINTF(3, 4);

static void set(quantity *q, double value, const char *reason, ...)
{
    char text[RECIPE_REASON_MAX];
    size_t used = strlen(q->reason);
    va_list arguments;

    if (!q->is_open) return;
    q->value = rint(value);
    va_start(arguments, reason);
    vsnprintf(text, sizeof text, reason, arguments);
    va_end(arguments);
    tally_text_append(q->reason, sizeof q->reason, &used, "%s%s", used ? "; " : "",
                      text);
}

static double global_batch(const sizes *z)
{
    return z->accumulate.value > 0 ? z->batch.value * z->accumulate.value * z->workers
                                   : z->rows;
}

static double count_steps(const sizes *z)
{
    if (z->given_steps > 0) return z->given_steps;
    return z->epochs.value *
           ceil(fmax(z->rows - z->recipe->facts->held_out, 1) / global_batch(z));
}

/* ---- one rank ---- */

/* A small data set needs MIN_RUN_STEPS also because the running statistics of batch normalization keep
 * 0.9^steps of their initial values. */
static void set_epochs(sizes *z, double batch)
{
    const recipe *r = z->recipe;
    const bool tunes = r->kind == RECIPE_CLASSIFIER;
    const double min = z->epochs.value,
                 max = tunes ? CLASSIFIER_MAX_EPOCHS : MAX_EPOCHS;
    const double steps = tunes                         ? CLASSIFIER_STEPS
                         : r->has[CAP_proximal_layers] ? NEEDED_STEPS
                                                       : MIN_RUN_STEPS;
    const double budgeted =
        r->settings->mode != PLAN_FIXED ? scaling_budget_epochs(r, min) : min;

    if (z->given_steps > 0) return;
    if (fabs(budgeted - min) > 0) {
        set(&z->epochs, budgeted, "for the %s budget of this model",
            r->has[CAP_tokens] ? "token" : "sample");
        return;
    }
    if (r->kind == RECIPE_LANGUAGE_MODEL) return;
    if (sparse_applies(r))
        set(&z->epochs, sparse_epochs(r, batch, min),
            "few, since rare features overfit");
    else if (plan_is_tabular(r))
        set(&z->epochs,
            fmin(recipe_clamp(TABLE_STEPS * batch / z->rows, TABLE_MIN_EPOCHS, max),
                 ceil(TABLE_MAX_SAMPLES / z->rows)),
            "for about %.0f steps on %.0f rows", TABLE_STEPS, z->rows);
    else
        set(&z->epochs, recipe_clamp(ceil(steps / ceil(z->rows / batch)), min, max),
            "%.0f, or enough for %.0f steps", min, steps);
}

/* ---- the workers ---- */

static double count_samples(const sizes *z)
{
    return z->rows * z->epochs.value;
}

static bool can_resize_batch(const sizes *z)
{
    const bool follows_accumulation =
        z->recipe->settings->mode == PLAN_DERIVED && z->accumulate.value > 0;

    return z->batch.is_open && (z->accumulate.is_open || follows_accumulation) &&
           !(z->given_global_batch > 0) && !(z->given_steps > 0);
}

/* The batches of all workers in a step.  Accumulation enlarges the global batch as more workers do. */
static double count_batches(const sizes *z)
{
    return z->workers * (can_resize_batch(z) ? fmax(z->accumulate.value, 1) : 1);
}

/* Where scaling.c does not apply, the batch grows with the ranks while a run keeps AMPLE_STEPS. */
static void set_batch(sizes *z)
{
    const recipe *r = z->recipe;
    const bool shares_base = plan_is_tabular(r) || r->kind == RECIPE_CLASSIFIER;
    const bool follows_length = r->settings->mode != PLAN_FIXED && can_resize_batch(z);
    double batch =
        shares_base && !follows_length ? RECIPE_SMALL_BATCH : plan_default_batch(r);

    if (z->given_global_batch > 0) return;
    while (follows_length && batch > RECIPE_SMALL_BATCH &&
           count_samples(z) < AMPLE_STEPS * batch * count_batches(z))
        batch /= 2;
    set(&z->batch, fmax(batch, ceil(plan_base_batch(r) / count_batches(z))),
        "a global batch size of at least %.0f, and at least %.0f per rank",
        plan_base_batch(r), batch);
}

/* Reduces the batch size so that the run keeps so many steps. */
static void limit_batch(sizes *z, double steps)
{
    const recipe *r = z->recipe;
    const double max =
        fmax(fmax(SAFE_GROWTH * plan_default_batch(r), plan_base_batch(r)),
             count_samples(z) / steps);
    const double useful = floor(max / (MIN_BATCH_SHARE * plan_default_batch(r)));

    if (z->given_steps > 0 || global_batch(z) <= max) return;
    if (z->workers > useful) z->warnings.useful_workers = (uint64_t)useful;
    if (can_resize_batch(z))
        set(&z->batch,
            fmax(floor(max / count_batches(z)),
                 r->facts->model.needs_batches ? RECIPE_SMALL_BATCH : 1),
            "reduced to a global batch size of about %.0f, which leaves enough steps",
            max);
}

/* More epochs make up for a larger batch, except that a language model would memorize its examples. */
static void add_epochs(sizes *z)
{
    const double epochs = z->epochs.value;
    const double factor = fmin(global_batch(z) / plan_base_batch(z->recipe),
                               AMPLE_STEPS / count_steps(z));
    const double more = floor(fmin(fmin(factor, 2) * epochs, MAX_EPOCHS));

    if (!(z->given_steps > 0) && z->recipe->kind != RECIPE_LANGUAGE_MODEL &&
        more > epochs)
        set(&z->epochs, more, "x %.2g for the larger global batch", more / epochs);
}

/* ---- large batches ---- */

/* A published model has no memory to spare for a batch above the base size. */
static double max_local_batch(const recipe *r)
{
    const double useful = fmin(fmin(AMPLE_USES / r->facts->model.uses, MAX_LOCAL_BATCH),
                               MAX_LOCAL_ACTIVATIONS / r->facts->model.activations);

    return fmax(plan_base_batch(r),
                r->has[CAP_pretrained] || r->kind == RECIPE_CLASSIFIER ? 0 : useful);
}

/* Rounds to 1, 2, ... 8, 10, 12, 14, 16, 20, 24, ...: sizes that fill the tiles of the kernels. */
static double round_batch(double batch)
{
    const double unit = fmax(ldexp(1, ilogb(batch) - 2), 1);

    return unit * rint(batch / unit);
}

/* One rank has no exchange, so fewer uses of a weight make up for its update.  A small data set keeps
 * the base batch, and any job stays well below the critical one. */
static double one_rank_batch(const sizes *z, double critical)
{
    const recipe *r = z->recipe;

    if (r->kind != RECIPE_GENERAL || r->has[CAP_tabular] || sparse_applies(r) ||
        r->settings->mode != PLAN_DERIVED)
        return 0;
    return round_batch(
        fmin(fmin(ONE_RANK_USES / r->facts->model.uses, max_local_batch(r)),
             fmin(z->rows / ONE_RANK_EPOCH_STEPS, critical / 2)));
}

/* The sign of a batch's gradient is against every class that the batch lacks.  Returns the batch size per
 * rank at which a step has two samples of an average class; 0 if the optimizer averages its gradients. */
static double min_sign_batch(const sizes *z)
{
    const recipe *r = z->recipe;
    const double wanted = 2 * r->facts->classes / r->facts->tokens;

    if (!r->has[CAP_batch_signs] || plan_votes(r) || r->has[CAP_pretrained]) return 0;
    return floor(fmin(fmin(wanted, count_samples(z) / MIN_RUN_STEPS) / count_batches(z),
                      max_local_batch(r)));
}

static void set_large_batch(sizes *z)
{
    const recipe *r = z->recipe;
    const double saving = z->epochs.is_open && z->epochs.value > 1
                              ? scaling_optimizer_factor(r, count_samples(z))
                              : 1;
    const double samples = saving * count_samples(z);
    const double critical = scaling_critical_batch(r, samples);
    const double limit = z->epochs.is_open ? scaling_max_batch(r, samples) : critical;
    /* A new transformer loses more by a batch above the critical size than a rank does by a small one. */
    const double max =
        r->learns_attention ? limit : fmax(limit, SAFE_GROWTH * plan_default_batch(r));
    const double batches = count_batches(z),
                 small = MIN_BATCH_SHARE * plan_default_batch(r);
    const double min = r->facts->model.needs_batches
                           ? RECIPE_SMALL_BATCH
                           : fmax(fmin(small / 2, floor(max / batches)), 1);

    if (can_resize_batch(z) && batches > 1)
        set(&z->batch,
            fmax(round_batch(fmin(critical / batches, max_local_batch(r))), min),
            "a global batch size of up to about %.0f needs no more samples than one rank",
            critical);
    else if (can_resize_batch(z) && one_rank_batch(z, critical) > plan_base_batch(r))
        set(&z->batch, one_rank_batch(z, critical),
            "a smaller batch would spend its time on updating the weights");
    else
        set_batch(z);
    if (can_resize_batch(z) && z->batch.value < min_sign_batch(z))
        set(&z->batch, min_sign_batch(z), "raised so that a batch has most classes");
    if (can_resize_batch(z) && r->has[CAP_selects_one_vector] &&
        r->has[CAP_gradient_steps] && z->batch.value < plan_default_batch(r))
        set(&z->batch, plan_default_batch(r),
            "raised, since an update has the gradient of one worker");
    const double useful =
        fmax(MAX_USEFUL_GROWTH * critical, SAFE_GROWTH * plan_default_batch(r));

    if (z->workers * small > useful &&
        ((z->batch.is_open && !r->learns_attention) || global_batch(z) > useful))
        z->warnings.useful_workers = (uint64_t)(useful / small);
}

static void scale_epochs(sizes *z)
{
    const double epochs = z->epochs.value;
    const double factor =
        scaling_sample_factor(z->recipe, count_samples(z), global_batch(z));
    const double scaled = fmin(rint(factor * epochs - EPOCH_ROUNDING), MAX_EPOCHS);

    if (scaled > epochs)
        set(&z->epochs, scaled, "x %.2g for the larger global batch", scaled / epochs);
    else if (factor < 1 && scaled >= 1)
        set(&z->epochs, scaled, "x %.2g for this optimizer", scaled / epochs);
}

/* A table, sparse features and trained weights would overfit in more epochs. */
static void add_epochs_for_method(sizes *z)
{
    const recipe *r = z->recipe;
    const batch_correction method = recipe_correct_batch(r);
    const double epochs = z->epochs.value;
    const double needed =
        fmin(ceil(epochs * method.min_steps / count_steps(z)), MAX_EPOCHS);

    if (method.adds_epochs && needed > epochs && !plan_is_tabular(r) &&
        !sparse_applies(r) && !r->has[CAP_pretrained_weights] &&
        !r->settings->resolved->start)
        set(&z->epochs, needed, "x %.2g, since %s", needed / epochs, method.reason);
}

/* ---- a given global batch size ---- */

/* --global-batch-size decides the batch size per rank, or with that the accumulation. */
static tally_status divide_global_batch(sizes *z)
{
    const double wanted = z->given_global_batch, share = wanted / z->workers;
    const double parts = z->accumulate.value;
    const bool rounds = z->batch.is_open && parts > 0 && share >= parts;

    if (rounds)
        set(&z->batch, round(share / parts), "from --global-batch-size");
    else if (!z->batch.is_open)
        set(&z->accumulate, ceil(share / z->batch.value), "from --global-batch-size");
    if ((uint64_t)global_batch(z) == (uint64_t)wanted) return TALLY_OK;
    if (!rounds)
        return TALLY_FAIL(
            OPTION,
            "--global-batch-size %.0f is not --batch-size x --accumulate x %.0f "
            "worker%s; use a multiple of those that are given",
            wanted, z->workers, tally_text_plural((uint64_t)z->workers));
    z->warnings.wanted_batch = (uint64_t)wanted;
    z->warnings.batches = (uint64_t)(z->workers * parts);
    return TALLY_OK;
}

/* ---- a pipeline ---- */

static void set_micro_batches(sizes *z)
{
    const recipe *r = z->recipe;
    const uint64_t all = (uint64_t)(z->batch.value * z->accumulate.value);
    tally_config o = {.pipeline = r->settings->resolved->pipeline,
                      .batch = (uint64_t)z->batch.value,
                      .accumulate = (uint64_t)z->accumulate.value};

    if (o.pipeline == 1 || !all ||
        !(z->accumulate.is_open || tally_micro_batches_are_default(r->settings)))
        return;
    if (z->batch.is_open && z->accumulate.is_open) tally_micro_batches_divide(&o);
    if (r->facts->model.norm_values)
        o.batch = batch_norm_merged_size(&o, r->facts->model.norm_values);
    z->batch.value = (double)o.batch;
    z->accumulate.value = (double)all / (double)o.batch;
}

/* ---- the memory ---- */

/* The stored options of a resumed run count as given, so only its flags show what the user chose. */
bool plan_may_divide_batch(const settings *s)
{
    if (!s->resume.is_resumed)
        return !plan_is_given(s, "batch") && !plan_is_given(s, "accumulate");
    json_auto_t *flags = s->flags ? json_loads(s->flags, 0, NULL) : NULL;

    return !json_object_get(flags, "batch") && !json_object_get(flags, "accumulate");
}

static void fit_memory(sizes *z)
{
    const uint64_t all = (uint64_t)(z->batch.value * z->accumulate.value);
    uint64_t size = z->recipe->facts->max_micro_batch;

    if (!all || !size || z->batch.value <= (double)size ||
        !plan_may_divide_batch(z->recipe->settings))
        return;
    while (all % size != 0)
        size--;
    z->warnings.divided_batch = all;
    z->batch.is_open = z->accumulate.is_open = true;
    set(&z->batch, (double)size, "divided to fit in memory");
    set(&z->accumulate, (double)all / (double)size,
        "for %" PRIu64 " samples per rank and step", all);
}

/* ---- all rules ---- */

static void derive(sizes *z)
{
    set_epochs(z, plan_base_batch(z->recipe));
    const char *correction = scaling_batch_reason(z->recipe, count_samples(z));

    if (scaling_applies(z->recipe) && !(z->given_steps > 0)) {
        set_large_batch(z);
        scale_epochs(z);
        add_epochs_for_method(z);
    } else {
        set_batch(z);
        limit_batch(z, NEEDED_STEPS);
        add_epochs(z);
    }
    if (correction && can_resize_batch(z) && z->workers > 1)
        set(&z->batch, z->batch.value, "%s", correction);
}

/* Libraries and hand-tuned commands depend on the fixed defaults staying as they are. */
static void apply_fixed(sizes *z)
{
    const recipe *r = z->recipe;

    if (plan_is_tabular(r) || r->kind == RECIPE_CLASSIFIER) {
        if (z->batch.is_open && z->accumulate.is_open) z->accumulate.value = 1;
        set_batch(z);
    }
    if (r->kind != RECIPE_GENERAL || r->has[CAP_proximal_layers])
        set_epochs(z, global_batch(z));
    if (plan_limits_batch(r)) limit_batch(z, MIN_RUN_STEPS);
}

static tally_status apply_rules(sizes *z)
{
    const recipe *r = z->recipe;

    if (z->given_global_batch > 0 && !r->facts->only_evaluates &&
        plan_choice(r, "global_batch")->read)
        TALLY_TRY(divide_global_batch(z));
    if (z->rows > 0 && r->settings->mode != PLAN_FIXED)
        derive(z);
    else if (z->rows > 0)
        apply_fixed(z);
    set_micro_batches(z);
    return TALLY_OK;
}

/* An open batch is whole until set_micro_batches divides it. */
static sizes sizes_of(const recipe *r)
{
    const settings *s = r->settings;
    const tally_config *o = s->resolved;
    sizes z = {.recipe = r,
               .rows = r->facts->rows,
               .workers = r->workers,
               .given_steps = (double)o->steps,
               .given_global_batch = (double)o->global_batch};

    z.batch = (quantity){(double)o->batch, .is_open = !plan_is_given(s, "batch")};
    z.accumulate =
        (quantity){(double)o->accumulate, .is_open = !plan_is_given(s, "accumulate")};
    z.epochs = (quantity){(double)o->epochs, .is_open = !plan_is_given(s, "epochs")};
    if (z.batch.is_open && z.accumulate.is_open &&
        (o->accumulate || o->global_batch || s->mode != PLAN_FIXED)) {
        z.batch.value *= fmax(z.accumulate.value, 1);
        z.accumulate.value = 1;
    }
    return z;
}

/* The batch size follows given epochs and accumulation, but derived ones follow the batch size.  A command
 * that repeats these values as a run has printed them therefore takes the sizes of that run. */
static void keep_if_restated(sizes *z, bool opens_epochs, bool opens_accumulation)
{
    sizes other = sizes_of(z->recipe);

    if ((opens_epochs && z->epochs.is_open) ||
        (opens_accumulation && z->accumulate.is_open))
        return;
    if (opens_epochs)
        other.epochs =
            (quantity){tally_settings_implied_number(z->recipe->settings, "epochs"),
                       .is_open = true};
    if (opens_accumulation) other.accumulate = (quantity){1, .is_open = true};
    if (apply_rules(&other)) {
        tally_error_clear();
        return;
    }
    if ((opens_epochs && fabs(other.epochs.value - z->epochs.value) > 0) ||
        (opens_accumulation && fabs(other.accumulate.value - z->accumulate.value) > 0))
        return;
    if (!z->epochs.is_open) other.epochs = z->epochs;
    if (!z->accumulate.is_open) other.accumulate = z->accumulate;
    *z = other;
}

/* A pipeline divides a given batch too. */
static tally_status store(settings *s, const char *name, const quantity *q,
                          uint64_t before)
{
    char text[24];

    if (!q->reason[0] && (uint64_t)q->value == before) return TALLY_OK;
    snprintf(text, sizeof text, "%" PRIu64, (uint64_t)q->value);
    return tally_derived_apply(
        s, (derived_value){name, text,
                           q->reason[0] ? q->reason : "from the batch of a rank"});
}

tally_status plan_choose_batch(recipe *r)
{
    settings *s = r->settings;
    sizes z = sizes_of(r);

    TALLY_TRY(apply_rules(&z));
    if (s->mode == PLAN_DERIVED && z.batch.is_open) {
        keep_if_restated(&z, true, false);
        keep_if_restated(&z, false, true);
        keep_if_restated(&z, true, true);
    }
    fit_memory(&z);
    s->warnings = z.warnings;
    r->steps = count_steps(&z);
    r->global_batch = global_batch(&z);
    if (z.warnings.wanted_batch)
        TALLY_TRY(store(s, "global_batch", &(quantity){.value = global_batch(&z)}, 0));
    TALLY_TRY(store(s, "batch", &z.batch, s->resolved->batch));
    TALLY_TRY(store(s, "accumulate", &z.accumulate, s->resolved->accumulate));
    return store(s, "epochs", &z.epochs, s->resolved->epochs);
}
