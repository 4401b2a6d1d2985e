/* fairness.c — the flags that make rows comparable, and one recipe for all of them.
 *
 * With --same-recipe, every row gets the recipe of all-reduce on the job's ranks, or in bench scaling
 * that of one host.  An entry's own options win.  The vote keeps its optimizer and learning rate, and
 * ADMM and layerwise keep their whole recipe. */

#include "tools/bench/fairness/fairness.h"

#include "plan/plan.h"
#include "tools/bench/runner/runner.h"
#include "tools/bench/runner/subset.h"
#include "tools/console/sizes.h"
#include "tools/tune/tune.h"
#include "train/trainer.h"

#include <stdlib.h>
#include <string.h>

/* A row does not take an option of the recipe if its entry gives one of `unless`. */
static const struct {
    const char *name, *unless;
} shared[] = {
    {"global_batch", "global_batch batch"},
    {"rule",         "rule"              },
    {"rate",         "rule rate"         },
    {"schedule",     "schedule"          },
    {"warmup",       "warmup"            },
    {"clip",         "clip"              },
    {"epochs",       "epochs steps"      },
    {"steps",        "epochs steps"      },
    {"augment",      "augment"           },
    {"validate",     "validate"          },
};

enum { SHARED = sizeof shared / sizeof *shared, MAX_TRIALS = 10000 };

tally_status bench_fairness_read(bench_fairness *f)
{
    tune_plan plan = {0};

    TALLY_TRY(
        cli_sizes_count("rounds", f->round_text, 1, BENCH_MAX_ROUNDS, &f->rounds));
    if (f->vary[0] && !f->trial_text)
        return TALLY_FAIL(OPTION,
                          "--vary needs --trials N, the number of trials for each row");
    for (size_t i = 0; f->vary[i]; i++)
        TALLY_TRY(tune_settings_vary(&plan, f->vary[i]));
    return cli_sizes_count("trials", f->trial_text, 2, MAX_TRIALS, &f->trials);
}

/* ---- one recipe ---- */

static tally_status read_recipe(tally_comm *c, tally_run *run, void *context)
{
    bench_recipe *r = context;

    static_assert(sizeof r->values == SHARED * sizeof *r->values,
                  "a value for each option");
    TALLY_TRY(bench_candidate_open_run(r->source, c, 0, NULL, run));
    tally_config options = *run->options;
    tally_status status = TALLY_OK;

    if (!tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE))
        status = TALLY_FAIL(OPTION,
                            "--same-recipe needs an optimizer, but trainer %s has none",
                            run->trainer->about.name);
    options.global_batch =
        options.accumulate ? run->sampler.batch * (uint64_t)run->workers : 0;
    for (size_t i = 0; !status && i < SHARED; i++)
        status = tally_option_print(tally_settings_option(shared[i].name), &options,
                                    r->values[i], sizeof r->values[i]);
    return tally_agree(c, status);
}

tally_status bench_recipe_derive(bench_recipe *r, tally_comm *c, int hosts,
                                 cli_failure *failure)
{
    TALLY_TRY(bench_subset_run(c, hosts, failure, read_recipe, r));
    return comm_broadcast(c, 0, r->values, sizeof r->values);
}

static bool entry_gives(const bench_candidate *x, const char *options)
{
    const settings *s = &x->given;

    for (size_t i = x->entry.first; i < x->entry.first + x->entry.count; i++)
        if (!strchr(s->at[i].name, '.') &&
            tally_config_field_is_of(s->at[i].name, options))
            return true;
    return false;
}

static bool is_not_batch(const char *name)
{
    return strcmp(name, "batch") != 0;
}

/* Under the vote, Muon gets signs=true only when its run is planned. */
static bool optimizer_sends_signs(const bench_candidate *x)
{
    const tally_selection *s = &x->given.selection;

    return tally_selection_has(s, "sign_updates") ||
           (tally_selection_has(s, "signs_only") &&
            tally_selection_has(s, "orthogonal_updates"));
}

/* The signs of the vote come from its optimizer, so it keeps that and its learning rate. */
static tally_status copy_with_recipe(const bench_candidate *x, const bench_recipe *r,
                                     settings *to)
{
    const bool keeps_optimizer =
        optimizer_sends_signs(x) && !optimizer_sends_signs(r->source);

    TALLY_TRY(tally_settings_copy(
        to, &x->given,
        entry_gives(x, "batch") || !x->given.resolved->accumulate ? NULL
                                                                  : is_not_batch));
    to->complete_specs =
        keeps_optimizer || entry_gives(x, "rule") ? "schedule" : "schedule rule";
    for (size_t i = 0; i < SHARED; i++)
        if (r->values[i][0] && !entry_gives(x, shared[i].unless) &&
            !(keeps_optimizer && tally_config_field_is_of(shared[i].name, "rule rate")))
            TALLY_TRY(tally_settings_set(to, shared[i].name, r->values[i]));
    return TALLY_OK;
}

/* ---- a row ---- */

/* r: NULL if the row derives its own recipe. */
static tally_status adjust(bench_row *row, const bench_recipe *r)
{
    const bench_candidate *x = row->candidate;

    row->adjusted = calloc(1, sizeof *row->adjusted);
    if (!row->adjusted)
        return TALLY_FAIL(MEMORY, "no memory for the options of %s", row->name);
    settings *to = &row->adjusted->given;

    row->candidate = row->adjusted;
    TALLY_TRY(
        r && tally_trainer_spec_has(x->given.resolved->trainer, TALLY_STEPS_BY_RULE)
            ? copy_with_recipe(x, r, to)
            : tally_settings_copy(to, &x->given, NULL));
    TALLY_TRY(bench_keep_recipe(to));
    return plan_resolve(to);
}

tally_status bench_row_prepare(bench_row *row, const bench_fairness *f,
                               const bench_recipe *r, tally_comm *c)
{
    if (row->adjusted || row->candidate->refusal || !(f->same_recipe || f->trials))
        return TALLY_OK;
    TALLY_TRY(tally_agree(c, adjust(row, f->same_recipe ? r : NULL)));
    return f->trials ? bench_row_tune(row, f, c) : TALLY_OK;
}
