/* run.c — runs a plan step by step, and writes each output as soon as it is ready. */

#include "graph/plan.h"
#include "kernels/vector/arrays.h"

#include <assert.h>
#include <string.h>
#include <sys/mman.h>

void tally_graph_plan_resize(tally_graph_plan *plan, const size_t *count)
{
    memcpy(plan->count, count, sizeof plan->count);
    for (size_t i = 0; i < plan->array_count; i++) {
        plan_array *a = &plan->arrays[i];

        a->array.shape = a->shape;
        if (a->shape.set) a->array.shape.size[0] *= count[a->shape.set - 1];
        a->array.shape.set = 0;
        a->array.count = tally_shape_values(&a->array.shape);
    }
}

/* Applies madvise to the whole huge pages of a large workspace. */
static void advise(const tally_graph_plan *plan, int advice)
{
    enum { UNIT = 2 << 20 }; /* a multiple of any page size */

    const size_t skipped = UNIT - (uintptr_t)plan->room % UNIT;

    if (plan->room_bytes < PLAN_LARGE_WORKSPACE) return;
    madvise((char *)plan->room + skipped, (plan->room_bytes - skipped) / UNIT * UNIT,
            advice);
}

void tally_graph_plan_use_huge_pages(const tally_graph_plan *plan)
{
    advise(plan, MADV_HUGEPAGE);
}

void tally_graph_plan_trim(const tally_graph_plan *plan)
{
    advise(plan, MADV_DONTNEED);
}

static void outdate_packed(tally_graph_plan *plan)
{
    for (size_t i = 0; i < plan->outside_count; i++)
        plan->outside[i]->packed[0].of = plan->outside[i]->packed[1].of = NULL;
}

void tally_graph_plan_reuse(tally_graph_plan *plan, unsigned slots)
{
    if (slots == plan->reused) return;
    plan->reused = slots;
    outdate_packed(plan);
    for (size_t i = 0; i < plan->outside_count; i++) {
        plan_array *a = plan->outside[i];

        a->reused =
            a->location == PLAN_INPUT && slots >> a->slot & 1 ? a->packed : NULL;
    }
}

/* Drops const: inputs and results share the type tally_values. */
static tally_real *to_read(const tally_real *v)
{
    union {
        const tally_real *read;
        tally_real *any;
    } address = {v};

    return address.any;
}

static bool adds_to(const tally_graph_plan *plan, const tally_graph_pass *pass,
                    size_t slot)
{
    return pass->adds && !(plan->overwritten >> slot & 1);
}

/* A pass over a part of a plan leaves the slots of the other parts NULL. */
static tally_real *offset_in(tally_real *slot, size_t offset)
{
    return slot ? slot + offset : NULL;
}

static void bind(plan_array *a, const tally_graph_plan *plan,
                 const tally_graph_pass *pass)
{
    if (a->location == PLAN_CLASSES)
        a->array.classes = pass->classes;
    else if (a->location == PLAN_INPUT)
        a->array.at = offset_in(to_read(pass->input[a->slot]), a->offset);
    else if (a->location == PLAN_BUFFERS)
        a->array.at = pass->buffers + a->offset;
    else
        a->array.at = adds_to(plan, pass, a->slot)
                          ? plan->aside + a->aside
                          : offset_in(pass->output[a->slot], a->offset);
}

static void deliver(const plan_target *t, const tally_graph_pass *pass, bool adds)
{
    const tally_values *from = &t->from->array;
    tally_real *to = pass->output[t->slot] + t->offset;

    if (adds)
        tally_vector_add(1, from->at, from->count, to);
    else if (from->at != to)
        tally_vector_copy(from->at, from->count, to);
}

static tally_status run_step(const tally_graph_plan *plan, plan_step *step,
                             const tally_graph_pass *pass)
{
    step->call.pass = pass;
    if (step->op) TALLY_TRY(step->op->run(&step->call));
    for (size_t i = 0; i < step->target_count; i++)
        deliver(&step->targets[i], pass, adds_to(plan, pass, step->targets[i].slot));
    if (pass->listener.ready && step->ready.count > 0)
        TALLY_TRY(pass->listener.ready(pass->listener.context, step->ready));
    return TALLY_OK;
}

static void use_copy(tally_graph_plan *plan, size_t copy)
{
    plan->copy = copy;
    for (plan_array *a = plan->arrays; a < plan->arrays + plan->array_count; a++)
        if (a->location == PLAN_BLOCK && a->offset >= plan->saved.first)
            a->array.at = plan->block + a->offset + copy * plan->saved.count;
}

static tally_status run_steps(tally_graph_plan *plan, const tally_graph_pass *pass,
                              size_t copy, size_t first, size_t end)
{
    if (memcmp(plan->count, pass->count, sizeof plan->count) != 0)
        tally_graph_plan_resize(plan, pass->count);
    for (size_t i = 0; i < TALLY_SETS_MOST; i++)
        assert(pass->count[i] <= plan->rows);
    if (copy != plan->copy) use_copy(plan, copy);
    for (size_t i = 0; i < plan->outside_count; i++)
        bind(plan->outside[i], plan, pass);
    for (size_t i = first; i < end; i++)
        TALLY_TRY(run_step(plan, &plan->steps[i], pass));
    return TALLY_OK;
}

tally_status tally_graph_plan_start(tally_graph_plan *plan,
                                    const tally_graph_pass *pass, size_t copy)
{
    if (plan->reused && !pass->adds) outdate_packed(plan);
    TALLY_TRY(run_steps(plan, pass, copy, 0, plan->pause));
    for (size_t i = 0; i < plan->move_count; i++) {
        const plan_target *t = &plan->targets[plan->target_count + i];

        memcpy(pass->buffers + t->offset, t->from->array.at,
               t->from->array.count * sizeof *pass->buffers);
    }
    return TALLY_OK;
}

tally_status tally_graph_plan_finish(tally_graph_plan *plan,
                                     const tally_graph_pass *pass, size_t copy)
{
    return run_steps(plan, pass, copy, plan->pause, plan->step_count);
}

tally_status tally_graph_plan_run(tally_graph_plan *plan, const tally_graph_pass *pass)
{
    assert(plan->pause == plan->step_count);
    return tally_graph_plan_start(plan, pass, 0);
}
