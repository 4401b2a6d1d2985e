/* stages.c — cuts a pipeline by speed, before the model is built.
 *
 *     share of a stage <- the summed speed of its ranks
 *     while a stage exceeds the memory of a host:  its share <- 0.8 of it
 *
 * The result becomes --pipeline-shares, so a resumed run has the same stages. */

#include "tally/collective.h"

#include "base/declaration.h"
#include "base/text.h"
#include "run/balance/balance.h"
#include "run/config/config.h"
#include "run/footprint.h"
#include "run/internals.h"
#include "train/balance/speed.h"
#include "train/observer.h"

#include <math.h>
#include <string.h>

enum { MAX_REDUCTIONS = 20 };

static const double reduction = 0.8;

/* As whole percentages of the largest. */
static tally_status record_shares(tally_run *run, const double *shares)
{
    char text[TALLY_SPEC_MOST];
    double largest = 0;
    size_t used = 0;

    for (size_t s = 0; s < run->options->pipeline; s++)
        largest = fmax(largest, shares[s]);
    for (size_t s = 0; s < run->options->pipeline; s++)
        tally_text_append(text, sizeof text, &used, "%s%.0f", s ? "x" : "",
                          fmax(100 * shares[s] / largest, 1));
    return tally_agree(run->comm, tally_config_record(run, "pipeline_shares", text));
}

/* exceeds: of each rank.  Returns whether any stage was too large. */
static bool reduce_shares(const tally_run *run, const bool *exceeds, double *shares)
{
    const size_t replicas = (size_t)run->workers;
    bool reduced = false;

    for (size_t s = 0; s < run->options->pipeline; s++) {
        if (!memchr(exceeds + s * replicas, true, replicas)) continue;
        shares[s] *= reduction;
        reduced = true;
    }
    return reduced;
}

/* If no cut fits, the run tries equal stages, and reports their memory. */
static tally_status cut_by_speed(tally_run *run)
{
    tally_comm *c = run->comm;
    TALLY_SCOPED_ARENA arena = {0};
    double *speeds = tally_arena_allocate(&arena, (size_t)c->size, sizeof *speeds);
    double *shares =
        tally_arena_allocate(&arena, run->options->pipeline, sizeof *shares);
    bool *exceeds = tally_arena_allocate(&arena, (size_t)c->size, sizeof *exceeds);

    TALLY_TRY(tally_agree(c, tally_arena_check(&arena, "%d speeds", c->size)));
    TALLY_TRY(balance_measure_speeds(c, speeds));
    for (int r = 0; r < c->size; r++)
        shares[r / run->workers] += speeds[r];
    for (int i = 0; i <= MAX_REDUCTIONS; i++) {
        TALLY_TRY(record_shares(run, shares));
        const bool own = tally_footprint_exceeds(run, run->options);

        TALLY_TRY(tally_gather_all(c, &own, sizeof own, exceeds));
        if (reduce_shares(run, exceeds, shares)) continue;
        run_say(run, "--balance cuts the stages by speed%s: --pipeline-shares %.400s",
                i ? " and memory" : "", run->options->pipeline_shares);
        return TALLY_OK;
    }
    run_warn(run, "--balance has found no cut by speed that fits in memory");
    return tally_config_record(run, "pipeline_shares", "none");
}

static bool has_shares(const tally_config *o)
{
    return strcmp(o->pipeline_shares, "none") != 0;
}

/* Measured shares do not bind a run that resumes with another number of stages. */
static tally_status check_shares(tally_run *run)
{
    const tally_config *o = run->options;

    if (!has_shares(o) || (o->pipeline > 1 &&
                           tally_shares_parse(o->pipeline_shares, NULL) == o->pipeline))
        return TALLY_OK;
    if (run->resume && o->balance && tally_shares_parse(o->pipeline_shares, NULL))
        return tally_config_record(run, "pipeline_shares", "none");
    return TALLY_FAIL(
        OPTION,
        "--pipeline-shares %.200s does not suit --pipeline %llu: expected a positive "
        "number for each of several stages, as in --pipeline 2 --pipeline-shares 1x3, or none",
        o->pipeline_shares, (unsigned long long)o->pipeline);
}

tally_status run_balance_stages(tally_run *run, tally_status earlier)
{
    const tally_config *o = run->options;
    const tally_status status = earlier ? earlier : check_shares(run);

    if (!o || !o->balance || o->pipeline == 1) return status;
    TALLY_TRY(tally_agree(run->comm, status));
    if (has_shares(o)) return TALLY_OK;
    if (!tally_provides(&run->comm->ops->about, NULL, "virtual_ranks"))
        return cut_by_speed(run);
    run_warn(
        run,
        "--balance does not cut the stages: virtual ranks have no speed of their own");
    return TALLY_OK;
}
