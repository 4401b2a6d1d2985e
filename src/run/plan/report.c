/* report.c — what a run says about its plan. */

#include "base/spec/pairs.h"
#include "base/text.h"
#include "comm/two_level.h"
#include "data/json.h"
#include "plan/corrections/admm_layout.h"
#include "plan/request/settings.h"
#include "run/internals.h"
#include "run/plan/request.h"
#include "run/setup/batch_norm.h"
#include "train/common/observer.h"

#include <inttypes.h>
#include <math.h>

static void warn_of_dropout(const tally_run *run)
{
    const recipe r = recipe_of(run->config, NULL);

    if (r.has[CAP_pair_loss] && (recipe_number(&r, "adapter.dropout") > 0 ||
                                 recipe_number(&r, "model.dropout") > 0))
        run_warn(
            run,
            "the reference model has no dropout, so that of the trained model adds noise to the preference loss");
}

/* The suggested transformer has GPT-2's proportions, and at most its size: k layers and k heads of 64
 * dimensions have 12 k (64 k)^2 weights. */
static void warn_of_small_model(const tally_run *run)
{
    enum { HEAD_WIDTH = 64, MIN_LAYERS = 4, MAX_LAYERS = 12 };

    const plan_facts *f = &run_internals_of(run)->facts;
    const recipe r = recipe_of(run->config, NULL);
    const double weights = f->model.weights;
    /* Overlapping samples have a stride. */
    const double stride = recipe_number(&r, "data.stride");
    const double tokens = f->rows * (stride > 0 ? stride : f->tokens);
    const double layers = recipe_clamp(
        rint(cbrt(tokens / TOKENS_PER_WEIGHT / (12 * HEAD_WIDTH * HEAD_WIDTH))),
        MIN_LAYERS, MAX_LAYERS);

    if (!(weights > 0) || plan_choice(&r, "model")->given ||
        !plan_choice(&r, "model")->implied_by)
        return;
    if (f->model.is_transformer && tokens > 3 * TOKENS_PER_WEIGHT * weights)
        run_warn(
            run,
            "the default model, with %.0f weights, is far too small for %.0f tokens; use "
            "--model transformer:layers=%.0f,heads=%.0f,width=%.0f,block=%d",
            weights, tokens, layers, layers, layers * HEAD_WIDTH,
            2 * layers < MAX_LAYERS ? 256 : 1024);
    else if (f->model.has_convolutions && f->rows > weights)
        run_warn(
            run,
            "the default model, with %.0f weights, is far too small for %.0f images; use "
            "--model microsoft/resnet-50, which also reads them at 224 x 224",
            weights, f->rows);
}

static void warn_of_kept_seed(const tally_run *run)
{
    const settings *s = run->config;
    json_auto_t *flags = json_loads(s->flags, 0, NULL);
    uint64_t seed;

    if (tally_text_count(tally_json_text_at(flags, "seed"), &seed) &&
        seed != run->options->seed)
        run_warn(
            run,
            "--seed %" PRIu64
            " has no effect: ADMM has variables for each sample, so it keeps the order of --seed %" PRIu64,
            seed, run->options->seed);
}

