/* plan.c — schedules the nodes of a graph and plans their memory.
 *
 * Order: depth first from the outputs in their order, newest operand first.  A value is
 * computed just before it is needed, so few are live at a time, and the gradients of
 * the last layers are ready first.
 *
 * Memory: one block.  A value is live from the step that computes it to its last
 * reader, and overwrites an operand that dies there if its operation allows that.
 * Values that are live together do not overlap: they are placed largest first, each at
 * the lowest free offset.  An output that no node reads is computed directly in its
 * destination; later micro-batches compute it in a temporary array and add it.
 *
 * A pass in two parts keeps the values that are live between them at the end of the
 * block, once for each pass in flight; all passes share the rest. */

#include "graph/plan.h"

#include "base/allocation.h"
#include "base/digits.h"
#include "base/scalar.h"
#include "base/system/memory.h"
#include "graph/op/op.h"
#include "kernels/gemm/blas_buffers.h"
#include "kernels/machine/reproducible.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

static const tally_about *const *const compiled[] = TALLY_EACH_ISA(tally_op_members);

/* A range of the block, shared by values that overwrite each other. */
typedef struct storage {
    size_t from, to; /* its first and last live step */
    size_t written;  /* the last step that writes it */
    size_t values, offset;
} storage;

static const size_t none = SIZE_MAX;

/* The state of planning; arrays are indexed by node number. */
typedef struct planner {
    tally_graph *g;
    size_t rows;
    tally_node **order; /* first results, in execution order */
    size_t length;
    size_t pause;  /* of them, those of the first part */
    bool measures; /* no memory for values is allocated */
    bool *seen;
    size_t *last;    /* the last step that reads it, or none */
    size_t *storage; /* none: not in the block */
    size_t *targets; /* how many outputs it goes to */
    plan_array **array;
    storage *storages;
    size_t storage_count;
    tally_arena *arena; /* owns these arrays */
} planner;

static tally_status open_planner(planner *d)
{
    size_t n = d->g->count + 1;

    d->order = tally_arena_allocate(d->arena, n, sizeof(tally_node *));
    d->seen = tally_arena_allocate(d->arena, n, sizeof *d->seen);
    d->last = tally_arena_allocate(d->arena, n, sizeof *d->last);
    d->storage = tally_arena_allocate(d->arena, n, sizeof *d->storage);
    d->targets = tally_arena_allocate(d->arena, n, sizeof *d->targets);
    d->array = tally_arena_allocate(d->arena, n, sizeof(plan_array *));
    d->storages = tally_arena_allocate(d->arena, n, sizeof *d->storages);
    TALLY_TRY(tally_arena_check(d->arena, "the plan of %zu nodes", d->g->count));
    memset(d->last, 0xff, n * sizeof *d->last);
    memset(d->storage, 0xff, n * sizeof *d->storage);
    return TALLY_OK;
}

static size_t results_of(const tally_node *first)
{
    return first->op->results ? first->op->results : 1;
}

static bool is_leaf(const tally_node *n)
{
    return n->op == &tally_leaf_input || n->op == &tally_leaf_buffer ||
           n->op == &tally_leaf_classes;
}

/* ---- scheduling ---- */

static size_t number_of(tally_node *n)
{
    return tally_node_now(n)->number;
}

static void visit(planner *d, tally_node *n)
{
    tally_node *first = n - n->result;
    bool done[TALLY_OPERANDS_MOST] = {false};

    if (d->seen[first->number]) return;
    d->seen[first->number] = true;
    for (size_t visited = 0; visited < first->operands; visited++) {
        size_t newest = none;

        for (size_t i = 0; i < first->operands; i++)
            if (!done[i] && (newest == none ||
                             number_of(first->x[i]) > number_of(first->x[newest])))
                newest = i;
        done[newest] = true;
        visit(d, tally_node_now(first->x[newest]));
    }
    d->order[d->length++] = first;
}

static void read_at(planner *d, tally_node *n, size_t step)
{
    size_t *last = &d->last[tally_node_now(n)->number];

    if (*last == none || *last < step) *last = step;
}

