/* batch.c — the bounds and the first values of the batch shares.
 *
 * A share above --batch-size runs as several micro-batches, so it takes no more memory.  Batch
 * normalization would then see other samples together.  With it a share is one micro-batch, as
 * large as the memory of its host allows. */

#include "base/declaration.h"
#include "base/scalar.h"
#include "comm/comm.h"
#include "plan/method/validation.h"
#include "run/balance/balance.h"
#include "run/balance/global_batch.h"
#include "run/footprint.h"
#include "run/internals.h"
#include "run/setup/batch_norm.h"
#include "train/common/observer.h"

#include <string.h>

enum { BATCH_NORM_MIN_SHARE = 4, BATCH_NORM_MAX_GROWTH = 4 };

static bool has_given_shares(const tally_config *o)
{
    return strcmp(o->batch_shares, "none") != 0;
}

/* The other trainers balance by layers, or by the number of batches. */
static bool trainer_takes_shares(const tally_run *run)
{
    return !run_trainer_cuts_layers(run) &&
           !tally_provides(&run->trainer->about, NULL, "batches_on_demand");
}

/* ---- before the model is built ---- */

uint64_t run_min_share(const tally_run *run)
{
    return run_has_batch_norm(run) ? BATCH_NORM_MIN_SHARE : 1;
}

/* Why the batches must stay equal, or NULL. */
static const char *find_obstacle(const tally_run *run)
{
    const tally_config *o = run->options;

    if (run->workers == 1)
        return "a single replica takes the whole batch; start more ranks";
    if (!has_given_shares(o) &&
        tally_provides(&run->comm->ops->about, NULL, "virtual_ranks"))
        return "virtual ranks have no speed of their own; start one process per rank";
    if (o->accumulate && o->batch * o->accumulate <= run_min_share(run))
        return "no rank can take fewer samples; raise --batch-size";
    if (o->batch * o->accumulate > UINT32_MAX / (uint64_t)run->workers)
        return "the global batch has 2^32 samples or more; lower --batch-size";
    if (run_has_batch_norm(run) &&
        (o->accumulate != 1 || o->pipeline > 1 ||
         !tally_spec_provides(&tally_schedule_family, o->batch_schedule,
                              "constant_factor")))
        return "batch normalization needs one micro-batch per step, without "
               "--accumulate, --batch-schedule or --pipeline";
    return NULL;
}

bool run_can_balance(const tally_run *run)
{
    /* A program's run has no trainer before it is opened. */
    if (run->objective || !trainer_takes_shares(run)) return false;
    const tally_remedy remedy = {.added = " --balance true"};
    tally_conflict conflict;
    SCOPED_SETTINGS changed = {0};

    if (run->workers == 1 || has_given_shares(run->options)) return false;
    const bool is_valid = !tally_remedy_apply(&remedy, run->config, &changed) &&
                          !tally_conflict_find(&changed.selection, &conflict);

    tally_error_clear();
    return is_valid && !find_obstacle(run);
}

static uint64_t largest_micro_batch(const tally_run *run)
{
    const uint64_t batch = run->options->batch, decrement = tally_divide_up(batch, 2);
    tally_config o = *run->options;

    o.batch *= tally_min((size_t)run->workers, BATCH_NORM_MAX_GROWTH);
    while (o.batch > batch && tally_footprint_exceeds(run, &o, run->workers))
        o.batch -= decrement;
    return tally_max(o.batch, batch);
}

/* A pipeline still has its stages to balance, a resumed run may be on other hosts, and one
 * rank may try out the command of a larger job. */
static tally_status keep_equal_batches(const tally_run *run, const char *obstacle)
{
    const tally_config *o = run->options;

    if (has_given_shares(o))
        return TALLY_FAIL(
            OPTION,
            "--batch-shares cannot divide the batch: %s; or use --batch-shares none",
            obstacle);
    if (o->pipeline == 1 && !run->resume && run->workers > 1)
        return TALLY_FAIL(OPTION, "--balance cannot divide the batch: %s", obstacle);
    if (o->pipeline == 1 || run->workers > 1)
        run_warn(run, "--balance does not divide the batch: %s", obstacle);
    return TALLY_OK;
}