void plan_warn(const tally_run *run)
{
    const settings *s = run->config;
    const uint64_t useful = s->warnings.useful_workers;

    if (s->warnings.wanted_batch)
        run_warn(run,
                 "--global-batch-size %" PRIu64 " is no multiple of %" PRIu64
                 " batches per step; using %" PRIu64,
                 s->warnings.wanted_batch, s->warnings.batches,
                 run->options->global_batch);
    if (s->warnings.divided_batch && run_has_batch_norm(run))
        run_warn(run,
                 "for lack of memory, batch normalization sees %" PRIu64
                 " of a rank's %" PRIu64
                 " samples at a time; --recompute may allow more",
                 run->options->batch, s->warnings.divided_batch);
    if (s->resume.is_outdated)
        run_warn(
            run,
            "the run has seen this command before, so it changes nothing and later changes stay; to apply its flags again, add another, such as --seed %" PRIu64,
            run->options->seed);
    else if (s->resume.is_repeated)
        run_say(run, "the run has seen this command before, so it changes nothing");
    if (run->resume) warn_of_kept_seed(run);
    if (run->resume || run->like) return;
    warn_of_dropout(run);
    warn_of_small_model(run);
    if (run->options->recipe == RECIPE_DERIVED &&
        !tally_selection_has(&s->selection, "parallel_admm") && s->mode == PLAN_FIXED)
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

static void print_admm_alternatives(FILE *to, const tally_run *run)
{
    static const double min_speedup = 1.05;
    const recipe r = recipe_of(run->config, &run_internals_of(run)->facts);
    admm_layout_job job = plan_admm_job(&r);

    job.keys = run->trainer_options; /* with the derived ones */
    const admm_alternatives other = admm_find_alternatives(&job);

    if (other.can_quantize && !recipe_given(&r, "trainer.quantize").at)
        fprintf(
            to,
            "to quantize the messages between layers, add --trainer.quantize change --trainer.bits %d\n",
            ADMM_DEFAULT_BITS);
    if (isfinite(other.sample_speedup) && other.sample_speedup >= min_speedup)
        fprintf(
            to,
            "--trainer.groups 1 divides only the samples, and is predicted to be %.1f times as fast%s\n",
            other.sample_speedup, job.hosts > 1 ? " at 1 Gbit/s" : "");
}

/* Whether the dropout is set, though no flag gives it. */
static bool omits_dropout(const settings *s)
{
    json_auto_t *flags = json_loads(s->flags, 0, NULL);

    for (const setting *x = s->at; x < s->at + s->count; x++)
        if (strstr(x->name, ".dropout") && !json_object_get(flags, x->name))
            return true;
    return false;
}

void plan_print_notes(FILE *to, const tally_run *run)
{
    const settings *s = run->config;

    if (s && s->warnings.divided_batch)
        fprintf(to,
                "to save memory, a rank's batch of %" PRIu64
                " runs as --batch-size %" PRIu64 " --accumulate %" PRIu64 "\n",
                s->warnings.divided_batch, run->options->batch,
                run->options->accumulate);
    if (!s || run->resume) return;
    if (s->why_fixed)
        fprintf(to, "fixed defaults, since %s; --recipe derived derives the others\n",
                s->why_fixed);
    if (tally_derived_find(s, "codec") &&
        tally_selection_has(&s->selection, "private_files"))
        fputs(
            "on hosts with their own files, --strategy vote averages scaled signs, which follow the samples; --optimizer signum gives the majority vote\n",
            to);
    if (run->trainer_options && tally_selection_has(&s->selection, "parallel_admm"))
        print_admm_alternatives(to, run);
    if (s->warnings.higher_rate > 0)
        fprintf(
            to,
            "--lr %g is far below the derived rate %g, so the run may need more steps\n",
            run->options->rate, s->warnings.higher_rate);
    for (size_t i = 0; i < s->selection.count; i++)
        if (s->dropped[i]) fprintf(to, "%s\n", s->dropped[i]);
    if ((tally_selection_has(&s->selection, "global_clipping") ||
         tally_derived_find(s, "clip")) &&
        tally_selection_has(&s->selection, "trainer.servers"))
        fputs("each worker clips its own gradient, since no server has a whole one\n",
              to);
    if (run->attack.ops) {
        const tally_substring attackers =
            tally_spec_value(NULL, run->options->attack, "ranks");

        fprintf(to, "attack: %s by rank%s %.*s (%zu of %d)\n",
                run->attack.ops->about.name, tally_text_plural(run->attack.liars),
                (int)attackers.length, attackers.at, run->attack.liars,
                run->comm->size);
    }
    if (tally_selection_has(&s->selection, "false_gradients") &&
        tally_selection_has(&s->selection, "host_sums") &&
        two_level_applies(run->comm->size, run->comm->nodes))
        fputs(
            "an attacker falsifies the sum of its host; --exchange.levels 1 gives each rank its own vote or message\n",
            to);
    if (omits_dropout(s))
        fputs("the dropout of --init-from is not used with a preference loss\n", to);
}