/* Reading a view also reads the node that it is a view of. */
static void find_last_readers(planner *d)
{
    for (size_t i = 0; i < d->g->target_count; i++) {
        const tally_target *t = &d->g->targets[i];

        d->targets[tally_node_now(t->node)->number]++;
        if (t->moves) read_at(d, t->node, d->pause);
    }
    for (size_t p = d->length; p-- > 0;) {
        const tally_node *first = d->order[p];
        size_t until = first->op->is_view ? d->last[first->number] : none;

        for (size_t i = 0; i < first->operands; i++)
            read_at(d, first->x[i], until == none ? p : until);
    }
}

/* ---- memory ---- */

/* Whether n is computed directly in its output, because no node reads it. */
static bool is_made_in_place(const planner *d, const tally_node *n)
{
    return !is_leaf(n) && !n->op->is_view && d->last[n->number] == none &&
           d->targets[n->number] == 1;
}

static size_t values_of(const planner *d, const tally_shape *s)
{
    size_t values = tally_shape_values(s), rows = s->set ? d->rows : 1;

    return rows && values > SIZE_MAX / 64 / rows ? SIZE_MAX / 64 : values * rows;
}

/* The storage of an operand that y may overwrite in step p, or none. */
static size_t find_reusable(const planner *d, const tally_node *y, size_t p)
{
    for (size_t i = 0; i < y->operands; i++) {
        const tally_node *x = tally_node_now(y->x[i]);
        size_t s = d->storage[x->number];

        if (!(y->op->over[y->result] & TALLY_SIZE(i)) || s == none) continue;
        if (d->storages[s].to == p && d->storages[s].written < p &&
            x->shape.set == y->shape.set &&
            tally_shape_values(&x->shape) == tally_shape_values(&y->shape))
            return s;
    }
    return none;
}

static void store(planner *d, const tally_node *y, size_t p)
{
    size_t last = d->last[y->number], s = find_reusable(d, y, p);

    if (s == none) {
        s = d->storage_count++;
        d->storages[s] = (storage){.from = p, .values = values_of(d, &y->shape)};
    }
    d->storages[s].to = last == none || last < p ? p : last;
    d->storages[s].written = p;
    d->storage[y->number] = s;
}

static void find_storages(planner *d)
{
    for (size_t p = 0; p < d->length; p++) {
        const tally_node *first = d->order[p];

        if (is_leaf(first)) continue;
        if (first->op->is_view) {
            d->storage[first->number] = d->storage[tally_node_now(first->x[0])->number];
            continue;
        }
        for (size_t k = 0; k < results_of(first); k++) {
            const tally_node *y = first + k;

            if (is_made_in_place(d, y)) continue;
            if (d->last[y->number] != none || d->targets[y->number]) store(d, y, p);
        }
    }
}

static int by_size(const void *a, const void *b)
{
    const storage *x = *(const storage *const *)a, *y = *(const storage *const *)b;

    if (x->values != y->values) return x->values < y->values ? 1 : -1;
    return x->from < y->from ? -1 : x->from > y->from;
}

/* The lowest offset that is free while s is live.  placed is sorted by offset. */
static size_t find_gap(const storage *s, storage *const *placed, size_t count)
{
    size_t at = 0;

    for (size_t i = 0; i < count; i++) {
        const storage *other = placed[i];

        if (other->to < s->from || s->to < other->from) continue;
        if (other->offset >= at + s->values) break;
        if (other->offset + other->values > at) at = other->offset + other->values;
        at = (at + 15) / 16 * 16; /* multiples of 64 bytes */
    }
    return at < SIZE_MAX / 32 ? at : SIZE_MAX / 32; /* more than any machine has */
}

static bool is_saved(const planner *d, const storage *s)
{
    return d->pause < d->length && s->from < d->pause && s->to >= d->pause;
}

