/* evaluate.c — a pipelined forward pass, in which activations travel instead of weights.
 *
 *     stage 0      fetches samples, its layers   x ->
 *     stage s                       its layers        x ->
 *     last stage                    its layers, loss
 *
 * The replicas of a stage divide the samples.  A sample and its label cross each boundary
 * unquantized.  If the weights are fewer bytes, stage 0 computes all layers, with the same bits. */

#include "train/common/stages/evaluate.h"

#include "base/scalar.h"
#include "comm/tags.h"
#include "data/source.h"
#include "model/net.h"
#include "model/score.h"

#include <string.h>

enum { BLOCK_ROWS = 256 };

/* A rank's part of one evaluation. */
typedef struct pass {
    tally_split split;
    uint64_t max_rows;
    stage_output_reader *read;
    void *context;
    int stages, replicas, stage, replica;
    const tally_layer *begin, *end;
} pass;

static int first_position(const stage_layout *l, int stage)
{
    return stage * l->replicas + (stage < l->larger ? stage : l->larger);
}

static int neighbor(const stage_evaluator *e, const pass *p, int distance)
{
    return tally_nodes_rank_at(e->layout.rank_order,
                               first_position(&e->layout, p->stage + distance) +
                                   p->replica);
}

/* Returns the end of the layers if there is no such dense layer. */
static const tally_layer *dense_layer(const stage_evaluator *e, size_t index)
{
    size_t count;
    const tally_layer *l = tally_net_layers(e->net, &count), *end = l + count;

    for (size_t seen = 0; l < end; l++)
        if (l->span.count > 0 && seen++ == index) break;
    return l;
}

const tally_layer *stage_last_layer(const stage_evaluator *e)
{
    size_t count;
    const tally_layer *layers = tally_net_layers(e->net, &count);

    return &layers[count - 1];
}

int stage_last_rank(const stage_evaluator *e)
{
    return tally_nodes_rank_at(e->layout.rank_order,
                               first_position(&e->layout, e->layout.stages - 1));
}

bool stage_evaluation_needs_weights(const stage_evaluator *e, tally_split split,
                                    uint64_t max_rows)
{
    tally_sampler whole = *e->sampler;
    uint64_t values = 0;

    whole.size = 1;
    for (int s = 1; s < e->layout.stages; s++)
        values += dense_layer(e, e->layout.first[s])->in + 1;
    values *= tally_min(tally_sampler_share(&whole, split, 0), max_rows);
    return e->comm->nodes > 1 &&
           values > e->net->layout.length * (uint64_t)(e->comm->size - 1);
}

static tally_status read_inputs(stage_evaluator *e, const pass *p, const uint64_t *rows,
                                size_t n, int32_t *labels)
{
    const tally_source *source = e->net->source;
    const bool is_held_out = p->split == TALLY_VALIDATE && source->validate_count == 0;
    tally_request r[2] = {{0}};

    if (p->stage == 0)
        return source->ops->fetch(source, is_held_out ? TALLY_TRAIN : p->split, rows, n,
                                  e->x, labels);
    const int from = neighbor(e, p, -1);

    TALLY_TRY(tally_irecv(e->comm, from, STAGE_VALUES_TAG, e->x,
                          n * p->begin->in * sizeof *e->x, &r[0]));
    TALLY_TRY(tally_irecv(e->comm, from, STAGE_LABELS_TAG, labels, n * sizeof *labels,
                          &r[1]));
    TALLY_TRY(tally_wait(e->comm, &r[0], NULL));
    return tally_wait(e->comm, &r[1], NULL);
}

/* The outputs replace the inputs in e->x. */
static void forward(stage_evaluator *e, const pass *p, size_t n)
{
    for (const tally_layer *l = p->begin; l < p->end; l++) {
        tally_real *input = e->x;

        l->ops->forward(l, e->w, input, n, e->y);
        e->x = e->y;
        e->y = input;
    }
}

static tally_status send_outputs(stage_evaluator *e, const pass *p, size_t n,
                                 struct stage_rows *m)
{
    const int to = neighbor(e, p, 1);
    const size_t bytes = n * p->end[-1].out * sizeof *e->x;

    memcpy(m->values, e->x, bytes);
    TALLY_TRY(
        tally_isend(e->comm, to, STAGE_VALUES_TAG, m->values, bytes, &m->sent[0]));
    return tally_isend(e->comm, to, STAGE_LABELS_TAG, m->labels, n * sizeof *m->labels,
                       &m->sent[1]);
}

static tally_status await_sent(tally_comm *c, struct stage_rows *m)
{
    for (int i = 0; i < 2; i++)
        if (m->sent[i].active) TALLY_TRY(tally_wait(c, &m->sent[i], NULL));
    return TALLY_OK;
}

