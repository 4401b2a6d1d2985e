/* candidate.c — an entry of `tally bench train --compare`: its options, and its runs.
 *
 * The recipe depends on the length of a run.  So without --steps a run is planned in full, as
 * by `tally train`, and stopped once it has been measured. */

#include "tools/bench/candidate.h"

#include "plan/corrections/admm_layout.h"
#include "plan/method/validation.h"
#include "plan/plan.h"
#include "run/auto/hosts.h"
#include "run/internals.h"
#include "run/plan/request.h"
#include "tools/bench/compare.h"
#include "tools/bench/rounds.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { DEFAULT_STEPS = 20 };

/* pdADMM begins with a part of the layers, whose steps would pass for those of the model. */
static tally_status skip_growth(settings *request)
{
    if (!tally_selection_has(&request->selection, "parallel_admm") ||
        tally_settings_given(request, "trainer.grow"))
        return TALLY_OK;
    TALLY_TRY(tally_settings_set(request, "trainer.grow", "none"));
    return plan_resolve(request);
}

static bool is_not_rate(const char *name)
{
    return strcmp(name, "rate") != 0;
}

static bool is_not_output(const char *name)
{
    return strcmp(name, "out") != 0;
}

tally_status bench_keep_recipe(settings *request)
{
    SCOPED_SETTINGS others = {0};

    TALLY_TRY(tally_settings_copy(&others, request, is_not_rate));
    TALLY_TRY(plan_resolve(&others));
    if (others.mode != PLAN_FIXED)
        return tally_settings_set(request, "recipe", "derived");
    const tally_choice *rule = tally_selection_option(&others.selection, "rule");

    /* A parameter server implies plain SGD only without a rate. */
    return rule->implied_by == tally_selection_option(&others.selection, "trainer")
               ? tally_settings_set(request, "rule", rule->value)
               : TALLY_OK;
}

static tally_status resolve(bench_candidate *x, bool has_target)
{
    settings *request = &x->given;

    if (tally_settings_given(request, "rate")) TALLY_TRY(bench_keep_recipe(request));
    TALLY_TRY(request_prepare(request));
    if (!has_target) TALLY_TRY(skip_growth(request));
    x->options = tally_config_json(request->resolved);
    return x->options ? TALLY_OK : TALLY_FAIL(OPTION, "%s", tally_error_sentence());
}

tally_status bench_candidate_read(bench_candidate *x, const bench_call *call,
                                  const char *entry)
{
    /* The words are read again, which would repeat the values of a repeatable flag. */
    for (const cli_flag *f = call->grammar.flags; f->name; f++)
        for (size_t i = 0; f->text && i < f->most; i++)
            f->text[i] = NULL;
    TALLY_TRY(cli_arguments_read(&call->grammar, call->count, call->words, &x->given));
    TALLY_TRY(cli_network_simulate(&call->network, &x->given));
    if (call->output) { /* it replaces that of a run file */
        SCOPED_SETTINGS all = x->given;

        x->given = (settings){0};
        TALLY_TRY(tally_settings_copy(&x->given, &all, is_not_output));
    }
    x->entry.first = x->given.count;
    if (entry) TALLY_TRY(bench_compare_set(&x->given, entry));
    x->entry.count = x->given.count - x->entry.first;
    return TALLY_OK;
}

void bench_candidate_resolve(bench_candidate *x, bench_call *call, bool has_target)
{
    x->refusal = resolve(x, has_target);
    tally_error_save(&x->reason);
    if (!x->refusal) bench_call_adopt(call, x->options);
}

tally_status bench_candidate_open(bench_candidate *x, bench_call *call,
                                  const char *entry, bool has_target)
{
    TALLY_TRY(bench_candidate_read(x, call, entry));
    bench_candidate_resolve(x, call, has_target);
    if (tally_settings_given(&x->given, "out") ||
        tally_settings_given(&x->given, "trace"))
        return TALLY_FAIL(
            OPTION,
            "%s does not use the output or trace of a run file; --output DIR keeps the runs",
            call->topic->command);
    return x->refusal ? TALLY_OK : bench_check_steps(x->given.resolved);
}

uint64_t bench_candidate_seed(const bench_candidate *x)
{
    return x->refusal ? 0 : x->given.resolved->seed;
}