/* Places the saved values after `first` others, and returns the values in the block. */
static size_t place_saved(const planner *d, size_t first, tally_span *saved)
{
    const size_t most = SIZE_MAX / 32 / (d->g->in_flight + 1);

    *saved = (tally_span){(first + 15) / 16 * 16, 0};
    for (storage *s = d->storages; s < d->storages + d->storage_count; s++) {
        if (!is_saved(d, s)) continue;
        s->offset = saved->first + saved->count;
        saved->count += (s->values + 15) / 16 * 16;
        if (saved->count > most) saved->count = most;
    }
    return saved->first + d->g->in_flight * saved->count;
}

/* Assigns the offsets, and returns the number of values in the block. */
static size_t assign_offsets(planner *d, tally_span *saved)
{
    size_t n = 0, end = 0;
    storage **sorted = calloc(2 * d->storage_count + 1, sizeof(storage *));

    if (!sorted) return SIZE_MAX;
    storage **placed = sorted + d->storage_count;

    for (size_t i = 0; i < d->storage_count; i++)
        if (!is_saved(d, &d->storages[i])) sorted[n++] = &d->storages[i];
    qsort(sorted, n, sizeof *sorted, by_size);
    for (size_t i = 0; i < n; i++) {
        storage *s = sorted[i];
        size_t k = i;

        s->offset = find_gap(s, placed, i);
        for (; k > 0 && placed[k - 1]->offset > s->offset; k--)
            placed[k] = placed[k - 1];
        placed[k] = s;
        if (s->offset + s->values > end) end = s->offset + s->values;
    }
    free(sorted);
    return place_saved(d, end, saved);
}

/* ---- the plan ---- */

static plan_array describe(const planner *d, const tally_node *n)
{
    plan_array a = {.shape = n->shape};
    size_t s = d->storage[n->number];

    if (is_leaf(n)) {
        const tally_leaf *leaf = n->options;

        a.slot = leaf->slot;
        a.offset = leaf->offset;
        a.location = n->op == &tally_leaf_input    ? PLAN_INPUT
                     : n->op == &tally_leaf_buffer ? PLAN_BUFFERS
                                                   : PLAN_CLASSES;
    } else if (s != none) {
        a.location = PLAN_BLOCK;
        a.offset = d->storages[s].offset;
    } else if (n->op->is_view) {
        const plan_array *of = d->array[tally_node_now(n->x[0])->number];

        a.location = of->location;
        a.slot = of->slot;
        a.offset = of->offset;
    } else if (is_made_in_place(d, n)) {
        a.location = PLAN_OUTPUT;
    }
    return a;
}

static void add_arrays(planner *d, tally_graph_plan *plan)
{
    for (size_t p = 0; p < d->length; p++)
        for (size_t k = 0; k < results_of(d->order[p]); k++) {
            const tally_node *n = d->order[p] + k;
            plan_array *a = &plan->arrays[plan->array_count++];

            *a = describe(d, n);
            d->array[n->number] = a;
            if (a->location == PLAN_BLOCK && !d->measures)
                a->array.at = plan->block + a->offset;
            if (a->location > PLAN_BLOCK) plan->outside[plan->outside_count++] = a;
        }
}

/* Adds the outputs of a step.  Returns how many temporary values they need. */
static size_t add_targets(const planner *d, tally_graph_plan *plan, plan_step *step,
                          const tally_node *first)
{
    size_t aside = 0;

    step->targets = plan->targets + plan->target_count;
    for (size_t k = 0; k < results_of(first); k++)
        for (size_t i = 0; i < d->g->target_count; i++) {
            const tally_target *t = &d->g->targets[i];
            plan_array *a = d->array[first[k].number];

            if (t->moves || tally_node_now(t->node) != &first[k]) continue;
            if (a->location == PLAN_OUTPUT) {
                a->slot = t->slot;
                a->offset = t->offset;
                a->aside = aside;
                aside += tally_shape_values(&a->shape);
            }
            plan->targets[plan->target_count++] = (plan_target){a, t->slot, t->offset};
            step->target_count++;
        }
    return aside;
}

