/* micro_batches.c — divides the batch so that a pipeline fills.
 *
 * With 4 micro-batches for each stage, a pipeline idles for less than a fifth of a step.
 * The result replaces --batch-size and
 * --accumulate, so a stored run has the same micro-batches under any other split. */

#include "plan/method/micro_batches.h"

#include "tally/run.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "train/common/cost.h"

#include <stdlib.h>
#include <string.h>

enum { FOR_EACH_STAGE = 4 };

/* The largest divisor up to that number; but at least one micro-batch for each stage. */
static uint64_t count_parts(uint64_t batch, uint64_t stages)
{
    uint64_t parts = FOR_EACH_STAGE * stages;

    while (batch % parts != 0)
        parts--;
    if (parts >= stages) return parts;
    for (uint64_t size = batch / stages; size > 1; size--)
        if (batch % size == 0) return batch / size;
    return batch;
}

void tally_micro_batches_divide(tally_config *o)
{
    if (o->pipeline == 1 || o->accumulate != 1) return;
    o->accumulate = count_parts(o->batch, o->pipeline);
    o->batch /= o->accumulate;
}

bool tally_micro_batches_are_open(const settings *s, const tally_config *o)
{
    const setting *stages = tally_settings_winner(s, "pipeline");
    const setting *given = tally_settings_winner(s, "accumulate");

    return stages && o->pipeline > 1 &&
           (!given ||
            (given->origin < stages->origin && strtoull(given->value, NULL, 10) == 1));
}

bool tally_micro_batches_are_default(const settings *s)
{
    return s->inherits_micro_batches || tally_micro_batches_are_open(s, s->resolved);
}

/* ---- resuming ---- */

uint64_t tally_count_workers(const char *trainer, const char *consistency,
                             uint64_t ranks)
{
    const tally_about *about;
    void *options;
    int workers = 0;

    if (!trainer || !consistency || !ranks) return ranks;
    if (tally_family_open(&tally_trainer_family, trainer, &about, &options)) {
        tally_error_clear();
        return ranks;
    }
    if (tally_provides(about, options, "proximal_layers"))
        workers = 1;
    else if (tally_provides(about, options, "server_ranks") &&
             !tally_provides(about, options, "sharded_table"))
        workers = server_count_workers(options, consistency, (int)ranks);
    tally_options_close(about, options);
    return workers > 0 ? (uint64_t)workers : ranks;
}

void tally_micro_batches_read(resumed_batch *b, const json_t *description)
{
    const json_t *options = json_object_get(description, "options");
    const uint64_t stages = tally_description_count(description, "pipeline");
    const json_int_t ranks = json_integer_value(json_object_get(description, "ranks"));
    const uint64_t share = tally_description_count(description, "batch") *
                           tally_description_count(description, "accumulate");

    b->stages = stages ? stages : 1;
    b->replicas = (uint64_t)ranks / b->stages;
    const json_t *choice = json_object_get(description, "auto");
    const char *flags = json_string_value(json_object_get(choice, "flags"));

    b->has_idle_ranks = json_integer_value(json_object_get(choice, "idle_ranks")) > 0;
    b->has_chosen_servers = flags && strstr(flags, "--trainer.servers");
    b->workers = tally_count_workers(
        json_string_value(json_object_get(options, "trainer")),
        json_string_value(json_object_get(options, "consistency")), b->replicas);
    const json_t *planned = json_object_get(description, PLANNED_BATCH_KEY);
    const json_int_t global = json_integer_value(json_object_get(planned, "global")),
                     micro = json_integer_value(json_object_get(planned, "micro"));

    b->global = global > 0 ? (uint64_t)global : share * b->workers;
    b->micro =
        micro > 0 ? (uint64_t)micro : tally_description_count(description, "batch");
    b->is_requested = share && tally_description_count(description, "global_batch");
}

static bool derives(const resumed_batch *stored, const tally_config *o)
{
    return stored->global && o->accumulate && (stored->stages > 1 || o->pipeline > 1);
}

