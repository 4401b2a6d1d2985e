/* stages.c — cuts a pipeline by speed, before the model is built.
 *
 *     share of a stage <- the summed speed of its ranks
 *     while a stage exceeds the memory of a host:  its share <- 0.8 of it
 *
 * The result becomes --pipeline-shares, so a resumed run has the same stages. */

#include "base/declaration.h"
#include "base/scalar.h"
#include "base/text.h"
#include "comm/comm.h"
#include "plan/request/settings.h"
#include "run/balance/balance.h"
#include "run/elastic/supervision.h"
#include "run/footprint.h"
#include "train/common/balance/speed.h"
#include "train/common/observer.h"

#include <math.h>
#include <string.h>

enum { MAX_REDUCTIONS = 20 };

static const double reduction = 0.8;

bool run_trainer_cuts_layers(const tally_run *run)
{
    return tally_spec_provides(&tally_trainer_family, run->options->trainer,
                               "layer_stages");
}

static size_t count_stages(const tally_run *run)
{
    return run_trainer_cuts_layers(run) ? (size_t)run->comm->size
                                        : (size_t)run->options->pipeline;
}

static size_t count_replicas(const tally_run *run)
{
    return (size_t)run->comm->size / tally_max(count_stages(run), 1);
}

/* Records the stages' shares in the options, as whole percentages of the largest. */
static tally_status record_shares(tally_run *run, const double *shares)
{
    char text[TALLY_SPEC_MOST];
    double largest = 0;
    size_t used = 0;

    for (size_t s = 0; s < count_stages(run); s++)
        largest = fmax(largest, shares[s]);
    for (size_t s = 0; s < count_stages(run); s++)
        tally_text_append(text, sizeof text, &used, "%s%.0f", s ? "x" : "",
                          fmax(100 * shares[s] / largest, 1));
    return tally_agree(run->comm,
                       tally_settings_record(run->config, "pipeline_shares", text));
}

/* exceeds: of each rank.  Returns whether any stage was too large. */
static bool reduce_shares(const tally_run *run, const bool *exceeds, double *shares)
{
    const size_t replicas = count_replicas(run);
    bool reduced = false;

    for (size_t s = 0; s < count_stages(run); s++) {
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
    double *shares = tally_arena_allocate(&arena, count_stages(run), sizeof *shares);
    bool *exceeds = tally_arena_allocate(&arena, (size_t)c->size, sizeof *exceeds);

    TALLY_TRY(tally_agree(c, tally_arena_check(&arena, "%d speeds", c->size)));
    TALLY_TRY(balance_measure_speeds(c, speeds));
    for (int r = 0; r < c->size; r++)
        shares[(size_t)r / count_replicas(run)] += speeds[r];
    for (int i = 0; i <= MAX_REDUCTIONS; i++) {
        TALLY_TRY(record_shares(run, shares));
        const bool own = tally_footprint_exceeds(run, run->options, run->workers);

        TALLY_TRY(comm_gather_all(c, &own, sizeof own, exceeds));
        if (reduce_shares(run, exceeds, shares)) continue;
        run_say(run, "--balance cuts the stages by speed%s: --pipeline-shares %.400s",
                i ? " and memory" : "", run->options->pipeline_shares);
        return TALLY_OK;
    }
    run_warn(run, "--balance has found no cut by speed that fits in memory");
    return tally_settings_record(run->config, "pipeline_shares", "none");
}

static bool has_shares(const tally_config *o)
{
    return strcmp(o->pipeline_shares, "none") != 0;
}

static bool has_shares_of_other_hosts(const tally_run *run)
{
    json_auto_t *flags = json_loads(((const settings *)run->config)->flags, 0, NULL);

    return run->resume && run->options->balance && supervision_find().launch &&
           !json_object_get(flags, "pipeline_shares");
}

/* Measured shares do not bind an elastic restart, or a run with another number of stages. */
static tally_status check_shares(tally_run *run)
{
    const tally_config *o = run->options;

    if (!has_shares(o) ||
        (count_stages(run) > 1 && !has_shares_of_other_hosts(run) &&
         tally_shares_parse(o->pipeline_shares, NULL) == count_stages(run)))
        return TALLY_OK;
    if (run->resume && o->balance && tally_shares_parse(o->pipeline_shares, NULL))
        return tally_settings_record(run->config, "pipeline_shares", "none");
    if (run_trainer_cuts_layers(run))
        return TALLY_FAIL(
            OPTION,
            "--pipeline-shares %.200s does not suit this run: expected a positive number for each of several ranks, of which it has %d, or none",
            o->pipeline_shares, run->comm->size);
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

    if (!o || !o->balance || count_stages(run) == 1) return status;
    TALLY_TRY(tally_agree(run->comm, status));
    if (has_shares(o)) return TALLY_OK;
    if (!tally_provides(&run->comm->ops->about, NULL, "virtual_ranks"))
        return cut_by_speed(run);
    run_warn(
        run,
        "--balance does not cut the stages: virtual ranks have no speed of their own");
    return TALLY_OK;
}
