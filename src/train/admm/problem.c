/* problem.c — the memory of a rank: its layers' variables, and room to work in. */

#include "base/scalar.h"
#include "kernels/gemm/gemm.h"
#include "train/admm/admm.h"

#include <stdio.h>
#include <stdlib.h>

enum { SLOTS_A_LAYER = 8 };

static tally_status no_memory(const admm *a)
{
    return TALLY_FAIL(MEMORY, "no memory for the layers of %zu samples", a->n);
}

static tally_status open_state(admm *a)
{
    const size_t most = SLOTS_A_LAYER * a->count + 2;
    tally_state *s = a->state;

    a->slots = tally_arena_allocate(&a->arena, most + 1, sizeof *a->slots);
    a->names = tally_arena_allocate(&a->arena, most, sizeof *a->names);
    *s = (tally_state){.slots = a->slots};
    s->at = calloc(most, sizeof *s->at);
    s->bytes = calloc(most, sizeof *s->bytes);
    if (a->arena.failed || !s->at || !s->bytes) return no_memory(a);
    s->at[0] = tally_allocate(1, sizeof *a->scalars);
    if (!s->at[0]) return no_memory(a);
    a->slots[0] = (tally_slot){"scalars", TALLY_SHARED, TALLY_ONCE};
    s->bytes[0] = sizeof *a->scalars;
    s->count = 1;
    a->scalars = s->at[0];
    return TALLY_OK;
}

tally_real *admm_keep(admm *a, const char *name, size_t index, size_t count)
{
    tally_state *s = a->state;

    if (a->counted) {
        *a->counted += (double)count * sizeof(tally_real);
        return NULL;
    }
    size_t k = s->count++;

    snprintf(a->names[k], sizeof a->names[k], "%s%zu", name, index);
    a->slots[k] = (tally_slot){a->names[k], TALLY_SHARDED, TALLY_EACH_WEIGHT};
    s->at[k] = a->arena.failed ? NULL : tally_allocate(count, sizeof(tally_real));
    s->bytes[k] = count * sizeof(tally_real);
    a->arena.failed = !s->at[k];
    return s->at[k];
}

tally_real *admm_keep_replicated(admm *a, const char *name, size_t index, size_t count)
{
    tally_real *values = admm_keep(a, name, index, count);

    if (values) a->slots[a->state->count - 1].sharing = TALLY_PRIVATE;
    return values;
}

void *admm_workspace(admm *a, size_t count, size_t size)
{
    if (a->counted) *a->counted += (double)count * (double)size;
    if (a->counted || a->arena.failed) return NULL;
    return tally_arena_allocate(&a->arena, count, size);
}

tally_real *admm_room(admm *a, size_t count)
{
    return admm_workspace(a, count, sizeof(tally_real));
}

/* A layer has copies of its remote neighbors' variables.  Growth stages change the neighbors, so
 * with them it has all copies from the start.  A sequential method has no cut. */
static void open_layer(admm *a, admm_layer *l, const admm_shape *shape)
{
    size_t in = a->n * l->in, out = a->n * l->out;

    if (l->index == 1) a->x = admm_room(a, in);
    l->y = admm_keep(a, "y", l->index, out);
    l->z = admm_keep(a, "z", l->index, out);
    l->p = l->index == 1 ? a->x : admm_keep(a, "p", l->index, in);
    if (a->groups == 1) return;
    const bool grows = a->o->grow.count > 0;

    if (l->index > 1 && (grows || shape[-1].owner != l->owner)) {
        l->q_copy = admm_room(a, in);
        l->u_copy = admm_room(a, in);
    }
    if (l->index < a->count && (grows || shape[1].owner != l->owner))
        l->p_copy = admm_room(a, out);
}

/* Layers that step together need a workspace each; one of them takes the common one.
 * A quantized change keeps its gradient only as codes. */
static void open_layer_workspaces(admm *a)
{
    const bool has_trials =
        a->o->quantize != ADMM_NONE && a->o->quantize != ADMM_CHANGE;
    bool is_taken = false;

    for (admm_layer *l = a->layers; l < a->layers + a->count; l++) {
        if (l->owner != a->group) continue;
        const size_t in = l->index > 1 ? a->n * l->in : 0;

        l->g = is_taken && a->o->quantize != ADMM_CHANGE ? admm_room(a, in) : a->g;
        l->gw = is_taken ? admm_room(a, a->n * l->out) : a->gw;
        l->gradient = is_taken ? admm_room(a, l->in * l->out) : a->gradient;
        l->trial = is_taken && has_trials ? admm_room(a, in) : a->trial;
        is_taken = a->together;
    }
}

static void open_room(admm *a)
{
    size_t in = 1, out = 1, length = 1, outputs = 0;

    for (const admm_layer *l = a->layers; l < a->layers + a->count; l++) {
        if (l->owner != a->group) continue;
        if (l->index > 1) in = tally_max(in, l->in);
        out = tally_max(out, l->out);
        outputs += l->out;
        length = tally_max(length, l->in * l->out);
    }
    a->r = admm_room(a, a->n * out);
    a->g = admm_room(a, a->n * in);
    a->gw = admm_room(a, a->n * out);
    a->gradient = admm_room(a, length);
    a->trial = admm_room(a, a->n * tally_max(in, out));
    a->column = tally_arena_allocate(&a->arena, tally_max(8 * a->widest, 2 * outputs),
                                     sizeof *a->column);
    open_layer_workspaces(a);
    if (!a->o->check) return;
    a->before_z = admm_room(a, a->n * out);
    a->before_b = admm_room(a, out);
    a->before_grid = admm_room(a, a->n * tally_max(in, out));
}