const char *bench_candidate_outcome(tally_status status)
{
    if (status == TALLY_DIVERGED) return "diverged";
    if (status == TALLY_MEMORY) return "out of memory";
    return status == TALLY_OPTION || status == TALLY_UNSUPPORTED ? "refused" : NULL;
}

bool bench_candidate_lacks_shared_data(const bench_candidate *x, const tally_run *run,
                                       tally_status status)
{
    const settings *s = &x->given;
    const run_internals *in = run_internals_of(run);

    for (size_t i = x->entry.first; i < x->entry.first + x->entry.count; i++)
        if (strncmp(s->at[i].name, "data", strlen("data")) == 0) return false;
    /* The facts are gathered when all ranks have opened the data. */
    return status == TALLY_FILE || (in && in->files && in->facts.ranks == 0);
}

void bench_candidate_close(bench_candidate *x)
{
    json_decref(x->options);
    tally_settings_close(&x->given);
}

static tally_status set_count(tally_run *run, const char *name, uint64_t count)
{
    char text[24];

    snprintf(text, sizeof text, "%" PRIu64, count);
    return tally_run_set(run, name, text);
}

/* A benchmark on one host measures the pdADMM that a cluster runs. */
static tally_status quantize_admm(settings given, const tally_comm *c, tally_run *run)
{
    const recipe r = recipe_of(&given, NULL);

    if (c->nodes > 1 || c->size == 1 || !plan_has_admm_recipe(&r) ||
        recipe_given(&r, "trainer.quantize").at || recipe_uses(&r, "trainer.check") ||
        tally_substring_is(recipe_given(&r, "trainer.groups"), "1"))
        return TALLY_OK;
    if (!recipe_given(&r, "trainer.bits").at)
        TALLY_TRY(set_count(run, "trainer.bits", ADMM_DEFAULT_BITS));
    return tally_run_set(run, "trainer.quantize", "change");
}

/* The folder records the run as `tally train` would have been given it. */
static tally_status set_folder(const bench_candidate *x, const char *folder,
                               const tally_comm *c, tally_run *run)
{
    TALLY_TRY(tally_run_set(run, "out", folder));
    if (tally_spec_provides(&tally_comm_family, x->given.resolved->comm,
                            "simulated_ranks"))
        TALLY_TRY(set_count(run, "comm.ranks", (uint64_t)c->size));
    return request_keep_flags(run_settings(run));
}

/* steps 0: as the options say. */
static tally_status open_run(const bench_candidate *x, tally_comm *c, uint64_t round,
                             uint64_t steps, const char *folder, tally_run *run)
{
    TALLY_TRY(request_hand_over(&x->given, run, NULL));
    TALLY_TRY(set_count(run, "seed", x->given.resolved->seed + round));
    if (steps) TALLY_TRY(set_count(run, "steps", steps));
    TALLY_TRY(quantize_admm(x->given, c, run));
    if (folder) TALLY_TRY(set_folder(x, folder, c, run));
    return tally_run_open(run, c);
}

tally_status bench_candidate_open_run(const bench_candidate *x, tally_comm *c,
                                      uint64_t round, const char *folder,
                                      tally_run *run)
{
    if (x->refusal) tally_error_restore(&x->reason);
    TALLY_TRY(tally_agree(
        c, x->refusal ? x->refusal : tally_settings_check(&x->given, c->size, false)));
    return open_run(x, c, round, 0, folder, run);
}

tally_status bench_candidate_start(const bench_candidate *x, tally_comm *c,
                                   uint64_t round, const char *folder,
                                   bench_extent *extent, tally_run *run)
{
    TALLY_TRY(bench_candidate_open_run(x, c, round, folder, run));
    if (auto_is_idle(run)) return TALLY_OK;
    if (extent->target)
        return tally_agree(run->comm, bench_target_check(extent->target, run));
    if (extent->finishes) return TALLY_OK;
    extent->steps = x->given.resolved->steps ? x->given.resolved->steps : DEFAULT_STEPS;
    const bench_rounds rounds = bench_rounds_of(run);
    const uint64_t needed = bench_rounds_min_steps(&rounds, extent->steps);

    if (run->steps >= needed) return TALLY_OK;
    tally_run_close(run);
    return open_run(x, c, round, needed, NULL, run);
}
