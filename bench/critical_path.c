/* critical_path.c — times the parts of a training step's parallel regions, one after the other.
 *
 * Linked into `tally` with --wrap for each function below.  A step becomes a trace of
 * intervals: serial code, the parts of each region, and the tasks that parts take from a queue.
 * Steps with the same trace are merged by the minimum of each interval.  At exit, the trace is
 * written to the file $TALLY_TRACE_FILE, a line for each interval:
 *
 *     serial|region|part|task  seconds  bytes  operation
 *
 * A region's line has no time, and is followed by its parts and tasks.  Part p of n takes the
 * tasks p, p + n, ...; bench/critical-path schedules them again.  One rank only. */

#include "tally/rule.h"

#include "base/allocation.h"
#include "base/system/clock.h"
#include "data/loader.h"
#include "graph/op/frozen.h"
#include "graph/plan.h"
#include "kernels/machine/team.h"
#include "parallel/buckets/gradient_sync.h"
#include "train/loop/loop.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef enum kind { SERIAL, REGION, PART, TASK } kind;

typedef struct interval {
    kind kind;
    const char *operation;
    double seconds;
    size_t bytes; /* that the operation reads and writes; on its first interval */
} interval;

typedef struct trace {
    interval *at;
    size_t count, capacity;
} trace;

static trace current, best;
static size_t merged_steps;
static bool in_step;
static double since;
static const char *operation = "other";

static struct {
    size_t parts; /* 0 outside a region */
    size_t next_task;
} region;

/* ---- the trace ---- */

/* Ends the last interval and begins one. */
static void begin(kind k, size_t bytes)
{
    if (!in_step) return;
    if (current.count)
        current.at[current.count - 1].seconds = tally_monotonic_seconds() - since;
    if (tally_array_reserve(&current.at, &current.capacity, current.count + 1,
                            sizeof *current.at))
        abort();
    current.at[current.count++] = (interval){k, operation, 0, bytes};
    since = tally_monotonic_seconds();
}

/* Returns the operation to go back to. */
static const char *enter(const char *name, size_t bytes)
{
    const char *outer = operation;

    if (region.parts) return outer;
    operation = name;
    begin(SERIAL, bytes);
    return outer;
}

static tally_status leave(const char *outer, tally_status status)
{
    enter(outer, 0);
    return status;
}

static bool are_alike(const trace *a, const trace *b)
{
    for (size_t i = 0; a->count == b->count && i < a->count; i++)
        if (a->at[i].kind != b->at[i].kind || a->at[i].operation != b->at[i].operation)
            return false;
    return a->count == b->count;
}

/* A step of another kind, such as the first, starts the merging again unless it has begun. */
static void merge_step(void)
{
    if (are_alike(&current, &best)) {
        for (size_t i = 0; i < best.count; i++)
            if (current.at[i].seconds < best.at[i].seconds) best.at[i] = current.at[i];
        merged_steps++;
    } else if (merged_steps < 2) {
        const trace previous = best;

        best = current;
        current = previous;
        merged_steps = 1;
    }
}

__attribute__((destructor)) static void write_trace(void)
{
    static const char *const kinds[] = {"serial", "region", "part", "task"};
    const char *path = getenv("TALLY_TRACE_FILE");
    FILE *file = path ? fopen(path, "we") : NULL;

    if (!file) return;
    fprintf(file, "%zu steps\n", merged_steps);
    for (const interval *i = best.at; i < best.at + best.count; i++)
        fprintf(file, "%s %.9f %zu %s\n", kinds[i->kind], i->seconds, i->bytes,
                i->operation);
    fclose(file);
}

/* ---- the operations of a graph ---- */

typedef struct timed_operation {
    tally_operation timed; /* first: a step points to it */
    const tally_operation *real;
} timed_operation;

static size_t count_bytes(const tally_call *c, const tally_operation *op)
{
    size_t values = 0, frozen = 0;

    for (const tally_values *const *v = c->x;
         v < c->y + (op->results ? op->results : 1); v++)
        values += (*v)->at ? (*v)->count : 0;
    if (strcmp(op->about.name, "frozen_matmul") == 0) {
        const tally_frozen *w = &((const tally_frozen_matmul_options *)c->options)->w;

        frozen = tally_stored_bytes((tally_stored_type)w->type,
                                    tally_shape_values(&w->shape));
    }
    return values * sizeof(tally_real) + frozen;
}

static tally_status run_timed(const tally_call *c)
{
    const plan_step *step = (const void *)((const char *)c - offsetof(plan_step, call));
    const tally_operation *op = ((const timed_operation *)step->op)->real;
    const char *outer = enter(op->about.name, count_bytes(c, op));

    return leave(outer, op->run(c));
}