tally_status run_plan_shares(tally_run *run)
{
    const tally_config *o = run->options;
    run_balance *b = &run_internals_of(run)->balance;

    if ((!o->balance && !has_given_shares(o)) || !trainer_takes_shares(run))
        return TALLY_OK;
    const char *obstacle = find_obstacle(run);

    if (obstacle) return keep_equal_batches(run, obstacle);
    if (o->balance && has_given_shares(o) && o->pipeline == 1)
        run_warn(run, "--balance has no effect: --batch-shares fixes the shares");
    b->shares.samples.workers = (size_t)run->workers;
    b->shares.samples.min = run_min_share(run);
    b->shares.is_measured = !has_given_shares(o);
    if (run_has_batch_norm(run)) b->micro_batch = largest_micro_batch(run);
    return TALLY_OK;
}

/* ---- all ranks together ---- */

/* ratios: workspace for a value per replica. */
static tally_status take_ratios(const tally_run *run, batch_shares *s, double *ratios)
{
    const char *text = run->options->batch_shares;
    const size_t count = tally_shares_parse(text, NULL);
    tally_items unlimited = s->samples;

    if (count != s->samples.workers)
        return TALLY_FAIL(
            OPTION, "--batch-shares %.200s: expected %zu numbers, one per %s, or none",
            text, s->samples.workers, run->options->pipeline > 1 ? "replica" : "rank");
    tally_shares_parse(text, ratios);
    unlimited.max = NULL; /* given shares must not depend on the hosts */
    tally_shares_divide(&unlimited, ratios, s->counts);
    return TALLY_OK;
}

static tally_status check_limits(const tally_items *samples, const uint64_t *counts)
{
    for (size_t r = 0; samples->max && r < samples->workers; r++)
        if (counts[r] > samples->max[r])
            return TALLY_FAIL(
                OPTION,
                "--batch-shares gives rank %zu a batch of %llu; with batch normalization "
                "it can take %llu, as limited by its memory and by %d times --batch-size",
                r, (unsigned long long)counts[r], (unsigned long long)samples->max[r],
                BATCH_NORM_MAX_GROWTH);
    return TALLY_OK;
}

static tally_status take_given(tally_run *run, batch_shares *s, double *ratios)
{
    TALLY_TRY(tally_shares_parse(run->options->batch_shares, NULL)
                  ? take_ratios(run, s, ratios)
                  : run_read_shares(run));
    for (size_t i = 0; i < s->change_count; i++)
        TALLY_TRY(
            check_limits(&s->samples, s->changes + i * (1 + s->samples.workers) + 1));
    return check_limits(&s->samples, s->counts);
}

tally_status run_open_shares(tally_run *run)
{
    run_balance *b = &run_internals_of(run)->balance;
    batch_shares *s = &b->shares;
    tally_arena *memory = &run_internals_of(run)->memory;
    const size_t n = s->samples.workers;

    if (n == 0) {
        run->learner->can_balance =
            run->comm->rank == 0 && run->observer.warned && run_can_balance(run);
        return TALLY_OK;
    }
    uint64_t *max = tally_arena_allocate(memory, n, sizeof *max);
    double *ratios = tally_arena_allocate(memory, n, sizeof *ratios);

    s->counts = tally_arena_allocate(memory, n, sizeof *s->counts);
    TALLY_TRY(tally_agree(run->comm, tally_arena_check(memory, "%zu shares", n)));
    s->samples.total = run_planned_batch(run);
    if (b->micro_batch) {
        TALLY_TRY(comm_gather_all(run->comm, &b->micro_batch, sizeof *max, max));
        s->samples.max = max;
        for (size_t r = 0; r < n; r++)
            if (n * max[r] < s->samples.total)
                s->samples.total = n * run->sampler.batch;
    }
    for (size_t r = 0; r < n; r++)
        s->counts[r] = tally_shard(s->samples.total, (int)r, (int)n).count;
    run->learner->shares = s;
    return s->is_measured ? TALLY_OK
                          : tally_agree(run->comm, take_given(run, s, ratios));
}