/* Adds the call of a step; its arrays are listed from `list` on. */
static const tally_values **add_step(const planner *d, tally_graph_plan *plan,
                                     tally_node *first, const tally_values **list)
{
    const tally_operation *op = (const tally_operation *)tally_isa_twin_in(
        tally_fma_isa(tally_isa_used()), &first->op->about, compiled);
    plan_step *step = &plan->steps[plan->step_count++];

    *step = (plan_step){
        .op = op->run ? op : NULL,
        .call = {.options = first->options, .x = list, .compute = d->g->compute}
    };
    for (size_t i = 0; i < first->operands; i++)
        *list++ = &d->array[tally_node_now(first->x[i])->number]->array;
    step->call.y = list;
    for (size_t k = 0; k < results_of(first); k++)
        *list++ = &d->array[first[k].number]->array;
    return list;
}

static void add_moves(const planner *d, tally_graph_plan *plan)
{
    for (size_t i = 0; i < d->g->target_count; i++) {
        const tally_target *t = &d->g->targets[i];

        if (t->moves)
            plan->targets[plan->target_count + plan->move_count++] =
                (plan_target){d->array[tally_node_now(t->node)->number], 0, t->offset};
    }
}

/* The workspace fits the largest step; pages that no step touches cost nothing. */
static tally_status add_steps(const planner *d, tally_graph_plan *plan)
{
    const tally_values **list = plan->lists;
    size_t aside = 0, room = 0;

    for (size_t p = 0; p < d->length; p++) {
        tally_node *first = d->order[p];

        if (is_leaf(first) && !d->targets[first->number]) continue;
        list = add_step(d, plan, first, list);
        plan_step *step = &plan->steps[plan->step_count - 1];

        aside = tally_max(aside, add_targets(d, plan, step, first));
        if (first->op->room) room = tally_max(room, first->op->room(&step->call));
        if (p < d->pause) plan->pause = plan->step_count;
    }
    add_moves(d, plan);
    plan->aside_bytes = aside * sizeof *plan->aside;
    plan->room_bytes = room;
    plan->bytes += plan->aside_bytes + room;
    if (d->measures) return TALLY_OK;
    plan->aside = calloc(aside + 1, sizeof *plan->aside);
    if (!plan->aside)
        return TALLY_FAIL(
            MEMORY, "no memory for the gradient of a layer: %zu values, %s GB", aside,
            TALLY_DIGITS(1e-9 * (double)aside * sizeof *plan->aside, 3));
    plan->room = calloc(room + 64, 1);
    if (!plan->room)
        return TALLY_FAIL(MEMORY, "no memory for a workspace of %zu bytes", room + 64);
    tally_graph_plan_use_huge_pages(plan);
    uintptr_t past = (uintptr_t)plan->room % 64;

    for (size_t i = 0; i < plan->step_count; i++)
        plan->steps[i].call.room = (char *)plan->room + (past ? 64 - past : 0);
    return TALLY_OK;
}

/* Finds the step after which each span of output 0, and all later spans, are final. */
static void find_spans(tally_graph_plan *plan)
{
    size_t end = 0, left = 0;

    for (size_t i = 0; i < plan->target_count; i++) {
        const plan_target *t = &plan->targets[i];
        size_t past = t->offset + tally_shape_values(&t->from->shape);

        if (t->slot == 0 && past > end) end = past;
    }
    for (size_t p = 0; p < plan->step_count; p++) {
        plan_step *step = &plan->steps[p];
        const plan_target *done = step->targets + step->target_count;
        bool lower = true;

        left = end;
        while (lower) {
            lower = false;
            for (const plan_target *t = plan->targets; t < done; t++) {
                size_t values = tally_shape_values(&t->from->shape);

                if (t->slot || t->offset + values != left || values == 0) continue;
                left = t->offset;
                lower = true;
            }
        }
        step->ready = (tally_span){left, end - left};
        end = left;
    }
}