/* Micro-batches do not grow, so that the run still fits in memory. */
static uint64_t largest_divisor(uint64_t of, uint64_t most)
{
    while (of % most != 0)
        most--;
    return most;
}

bool tally_micro_batches_approximate(uint64_t global, uint64_t stored, uint64_t workers)
{
    const uint64_t tolerance = stored / 32;

    return global <= stored + tolerance &&
           global + tally_max(tolerance, workers - 1) >= stored;
}

/* The largest micro-batches, up to one and a half times the stored ones, that come close. */
static bool round_batch(uint64_t global, uint64_t workers, uint64_t micro,
                        tally_config *o)
{
    const uint64_t share = (global + workers / 2) / workers;

    for (uint64_t batch = tally_min(micro + micro / 2, share); batch > 0; batch--) {
        const uint64_t nearest = (share + batch / 2) / batch;

        for (uint64_t parts = nearest; parts > 0 && parts + 1 >= nearest; parts--) {
            if (!tally_micro_batches_approximate(batch * parts * workers, global,
                                                 workers))
                continue;
            o->batch = batch;
            o->accumulate = parts;
            return true;
        }
    }
    return false;
}

static bool divide_batch(const resumed_batch *stored, uint64_t workers, tally_config *o)
{
    const uint64_t share = stored->global / workers;
    const uint64_t given = stored->gives_accumulate ? o->accumulate : o->batch;
    const bool is_open = !stored->gives_batch && !stored->gives_accumulate;
    const uint64_t micro =
        o->pipeline == 1 ? tally_max(o->batch, stored->micro) : o->batch;

    if (stored->global % workers != 0) {
        if (!is_open || !round_batch(stored->global, workers, micro, o)) return false;
    } else if (o->batch * o->accumulate == share) {
        return true;
    } else if (is_open) {
        const uint64_t divisor = largest_divisor(share, micro);
        const bool grows = o->pipeline == 1 && share <= micro + micro / 2;

        o->batch = grows ? share : divisor;
        o->accumulate = share / o->batch;
    } else {
        if ((stored->gives_batch && stored->gives_accumulate) || share % given != 0)
            return false;
        if (stored->gives_accumulate) o->batch = share / given;
        o->accumulate = share / o->batch;
    }
    if (!stored->gives_accumulate) tally_micro_batches_divide(o);
    return true;
}

bool tally_micro_batches_fit(const resumed_batch *stored, uint64_t ranks,
                             tally_config *o)
{
    if (stored->has_idle_ranks && !stored->is_refitted && ranks > stored->replicas &&
        o->pipeline == 1 && !stored->gives_batch && !stored->gives_accumulate)
        return false;
    const uint64_t workers =
        tally_count_workers(o->trainer, o->consistency, ranks / o->pipeline);
    const bool keeps =
        stored->is_refitted ||
        (!o->global_batch && (stored->is_requested || workers != stored->workers));

    if (!stored->global || !o->accumulate || !workers ||
        !(keeps || derives(stored, o)) ||
        (workers != stored->workers &&
         tally_spec_provides(&tally_trainer_family, o->trainer, "full_batch")) ||
        !divide_batch(stored, workers, o))
        return false;
    if (keeps && stored->is_requested)
        o->global_batch = o->batch * o->accumulate * workers;
    return true;
}

uint64_t tally_micro_batches_ranks(const resumed_batch *stored, const tally_config *o)
{
    if (!derives(stored, o)) return 0;
    const uint64_t ranks = stored->replicas * o->pipeline;
    const uint64_t given = (stored->gives_batch ? o->batch : 1) *
                           (stored->gives_accumulate ? o->accumulate : 1);
    tally_config same = *o;

    if (tally_micro_batches_fit(stored, ranks, &same) || stored->global % given != 0)
        return ranks;
    return stored->global / given * o->pipeline;
}
