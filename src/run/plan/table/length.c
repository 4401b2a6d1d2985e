/* length.c — lets the validation set choose the length of a table's run.
 *
 *     sparse features   cycles of one epoch, since one more can turn a gain into overfitting
 *     dense features    a short cycle, and then one of the expected length
 *
 * The plan sets the cycles and their limit, and run/training/cycles.c chooses among them. */

#include "run/plan/table/length.h"

#include "data/holdout.h"
#include "run/plan/sparse.h"

#include <math.h>

static bool is_length_open(const plan_job *j)
{
    const settings *s = j->settings;
    const recipe *r = &j->recipe;

    if (r->given(r, "schedule.restart").at && r->get(r, "schedule.restart") < 1)
        return false;
    return s->mode.derives_anew && j->kind == RECIPE_TABLE &&
           !j->facts->only_evaluates && !j->facts->model.norm.values &&
           !plan_is_given(s, "epochs") && !s->resolved->steps &&
           !s->resolved->early_stop && plan_has(j, "annealing");
}

/* Whether a table may overfit in spite of its weight decay. */
static bool may_overfit(const plan_job *j)
{
    return sparse_applies(j) ||
           j->facts->rows < AMPLE_ROWS_PER_FEATURE * j->facts->features;
}

/* Returns the rows that are held out; negative if there is no validation set. */
static double hold_out(plan_job *j)
{
    const plan_facts *f = j->facts;

    if (f->held_out > 0 || f->has_validation_files) return f->held_out;
    if (!may_overfit(j) || f->order.fixes_holdout ||
        plan_is_given(j->settings, "validate") || f->rows < TALLY_HOLDOUT_ROWS_LEAST)
        return -1;
    recipe_set(&j->recipe, "validate",
               recipe_clamp(VALIDATION_ROWS / f->rows, MIN_VALIDATION_SHARE,
                            MAX_VALIDATION_SHARE),
               "to choose the length of the run");
    return (double)tally_holdout_count(j->recipe.get(&j->recipe, "validate"),
                                       (uint64_t)f->rows);
}

/* Overfitting begins later with more rows for each feature. */
static double short_share(const plan_facts *f)
{
    return recipe_clamp(f->rows / f->features, CYCLE_MIN_ROWS, CYCLE_MAX_ROWS) /
           CYCLE_DIVISOR;
}

void plan_choose_length(plan_job *j)
{
    recipe *r = &j->recipe;
    const double rows = j->facts->rows;

    if (!is_length_open(j) || 2 * rows > TABLE_MAX_SAMPLES) return;
    const double held_out = hold_out(j);

    if (held_out < 0) return;
    const double expected = r->get(r, "epochs");
    const double epoch = ceil((rows - held_out) / (r->batch * r->workers));
    const double min = ceil(MIN_RUN_STEPS / epoch);
    const bool is_sparse = sparse_applies(j);
    const double first =
        is_sparse ? expected : fmax(min, rint(expected * short_share(j->facts)));
    const double later =
        is_sparse
            ? fmin(fmax(min, ceil(NEEDED_STEPS * plan_base_batch(j) / rows)), first)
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
    const double decay =
        fmax(first * epoch - r->get(r, "warmup"), floor(first * epoch / 2));

    recipe_set_count(r, "schedule.restart", decay,
                     "validation chooses among the cycles");
    recipe_set_count(r, "schedule.cycle", later * epoch, "later cycles of %.0f epochs",
                     later);
    recipe_set_count(r, "epochs", limit,
                     "a limit, within which validation chooses the length");
    j->settings->mode.has_epoch_limit = true;
}
