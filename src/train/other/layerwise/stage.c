/* stage.c — a rank's layers, with their links, samples and workspace. */

#include "comm/tags.h"
#include "kernels/random/random.h"
#include "train/other/layerwise/layerwise.h"

static tally_status open_boundary(const layerwise_stage *s, tally_arena *arena,
                                  int peer, int tag, stage_boundary *b)
{
    b->comm = s->comm;
    b->spent = s->spent;
    b->peer = tally_nodes_rank_at(s->plan->rank_order, peer);
    b->tag = tag;
    return stage_boundary_open(b, arena);
}

/* Between layer i and the next, of which at least one is this rank's. */
static tally_status open_link(const layerwise_stage *s, tally_arena *arena, size_t i)
{
    layerwise_layer *l = &s->plan->layers[i];
    layerwise_link *link = tally_arena_allocate(arena, 1, sizeof *link);
    const int peer = tally_nodes_position(s->plan->rank_order, s->comm->rank) -
                     (l < s->begin) + (l + 1 == s->end);

    TALLY_TRY(tally_arena_check(arena, "a link between layers"));
    *link = layerwise_plan_link(s->plan, i);
    link->gradients.quantizer.seed =
        tally_random(s->sampler->seed, TALLY_FOR_ROUNDING, 0, i);
    l->above = l[1].below = link;
    TALLY_TRY(open_boundary(s, arena, peer, ACTIVATIONS_TAG, &link->activations));
    return open_boundary(s, arena, peer, GRADIENTS_TAG, &link->gradients);
}

static tally_status open_reports(const layerwise_stage *s, tally_arena *arena, int peer,
                                 stage_boundary *b)
{
    *b = (stage_boundary){.depth = s->plan->layers->lag + 1,
                          .header_bytes = sizeof s->report};
    return open_boundary(s, arena, peer, STAGE_REPORT_TAG, b);
}

static tally_status open_workspace(layerwise_stage *s, tally_arena *arena)
{
    const size_t n = s->plan->batch, in = s->plan->max_in, out = s->plan->max_out;

    s->rows = tally_arena_allocate(arena, 2 * n, sizeof *s->rows);
    s->labels = tally_arena_allocate(arena, n, sizeof *s->labels);
    s->p = tally_arena_allocate(arena, n * in, sizeof *s->p);
    s->p_gradient = tally_arena_allocate(arena, n * in, sizeof *s->p);
    s->y = tally_arena_allocate(arena, n * out, sizeof *s->y);
    s->e = tally_arena_allocate(arena, n * out, sizeof *s->e);
    s->slope = tally_arena_allocate(arena, n * out, sizeof *s->slope);
    s->p_mean = tally_arena_allocate(arena, in, sizeof *s->p);
    s->e_mean = tally_arena_allocate(arena, out, sizeof *s->e);
    s->gram = tally_arena_allocate(arena, n * n, sizeof *s->gram);
    s->overlap = tally_arena_allocate(arena, n, sizeof *s->overlap);
    s->factor = tally_arena_allocate(arena, n * n, sizeof *s->factor);
    return tally_arena_check(arena, "a batch of %zu samples", n);
}

tally_status layerwise_stage_open(layerwise_stage *s, tally_arena *arena)
{
    const layerwise_plan *plan = s->plan;
    const int position = tally_nodes_position(plan->rank_order, s->comm->rank),
              stages = (int)plan->stages;

    s->begin = s->end = plan->layers;
    TALLY_TRY(open_workspace(s, arena));
    if (position + 1 >= stages && position + 1 < s->comm->size)
        TALLY_TRY(open_reports(s, arena, position + 1, &s->report_out));
    if (position >= stages) return open_reports(s, arena, position - 1, &s->report_in);
    const size_t first = plan->first[position], end = plan->first[position + 1];

    s->begin += first;
    s->end += end;
    for (size_t i = first ? first - 1 : 0; i < end && i + 1 < plan->count; i++)
        TALLY_TRY(open_link(s, arena, i));
    return TALLY_OK;
}

void layerwise_stage_close(layerwise_stage *s)
{
    for (size_t i = 0; i + 1 < s->plan->count; i++) {
        layerwise_layer *l = &s->plan->layers[i];

        if (!l->above) continue;
        stage_boundary_close(&l->above->activations);
        stage_boundary_close(&l->above->gradients);
        l->above = l[1].below = NULL;
    }
    stage_boundary_close(&s->report_in);
    stage_boundary_close(&s->report_out);
}

/* The last batch of an epoch is filled up from the first. */
tally_status layerwise_fetch(layerwise_stage *s, uint64_t k, tally_real *x)
{
    const tally_source *source = s->net->source;
    const size_t count = tally_sampler_train(s->sampler, k, 0, s->rows);

    if (count < s->plan->batch)
        tally_sampler_train(s->sampler, k - k % tally_sampler_steps(s->sampler), 0,
                            s->rows + count);
    return source->ops->fetch(source, TALLY_TRAIN, s->rows, s->plan->batch, x,
                              s->labels);
}

static tally_status expect(const layerwise_stage *s, stage_boundary *b, uint64_t k)
{
    for (size_t i = k == s->first_step ? 0 : b->depth - 1; i < b->depth; i++)
        TALLY_TRY(stage_boundary_expect(b, k + i));
    return TALLY_OK;
}

tally_status layerwise_expect(layerwise_stage *s, uint64_t k)
{
    for (const layerwise_layer *l = s->begin; l < s->end; l++) {
        if (l->below) TALLY_TRY(expect(s, &l->below->activations, k));
        if (l->above) TALLY_TRY(expect(s, &l->above->gradients, k));
    }
    return TALLY_OK;
}

tally_status layerwise_pass_report(layerwise_stage *s, uint64_t k)
{
    if (s->report_in.depth) {
        TALLY_TRY(stage_boundary_expect(&s->report_in, k));
        TALLY_TRY(stage_boundary_receive(&s->report_in, k, &s->report, NULL, s->y));
    }
    if (!s->report_out.depth) return TALLY_OK;
    return stage_boundary_send(&s->report_out, k, &s->report, s->y, NULL);
}

/* The receives of gradients that remain are those of later steps. */
tally_status layerwise_flush(layerwise_stage *s)
{
    for (const layerwise_layer *l = s->begin; l < s->end; l++) {
        if (l->above) TALLY_TRY(stage_boundary_flush(&l->above->activations));
        if (!l->below) continue;
        TALLY_TRY(stage_boundary_flush(&l->below->activations));
        TALLY_TRY(stage_boundary_flush(&l->below->gradients));
    }
    return stage_boundary_flush(&s->report_out);
}
