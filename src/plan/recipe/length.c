/* length.c — lets the validation set choose the length of a table's run.
 *
 *     sparse features   cycles of one epoch, since one more can turn a gain into overfitting
 *     dense features    a short cycle, and then one of the expected length
 *
 * The plan sets the cycles and their limit, and run/training/cycles.c chooses among them. */

#include "data/holdout.h"
#include "plan/recipe/sparse.h"

#include <math.h>

static bool is_length_open(const recipe *r)
{
    const settings *s = r->settings;

    if (recipe_given(r, "schedule.restart").at &&
        recipe_number(r, "schedule.restart") < 1)
        return false;
    return s->mode == PLAN_DERIVED && r->kind == RECIPE_TABLE &&
           !r->facts->only_evaluates && !r->facts->model.norm.values &&
           !plan_is_given(s, "epochs") && !s->resolved->steps &&
           !s->resolved->early_stop && r->has[CAP_annealing];
}

/* Whether a table may overfit in spite of its weight decay. */
static bool may_overfit(const recipe *r)
{
    return sparse_applies(r) ||
           r->facts->rows < AMPLE_ROWS_PER_FEATURE * r->facts->features;
}

/* Returns the rows that are held out; negative if there is no validation set. */
static double hold_out(recipe *r, const char *reason)
{
    const plan_facts *f = r->facts;

    if (f->held_out > 0 || f->has_validation_files) return f->held_out;
    if (!may_overfit(r) || f->order.fixes_holdout ||
        plan_is_given(r->settings, "validate") || f->rows < TALLY_HOLDOUT_ROWS_LEAST)
        return -1;
    const double share = recipe_round(recipe_clamp(
        VALIDATION_ROWS / f->rows, MIN_VALIDATION_SHARE, MAX_VALIDATION_SHARE));

    recipe_set(r, "validate", share, "%s", reason);
    return (double)tally_holdout_count(share, (uint64_t)f->rows);
}

/* Overfitting begins later with more rows for each feature. */
static double short_share(const plan_facts *f)
{
    return recipe_clamp(f->rows / f->features, CYCLE_MIN_ROWS, CYCLE_MAX_ROWS) /
           CYCLE_DIVISOR;
}

/* These trainers fit a small table exactly, so its own rows cannot calibrate them.  The penalty in pdADMM's recipe
 * prevents that, except up to two rows per feature, where even a linear model separates any labels. */
static bool needs_calibration_rows(const recipe *r)
{
    return r->has[CAP_calibration] && r->has[CAP_tabular] &&
           r->has[CAP_log_likelihood] && !r->settings->resume.is_resumed &&
           !r->facts->only_evaluates &&
           r->settings->resolved->recipe != RECIPE_MANUAL &&
           (!plan_has_admm_recipe(r) || r->facts->rows <= 2 * r->facts->features);
}

void plan_choose_length(recipe *r)
{
    const double rows = r->facts->rows;

    if (needs_calibration_rows(r)) hold_out(r, "to calibrate the probabilities");
    if (!is_length_open(r) || 2 * rows > TABLE_MAX_SAMPLES) return;
    const double held_out = hold_out(r, "to choose the length of the run");

    if (held_out < 0) return;
    const double expected = (double)r->settings->resolved->epochs;
    const double epoch = ceil((rows - held_out) / r->global_batch);
    const double min = ceil(MIN_RUN_STEPS / epoch);
    const bool is_sparse = sparse_applies(r);
    const double first =
        is_sparse ? expected : fmax(min, rint(expected * short_share(r->facts)));
    const double later =
        is_sparse
            ? fmin(fmax(min, ceil(NEEDED_STEPS * plan_base_batch(r) / rows)), first)
            : expected;
    const double limit =
        first + later * (is_sparse
                             ? fmin(SPARSE_MAX_CYCLES - 1,
                                    floor((TABLE_MAX_SAMPLES / rows - first) / later))
                             : 1);

    if (is_sparse ? limit <= first : first > later / 2) return;
    recipe_set_count(r, "warmup", fmin(floor(first * epoch * WARMUP_SHARE), MAX_WARMUP),
                     "%.0f %% of the first cycle, at most %.0f", 100 * WARMUP_SHARE,
                     MAX_WARMUP);
    const double decay = fmax(first * epoch - (double)r->settings->resolved->warmup,
                              floor(first * epoch / 2));

    recipe_set_count(r, "schedule.restart", decay,
                     "validation chooses among the cycles");
    recipe_set_count(r, "schedule.cycle", later * epoch, "later cycles of %.0f epochs",
                     later);
    recipe_set_count(r, "epochs", limit,
                     "a limit, within which validation chooses the length");
    r->settings->has_epoch_limit = true;
}
