/* state.c — the state of a distributed optimizer, as bytes for the program's checkpoint.
 *
 * The bytes are a safetensors file with the arrays that a run's checkpoint has, such as
 * "mix.common".  Its metadata holds what must be the same when it is restored. */

#include "run/checkpoint/arrays.h"
#include "run/dist_optimizer/dist_optimizer.h"
#include "train/local/mix.h"

#include <inttypes.h>
#include <stdio.h>

enum { PARTS = 5, CHECKED = 6 };

static const char what[] = "the state of the optimizer";

typedef struct metadata {
    char tensors[17], ranks[12], step[24];
    const char *pairs[2 * CHECKED + 3]; /* keys and values, then the step, then NULL */
} metadata;

/* The step of the parameter server is not the program's, and is not restored. */
static uint64_t step_of(const tally_dist_optimizer *o)
{
    return o->driver == &dist_synchronous ? o->run.step : 0;
}

static void describe(const tally_dist_optimizer *o, metadata *m)
{
    const tally_config *options = o->run.options;

    *m = (metadata){
        .pairs = {"format", "tally optimizer 1", "tensors", m->tensors, "ranks",
                  m->ranks, "mix", options->mix, "exchange", options->exchange, "codec",
                  options->codec, "step", m->step}
    };
    snprintf(m->tensors, sizeof m->tensors, "%016" PRIx64,
             tally_layout_hash(&o->objective.layout));
    snprintf(m->ranks, sizeof m->ranks, "%d", o->comm->size);
    snprintf(m->step, sizeof m->step, "%" PRIu64, step_of(o));
}

static tally_status find_arrays(tally_run *run, tally_arrays *a)
{
    const tally_part parts[PARTS] = {
        {"rule",      &run->rule.state               },
        {"exchange",  &run->exchange.state           },
        {"aggregate", &run->exchange.aggregator.state},
        {"mix",       &run->mix.state                },
        {"outer",     &run->mix.outer.state          }
    };

    return tally_arrays_open(a,
                             &(tally_checkpoint){.parts = parts, .part_count = PARTS},
                             TALLY_ARRAYS_SHARED | TALLY_ARRAYS_OWN);
}

tally_status tally_dist_optimizer_save(tally_dist_optimizer *o, void **bytes,
                                       size_t *size)
{
    TALLY_SCOPED_ARRAYS a = {0};
    metadata m;

    if (!o->driver) return TALLY_FAIL(OPTION, "the optimizer is not open");
    if (o->trainer.ended && !o->finishing) TALLY_TRY(coroutine_resume(&o->trainer));
    TALLY_TRY(tally_mix_pause(&o->run.mix));
    describe(o, &m);
    TALLY_TRY(find_arrays(&o->run, &a));
    return tally_safetensors_pack(a.at, a.count, m.pairs, bytes, size);
}

static tally_status check_same_step(tally_comm *c, uint64_t step)
{
    uint64_t first = step;

    TALLY_TRY(tally_broadcast(c, 0, &first, sizeof first));
    return tally_agree(c, step == first
                              ? TALLY_OK
                              : TALLY_FAIL(MISMATCH,
                                           "%s is of step %" PRIu64
                                           ", but that of rank 0 is of step %" PRIu64,
                                           what, step, first));
}

tally_status tally_dist_optimizer_restore(tally_dist_optimizer *o, const void *bytes,
                                          size_t size)
{
    TALLY_SCOPED_SAFETENSORS file = {0};
    TALLY_SCOPED_ARRAYS a = {0};
    uint64_t step = 0;
    metadata m;

    if (!o->driver || o->finishing || o->pushes || step_of(o))
        return TALLY_FAIL(OPTION, "restore %s between open and the first step", what);
    describe(o, &m);
    tally_status status = tally_safetensors_parse(&file, what, bytes, size);
    if (!status) status = tally_metadata_match(m.pairs, what, &file, &step);
    if (!status) status = find_arrays(&o->run, &a);
    if (!status) status = tally_arrays_match(&a, what, &file);
    TALLY_TRY(tally_agree(o->comm, status));
    TALLY_TRY(check_same_step(o->comm, step));
    tally_arrays_fill(&a, &file);
    if (o->driver == &dist_synchronous) o->run.step = step;
    return TALLY_OK;
}