static tally_status run_pass(stage_evaluator *e, const pass *p)
{
    const int replicas = p->replicas, replica = p->replica;
    uint64_t rows[BLOCK_ROWS];
    tally_sampler sampler = *e->sampler;

    sampler.size = replicas;
    const uint64_t all = tally_sampler_share(&sampler, p->split, replica);
    const uint64_t count = tally_min(all, (p->max_rows - 1) / (uint64_t)replicas + 1);

    for (uint64_t first = 0; first < count; first += BLOCK_ROWS) {
        struct stage_rows *m = &e->messages[first / BLOCK_ROWS % 2];
        const size_t n = tally_min(count - first, BLOCK_ROWS);

        for (size_t i = 0; i < n; i++)
            tally_sampler_rows(&sampler, p->split, replica, (first + i) * all / count,
                               1, &rows[i]);
        TALLY_TRY(await_sent(e->comm, m));
        TALLY_TRY(read_inputs(e, p, rows, n, m->labels));
        forward(e, p, n);
        if (p->stage + 1 < p->stages)
            TALLY_TRY(send_outputs(e, p, n, m));
        else
            p->read(p->context, e->x, m->labels, n);
    }
    TALLY_TRY(await_sent(e->comm, &e->messages[0]));
    return await_sent(e->comm, &e->messages[1]);
}

static tally_status allocate(stage_evaluator *e)
{
    size_t count, max_out = 0;
    const tally_layer *layers = tally_net_layers(e->net, &count);

    for (size_t i = 0; i < count; i++)
        max_out = tally_max(max_out, layers[i].out);
    const size_t values = BLOCK_ROWS * tally_max(layers->in, max_out);

    e->x = tally_arena_allocate(&e->arena, values, sizeof *e->x);
    e->y = tally_arena_allocate(&e->arena, values, sizeof *e->y);
    for (struct stage_rows *m = e->messages; m < e->messages + 2; m++) {
        m->values =
            tally_arena_allocate(&e->arena, BLOCK_ROWS * max_out, sizeof *m->values);
        m->labels = tally_arena_allocate(&e->arena, BLOCK_ROWS, sizeof *m->labels);
    }
    return tally_arena_check(&e->arena, "the evaluation of %d samples", BLOCK_ROWS);
}

tally_status stage_read_outputs(stage_evaluator *e, tally_split split,
                                uint64_t max_rows, stage_output_reader *read,
                                void *context)
{
    static const size_t all_layers[] = {0, SIZE_MAX};

    if (!e->x) TALLY_TRY(tally_agree(e->comm, allocate(e)));
    const stage_layout layout = stage_evaluation_needs_weights(e, split, max_rows)
                                    ? (stage_layout){1, e->layout.replicas, all_layers}
                                    : e->layout;
    pass p = {split, max_rows, read, context, layout.stages, layout.replicas};
    const int position = tally_nodes_position(e->layout.rank_order, e->comm->rank);

    while (first_position(&layout, p.stage + 1) <= position)
        p.stage++;
    p.replica = position - first_position(&layout, p.stage);
    if (p.stage >= p.stages || p.replica == p.replicas) return TALLY_OK;
    p.begin = dense_layer(e, layout.first[p.stage]);
    p.end = dense_layer(e, layout.first[p.stage + 1]);
    return run_pass(e, &p);
}

tally_status stage_read_last_inputs(stage_evaluator *e, uint64_t max_rows,
                                    stage_output_reader *read, void *context)
{
    const stage_layout *layout = &e->layout;
    const int position = tally_nodes_position(layout->rank_order, e->comm->rank);
    pass p = {TALLY_TRAIN,
              max_rows,
              read,
              context,
              .stages = 1,
              .replicas = 1,
              .begin = dense_layer(e, 0),
              .end = stage_last_layer(e)};

    if (!e->x) TALLY_TRY(tally_agree(e->comm, allocate(e)));
    if (stage_evaluation_needs_weights(e, TALLY_TRAIN, max_rows))
        return e->comm->rank == stage_last_rank(e) ? run_pass(e, &p) : TALLY_OK;
    p.stages = layout->stages;
    while (p.stage < p.stages && first_position(layout, p.stage) != position)
        p.stage++;
    if (p.stage == p.stages) return TALLY_OK;
    p.begin = dense_layer(e, layout->first[p.stage]);
    if (p.stage + 1 < p.stages) p.end = dense_layer(e, layout->first[p.stage + 1]);
    return run_pass(e, &p);
}

typedef struct own_score {
    const stage_evaluator *e;
    tally_score sum;
} own_score;

static void score_outputs(void *context, const tally_real *outputs,
                          const int32_t *labels, size_t n)
{
    own_score *own = context;
    const tally_loss *loss = tally_net_loss(own->e->net);

    loss->ops->score(loss, outputs, labels, n, stage_last_layer(own->e)->out, 1, NULL,
                     &own->sum);
}

static void add_score(const void *context, void *sum, const void *record)
{
    (void)context;
    tally_score_add(sum, record);
}

tally_status stage_evaluate(stage_evaluator *e, tally_split split, uint64_t max_rows,
                            tally_score *score)
{
    own_score own = {e};

    TALLY_TRY(stage_read_outputs(e, split, max_rows, score_outputs, &own));
    if (!e->scores.sum)
        TALLY_TRY(tally_fold_open(&e->scores, e->comm, SCORES_NUMBER, sizeof own.sum,
                                  add_score, NULL));
    TALLY_TRY(tally_fold_start(&e->scores, &own.sum));
    TALLY_TRY(tally_fold_wait(&e->scores));
    *score = *(const tally_score *)e->scores.sum;
    return TALLY_OK;
}

void stage_evaluator_close(stage_evaluator *e)
{
    tally_fold_close(&e->scores);
    tally_arena_free(&e->arena);
}