static const tally_operation *timed_twin(const tally_operation *op)
{
    enum { MAX_OPERATIONS = 256 };

    static timed_operation all[MAX_OPERATIONS];
    timed_operation *t = all;

    while (t->real && t->real != op)
        if (++t == all + MAX_OPERATIONS) abort();
    *t = (timed_operation){*op, op};
    t->timed.run = run_timed;
    return &t->timed;
}

/* ---- the wrapped functions ---- */

/* NOLINTBEGIN(*reserved-identifier): the linker's names */
#define WRAPS(name) __typeof__(name) __wrap_##name, __real_##name

WRAPS(tally_team_share);
WRAPS(tally_team_take);
WRAPS(train_loop_begin_step);
WRAPS(train_loop_end_step);
WRAPS(tally_graph_plan_run);
WRAPS(tally_loader_load);
WRAPS(tally_rule_propose);
WRAPS(tally_rule_apply);
WRAPS(gradient_sync_ready);
WRAPS(gradient_sync_finish);

/* A region within a part stays in that part, as with real threads. */
void __wrap_tally_team_share(size_t parts, void (*work)(void *context, size_t part),
                             void *context)
{
    const bool is_region = parts > 1 && !region.parts;

    if (is_region) {
        region.parts = parts;
        begin(REGION, 0);
    }
    for (size_t part = 0; part < parts; part++) {
        if (is_region) {
            region.next_task = part;
            begin(PART, 0);
        }
        work(context, part);
    }
    if (!is_region) return;
    region.parts = 0;
    begin(SERIAL, 0);
}

size_t __wrap_tally_team_take(atomic_size_t *queue)
{
    if (!region.parts) return __real_tally_team_take(queue);
    const size_t task = region.next_task;

    region.next_task += region.parts;
    begin(TASK, 0);
    return task;
}

void __wrap_train_loop_begin_step(train_loop *l, bool agrees)
{
    in_step = true;
    current.count = 0;
    begin(SERIAL, 0);
    __real_train_loop_begin_step(l, agrees);
}

void __wrap_train_loop_end_step(train_loop *l)
{
    __real_train_loop_end_step(l);
    begin(SERIAL, 0);
    in_step = false;
    merge_step();
}

tally_status __wrap_tally_graph_plan_run(tally_graph_plan *plan,
                                         const tally_graph_pass *pass)
{
    for (plan_step *step = plan->steps; step < plan->steps + plan->step_count; step++)
        if (step->op && step->op->run != run_timed) step->op = timed_twin(step->op);
    const char *outer = enter("between operations", 0);

    return leave(outer, __real_tally_graph_plan_run(plan, pass));
}

tally_status __wrap_tally_loader_load(tally_loader *l, tally_samples s, size_t index,
                                      bool training, tally_batch *batch)
{
    const char *outer =
        enter("data loading", s.count * l->source->features * sizeof *l->x);

    return leave(outer, __real_tally_loader_load(l, s, index, training, batch));
}

/* The gradient is read, and each vector of state is read and written. */
static size_t optimizer_bytes(const tally_rule *r, tally_span s)
{
    return s.count * sizeof(tally_real) * (1 + 2 * r->state.count);
}

tally_status __wrap_tally_rule_propose(tally_rule *r, const tally_step *t, tally_span s,
                                       tally_real *g, tally_view *v)
{
    const char *outer = enter("optimizer", r->ops->propose ? optimizer_bytes(r, s) : 0);

    return leave(outer, __real_tally_rule_propose(r, t, s, g, v));
}

tally_status __wrap_tally_rule_apply(tally_rule *r, const tally_step *t, tally_span s,
                                     tally_real *w, tally_view agreed, tally_real *room)
{
    const char *outer =
        enter("optimizer",
              2 * s.count * sizeof *w + (r->ops->propose ? 0 : optimizer_bytes(r, s)));

    return leave(outer, __real_tally_rule_apply(r, t, s, w, agreed, room));
}

tally_status __wrap_gradient_sync_ready(gradient_sync *s, size_t first)
{
    const char *outer = enter("exchange", 0);

    return leave(outer, __real_gradient_sync_ready(s, first));
}

tally_status __wrap_gradient_sync_finish(gradient_sync *s,
                                         gradient_sync_consumer *consume, void *context)
{
    const char *outer = enter("exchange", s->exchange->layout->length * sizeof *s->g);

    return leave(outer, __real_gradient_sync_finish(s, consume, context));
}

/* NOLINTEND(*reserved-identifier) */
