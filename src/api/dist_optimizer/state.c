/* state.c — the state of a distributed optimizer, as bytes for the program's checkpoint.
 *
 * A parameter server updates only its own slice of the optimizer's state.  Each slice is saved
 * with its number of updates, so that the bias correction is right on any rank that restores it. */

#include "parallel/plugin/state.h"

#include "api/dist_optimizer/dist_optimizer.h"
#include "api/program_state.h"
#include "comm/collective/blocking.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/progress.h"
#include "run/setup/setup.h"
#include "train/other/local/mix.h"
#include "train/server/store/store.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static const char what[] = "the state of the optimizer";

/* The step of the parameter server is not the program's, and is not restored. */
static uint64_t step_of(const tally_dist_optimizer *o)
{
    return o->driver == &dist_synchronous ? o->run.step : 0;
}

static void describe(tally_dist_optimizer *o, tally_program_state *state)
{
    tally_run *run = &o->run;

    *state = (tally_program_state){
        .what = what,
        .run = run,
        .optimizer = run->options->rule,
        .names_optimizer = tally_settings_winner(&o->request, "rule"),
        .parts = {{"rule", &run->rule.state},
                  {"exchange", &run->exchange.state},
                  {"aggregate", &run->exchange.aggregator.state},
                  {"mix", &run->mix.state},
                  {"outer", &run->mix.outer.state},
                  {PLUGIN_PART, plugin_state_of(&run->exchange)},
                  {ZERO_MASK_PART, &o->zeros.state}                   },
        .part_count = 7,
        .metadata = { "format", "tally optimizer 1", "tensors", state->layout, "ranks",
                  state->ranks,                "mix", run->options->mix, "exchange",
                  run->options->exchange, "codec", run->options->codec}
    };
    if (o->servers_optimize) {
        state->parts[1] = (tally_part){"server", &o->updates};
        state->part_count = 2;
    }
    if (run->mix.group)
        snprintf(state->group, sizeof state->group, "%d", run->mix.across->rank);
    tally_program_state_identify(state, &o->objective.layout, o->comm);
}

static tally_real *own_updates(const tally_dist_optimizer *o)
{
    return (tally_real *)o->updates.at[0] + o->comm->rank;
}

tally_status tally_dist_optimizer_save(tally_dist_optimizer *o, void **bytes,
                                       size_t *size)
{
    tally_program_state state;

    if (!o->driver) return TALLY_FAIL(OPTION, "the optimizer is not open");
    if (o->trainer.ended && !o->finishing) TALLY_TRY(coroutine_resume(&o->trainer));
    if (o->driver == &dist_synchronous) TALLY_TRY(dist_gpu_fetch(o));
    TALLY_TRY(tally_mix_pause(&o->run.mix));
    describe(o, &state);
    tally_progress_enter(o->comm); /* a server updates the state in that thread */
    if (o->servers_optimize && !o->trainer.ended)
        *own_updates(o) = (tally_real)tally_store_optimizer_steps(o->run.held);
    const tally_status status =
        tally_program_state_save(&state, step_of(o), bytes, size);

    tally_progress_leave(o->comm);
    return status;
}

static tally_status adopt_method(tally_dist_optimizer *o, const void *bytes,
                                 size_t size)
{
    tally_program_state state;
    bool has_changed;

    describe(o, &state);
    TALLY_TRY(tally_program_state_adopt(&state, o->comm, bytes, size, &has_changed));
    if (!has_changed) return TALLY_OK;
    TALLY_TRY(tally_agree(o->comm, run_reopen_method(&o->run)));
    return dist_open_zeros(o);
}

/* Each rank's weights are those of its stored group.  Without that key, groups went by rank numbers. */
static tally_status keep_stored_groups(tally_dist_optimizer *o, const void *bytes,
                                       size_t size)
{
    const tally_mix *mix = &o->run.mix;
    TALLY_SCOPED_SAFETENSORS file = {0};
    TALLY_SCOPED int *groups = NULL;

    if (!mix->group) return TALLY_OK;
    TALLY_TRY(tally_agree(o->comm, tally_safetensors_parse(&file, what, bytes, size)));
    const char *text = tally_safetensors_metadata(&file, "group");
    const int group =
        text ? (int)strtol(text, NULL, 10) : o->comm->rank / mix->group->size;
    uint64_t is_other = group != mix->across->rank;

    TALLY_TRY(tally_merge_max(o->comm, &is_other));
    if (!is_other) return TALLY_OK;
    TALLY_TRY(tally_gather_new(o->comm, &group, sizeof group, &groups));
    return tally_agree(o->comm, run_regroup(&o->run, groups));
}

static tally_status complete_zeros(tally_dist_optimizer *o, const void *bytes,
                                   size_t size)
{
    TALLY_SCOPED_SAFETENSORS file = {0};

    TALLY_TRY(tally_safetensors_parse(&file, what, bytes, size));
    if (!tally_safetensors_find(&file, ZERO_MASK_ARRAY))
        zero_mask_assume_gradients(&o->zeros);
    return TALLY_OK;
}

tally_status tally_dist_optimizer_restore(tally_dist_optimizer *o, const void *bytes,
                                          size_t size)
{
    tally_program_state state;
    uint64_t step = 0;

    if (!o->driver || o->finishing || o->pushes || step_of(o))
        return TALLY_FAIL(OPTION, "restore %s between open and the first step", what);
    if (o->driver == &dist_synchronous) TALLY_TRY(adopt_method(o, bytes, size));
    TALLY_TRY(keep_stored_groups(o, bytes, size));
    describe(o, &state);
    TALLY_TRY(tally_program_state_restore(&state, o->comm, bytes, size, &step));
    TALLY_TRY(complete_zeros(o, bytes, size));
    if (o->driver == &dist_synchronous) o->run.step = step;
    if (!o->servers_optimize) return TALLY_OK;
    o->program.restored_updates =
        (uint64_t)fmin(fmax((double)*own_updates(o), 0), 0x1p53);
    return comm_barrier(o->comm); /* no push may reach a server before its state */
}