static void open_codes(admm *a, size_t bytes, bool p, bool q)
{
    a->codes = admm_workspace(a, bytes, 1);
    if (p) a->p_down.codes = admm_workspace(a, bytes, 1);
    if (p) a->p_up.codes = admm_workspace(a, bytes, 1);
    if (q) a->q_up.codes = admm_workspace(a, bytes, 1);
    if (q) a->q_down.codes = admm_workspace(a, bytes, 1);
}

static tally_status open_changes(admm *a)
{
    const stage_quantizer q = admm_quantizer(a->o, a->n, a->widest),
                          start = admm_start_quantizer(a->o, a->n, a->widest);

    if (q.bits != 8 && q.bits != 4 && q.bits != 2)
        return TALLY_FAIL(OPTION,
                          "trainer admm: quantize=change takes bits=8, 4 or 2, not %u",
                          q.bits);
    const size_t bytes = stage_quantizer_bytes(&q);

    open_codes(a, bytes, a->groups > 1, a->groups > 1);
    a->start_codes = admm_workspace(a, stage_quantizer_bytes(&start), 1);
    for (admm_layer *l = a->layers + 1; l < a->layers + a->count; l++)
        if (l->owner == a->group)
            l->codes = a->together ? admm_workspace(a, bytes, 1) : a->codes;
    return TALLY_OK;
}

static tally_status open_grid(admm *a)
{
    const admm_options *o = a->o;
    bool p = o->quantize == ADMM_P || o->quantize == ADMM_PQ;
    bool q = o->quantize == ADMM_Q || o->quantize == ADMM_PQ;
    char spec[256];

    if (!p && !q) return TALLY_OK;
    snprintf(spec, sizeof spec, "grid:bits=%llu,levels=%llu,low=%.17g,high=%.17g",
             (unsigned long long)o->bits, (unsigned long long)o->levels, o->low,
             o->high);
    TALLY_TRY(tally_codec_open(&a->grid, spec, a->n * a->widest, 0, 0));
    size_t bytes = tally_codec_bound(&a->grid, a->n * a->widest);

    open_codes(a, bytes, p, q);
    return TALLY_OK;
}

static tally_status open_wires(admm *a)
{
    if (a->counted || a->comm->size == 1) return TALLY_OK;
    a->weight_requests = tally_arena_allocate(&a->arena, 2 * (size_t)a->comm->size,
                                              sizeof(tally_request));
    for (int i = 0; i < (a->comm->size % a->groups ? ADMM_PEERS_MAX : 1); i++) {
        TALLY_TRY(pipeline_message_open(&a->p_down.messages[i], a->comm));
        TALLY_TRY(pipeline_message_open(&a->p_up.messages[i], a->comm));
        TALLY_TRY(pipeline_message_open(&a->q_up.messages[i], a->comm));
        TALLY_TRY(pipeline_message_open(&a->q_down.messages[i], a->comm));
    }
    return TALLY_OK;
}

tally_status admm_open(admm *a, const admm_shape *shapes, size_t count, size_t n,
                       const int32_t *label)
{
    a->count = count;
    a->n = n;
    a->label = label;
    a->input_scale = 1;
    a->together =
        a->between_hosts && a->team_size > 1 && !a->method->sequential && !a->o->check;
    if (!a->total) a->total = n;
    a->layers = tally_arena_allocate(&a->arena, count, sizeof *a->layers);
    a->chain = tally_arena_allocate(&a->arena, count, sizeof *a->chain);
    TALLY_TRY(open_state(a));
    for (size_t i = 0; i < count; i++) {
        a->layers[i] = (admm_layer){.index = i + 1,
                                    .in = shapes[i].in,
                                    .out = shapes[i].out,
                                    .f = shapes[i].f,
                                    .w = shapes[i].w,
                                    .b = shapes[i].b,
                                    .owner = shapes[i].owner};
        a->widest = tally_max(a->widest, shapes[i].out);
        if (shapes[i].owner == a->group) open_layer(a, &a->layers[i], &shapes[i]);
    }
    open_room(a);
    TALLY_TRY(a->o->quantize == ADMM_CHANGE ? open_changes(a) : open_grid(a));
    TALLY_TRY(open_wires(a));
    if (a->method->open) a->method->open(a);
    if (a->arena.failed) return no_memory(a);
    a->scalars->nu = a->o->nu;
    a->scalars->rho = a->o->rho;
    return TALLY_OK;
}

/* X X^T, when a row of it is shorter than a sample and no rank has other samples. */
tally_status admm_take_samples(admm *a)
{
    const admm_layer *l = &a->layers[0];

    if (!a->x || a->n >= l->in || a->n < a->total || a->o->precondition)
        return TALLY_OK;
    a->gram = admm_room(a, a->n * a->n);
    if (!a->gram) return no_memory(a);
    tally_gemm_nt((tally_product){a->n, a->n, l->in}, a->x, a->x, false, a->gram);
    return TALLY_OK;
}

/* The state's arrays are freed by whoever lent it. */
void admm_close(admm *a)
{
    for (int i = 0; i < ADMM_PEERS_MAX; i++) {
        pipeline_message_close(&a->p_down.messages[i]);
        pipeline_message_close(&a->p_up.messages[i]);
        pipeline_message_close(&a->q_up.messages[i]);
        pipeline_message_close(&a->q_down.messages[i]);
    }
    tally_codec_close(&a->grid);
    tally_arena_free(&a->arena);
    *a = (admm){0};
}
