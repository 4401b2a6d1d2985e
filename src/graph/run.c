/* run.c — runs a plan step by step, and writes each output as soon as it is ready. */

#include "graph/plan.h"

#include <assert.h>
#include <string.h>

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

/* Drops const: inputs and results share the type tally_values. */
static tally_real *to_read(const tally_real *v)
{
    union {
        const tally_real *read;
        tally_real *any;
    } address = {v};

    return address.any;
}

static void bind(plan_array *a, const tally_graph_plan *plan,
                 const tally_graph_pass *pass)
{
    if (a->location == PLAN_CLASSES)
        a->array.classes = pass->classes;
    else if (a->location == PLAN_INPUT)
        a->array.at = to_read(pass->input[a->slot]) + a->offset;
    else if (a->location == PLAN_BUFFERS)
        a->array.at = pass->buffers + a->offset;
    else
        a->array.at =
            pass->adds ? plan->aside + a->aside : pass->output[a->slot] + a->offset;
}

static void add(const tally_real *restrict v, size_t n, tally_real *restrict sum)
{
    for (size_t i = 0; i < n; i++)
        sum[i] += v[i];
}

static void deliver(const plan_target *t, const tally_graph_pass *pass)
{
    const tally_values *from = &t->from->array;
    tally_real *to = pass->output[t->slot] + t->offset;

    if (pass->adds)
        add(from->at, from->count, to);
    else if (from->at != to)
        memcpy(to, from->at, from->count * sizeof *to);
}

static tally_status run_step(plan_step *step, const tally_graph_pass *pass)
{
    step->call.pass = pass;
    if (step->run) TALLY_TRY(step->run(&step->call));
    for (size_t i = 0; i < step->target_count; i++)
        deliver(&step->targets[i], pass);
    if (pass->listener.ready && step->ready.count > 0)
        TALLY_TRY(pass->listener.ready(pass->listener.context, step->ready));
    return TALLY_OK;
}

tally_status tally_graph_plan_run(tally_graph_plan *plan, const tally_graph_pass *pass)
{
    if (memcmp(plan->count, pass->count, sizeof plan->count) != 0)
        tally_graph_plan_resize(plan, pass->count);
    for (size_t i = 0; i < TALLY_SETS_MOST; i++)
        assert(pass->count[i] <= plan->rows);
    for (size_t i = 0; i < plan->outside_count; i++)
        bind(plan->outside[i], plan, pass);
    for (size_t i = 0; i < plan->step_count; i++)
        TALLY_TRY(run_step(&plan->steps[i], pass));
    for (size_t i = 0; i < plan->move_count; i++) {
        const plan_target *t = &plan->targets[plan->target_count + i];

        memcpy(pass->buffers + t->offset, t->from->array.at,
               t->from->array.count * sizeof *pass->buffers);
    }
    return TALLY_OK;
}