static tally_status allocate(planner *d, tally_graph_plan *plan)
{
    size_t nodes = 0, links = 0, values = assign_offsets(d, &plan->saved);

    for (size_t p = 0; p < d->length; p++) {
        nodes += results_of(d->order[p]);
        links += results_of(d->order[p]) + d->order[p]->operands;
    }
    plan->bytes = values * sizeof(tally_real);
    if (d->measures) values = 0;
    TALLY_TRY(tally_memory_check((double)values * sizeof(tally_real),
                                 "activations of %zu samples", d->rows));
    plan->steps = calloc(d->length + 1, sizeof *plan->steps);
    plan->arrays = calloc(nodes + 1, sizeof *plan->arrays);
    plan->outside = calloc(nodes + 1, sizeof(plan_array *));
    plan->lists = calloc(links + 1, sizeof(tally_values *));
    plan->targets = calloc(d->g->target_count + 1, sizeof *plan->targets);
    plan->block = tally_allocate(values, sizeof(tally_real));
    if (!plan->steps || !plan->arrays || !plan->outside || !plan->lists ||
        !plan->targets || !plan->block)
        return TALLY_FAIL(MEMORY, "no memory for activations of %zu samples: %s GB",
                          d->rows,
                          TALLY_DIGITS(1e-9 * (double)values * sizeof(tally_real), 3));
    return TALLY_OK;
}

static tally_status make(planner *d, tally_graph_plan *plan)
{
    size_t count[TALLY_SETS_MOST];

    TALLY_TRY(open_planner(d));
    for (size_t i = 0; i < d->g->target_count; i++) {
        visit(d, tally_node_now(d->g->targets[i].node));
        if (i < d->g->first_part || !d->g->in_flight) d->pause = d->length;
    }
    find_last_readers(d);
    find_storages(d);
    TALLY_TRY(allocate(d, plan));
    add_arrays(d, plan);
    for (size_t i = 0; i < TALLY_SETS_MOST; i++)
        count[i] = d->rows;
    tally_graph_plan_resize(plan, count);
    TALLY_TRY(add_steps(d, plan));
    if (!d->measures) find_spans(plan);
    return TALLY_OK;
}

static tally_status open_plan(tally_graph_plan **made, tally_graph *g, size_t rows,
                              bool measures)
{
    tally_graph_plan *plan = calloc(1, sizeof *plan);
    TALLY_SCOPED_ARENA arena = {0};
    planner d = {.g = g, .rows = rows, .measures = measures, .arena = &arena};

    *made = NULL;
    if (!plan) return TALLY_FAIL(MEMORY, "no memory for an execution plan");
    plan->rows = rows;
    plan->overwritten = g->overwritten;
    tally_status status = g->status ? g->status : make(&d, plan);

    if (status)
        tally_graph_plan_close(plan);
    else
        *made = plan;
    return status;
}

tally_status tally_graph_plan_open(tally_graph_plan **made, tally_graph *g, size_t rows)
{
    *made = NULL;
    TALLY_TRY(blas_buffers_reserve(1));
    return open_plan(made, g, rows, false);
}

tally_status tally_graph_plan_measure(tally_graph *g, size_t rows, plan_bytes *bytes)
{
    tally_graph_plan *plan;

    TALLY_TRY(open_plan(&plan, g, rows, true));
    *bytes = (plan_bytes){0};
    if (!plan) return TALLY_OK;
    bytes->total = plan->bytes;
    bytes->accumulation = plan->aside_bytes;
    if (plan->room_bytes >= PLAN_LARGE_WORKSPACE) bytes->workspace = plan->room_bytes;
    tally_graph_plan_close(plan);
    return TALLY_OK;
}

void tally_graph_plan_close(tally_graph_plan *plan)
{
    if (!plan) return;
    for (size_t i = 0; plan->arrays && i < plan->array_count; i++)
        for (size_t k = 0; k < 2; k++)
            free(plan->arrays[i].packed[k].at);
    free(plan->steps);
    free(plan->arrays);
    free(plan->outside);
    free(plan->lists);
    free(plan->targets);
    free(plan->block);
    free(plan->room);
    free(plan->aside);
    free(plan);
}
