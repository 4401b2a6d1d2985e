/* working_set.c — passes of a network over only those rows of its table that a batch uses.
 *
 *     sums <- X weights      the graph, from the sums on      gradient += X^T d sums
 *
 * Li et al., Scaling Distributed Machine Learning with the Parameter Server, 2014. */

#include "model/sparse/working_set.h"

#include "model/graphs.h"
#include "model/layer/embedding_bag.h"
#include "model/sparse/product.h"

#include <stdlib.h>
#include <string.h>

void tally_net_init_rows(const tally_objective *f, uint64_t seed, size_t first,
                         size_t count, tally_real *values)
{
    tally_embedding_bag_init(tally_net_of(f)->layers, seed, (tally_span){first, count},
                             values);
}

/* Layers address their tensors in the flat vector, so they get a layout without the table. */
tally_status tally_net_init_dense(tally_objective *f, uint64_t seed, tally_real *dense)
{
    net_graphs *graphs = tally_net_graphs(f);
    const size_t skipped = f->layout.tensors[0].span.count;
    TALLY_SCOPED tally_tensor *tensors =
        tally_allocate(f->layout.count, sizeof *tensors);
    const tally_layout layout = {f->layout.length - skipped, f->layout.count, tensors};

    if (!tensors) return TALLY_FAIL(MEMORY, "no memory for %zu tensors", layout.count);
    for (size_t i = 1; i < layout.count; i++) {
        tensors[i] = f->layout.tensors[i];
        tensors[i].span.first -= skipped;
    }
    graphs->seed = seed;
    memset(dense, 0, layout.length * sizeof *dense);
    for (size_t i = 1; i < graphs->net.count; i++) {
        tally_layer l = graphs->net.layers[i];

        l.layout = &layout;
        l.span.first -= skipped;
        if (l.ops->init) TALLY_TRY(l.ops->init(&l, seed, dense));
        tally_layer_fill_buffers(&l, f->buffers);
    }
    return TALLY_OK;
}

static size_t count_outputs(const tally_net *net)
{
    return net->layers[net->count - 1].out;
}

tally_status tally_working_set_load(tally_working_set *ws, const tally_objective *f,
                                    tally_samples s)
{
    const net_graphs *graphs = tally_net_graphs(f);
    const size_t width = graphs->net.layers[0].out;

    TALLY_TRY(tally_array_reserve(&ws->sample, &ws->sample_capacity, s.count + 1,
                                  sizeof *ws->sample));
    TALLY_TRY(tally_array_reserve(&ws->label, &ws->label_capacity,
                                  s.count * graphs->net.labels + 1, sizeof *ws->label));
    TALLY_TRY(tally_array_reserve(&ws->sums, &ws->sum_capacity,
                                  graphs->batch_size *
                                      (2 * width + count_outputs(&graphs->net)),
                                  sizeof *ws->sums));
    if (s.count > 0) memmove(ws->sample, s.rows, s.count * sizeof *s.rows);
    ws->samples = s;
    ws->samples.rows = ws->sample;
    ws->rows.width = width;
    TALLY_TRY(tally_sparse_fetch(f->source, tally_stored_split(f->source, s.split),
                                 ws->sample, s.count, &ws->x, ws->label));
    TALLY_TRY(tally_row_set_collect(&ws->rows, ws->x.index, ws->x.entries));
    return tally_array_reserve(&ws->weights, &ws->weight_capacity,
                               ws->rows.count * width + 1, sizeof *ws->weights);
}

static tally_status run(tally_working_set *ws, tally_objective *f, tally_samples s,
                        net_call call, tally_real *logits)
{
    net_graphs *graphs = tally_net_graphs(f);
    const size_t width = ws->rows.width;
    tally_batch batch = {0};

    for (size_t i = 0, first = 0; !batch.is_last; i++, first += batch.samples.count) {
        tally_loader_describe(tally_net_loader(f), s, i, &batch);
        const tally_sparse_batch x =
            tally_sparse_batch_slice(&ws->x, first, batch.samples.count);

        batch.x = ws->sums;
        batch.label = ws->label + first * graphs->net.labels;
        call.per_sample = logits ? logits + first * count_outputs(&graphs->net)
                                 : ws->sums + graphs->batch_size * width;
        tally_sparse_multiply(&x, ws->weights, width, ws->sums);
        TALLY_TRY(net_graphs_run(graphs, &call, &batch, f->buffers));
        if (call.quantity == NET_GRADIENT_FROM_SUMS)
            tally_sparse_add_transposed(&x, call.per_sample, width, ws->rows.value);
    }
    return TALLY_OK;
}

tally_status tally_working_set_gradient(tally_working_set *ws, tally_objective *f,
                                        const tally_real *dense, tally_real *g,
                                        tally_score *score)
{
    const net_call call = {NET_GRADIENT_FROM_SUMS, dense, .result = g, .score = score};

    if (ws->samples.count > 0 || ws->samples.peers)
        return run(ws, f, ws->samples, call, NULL);
    memset(g, 0, (f->layout.length - f->layout.tensors[0].span.count) * sizeof *g);
    return TALLY_OK;
}

tally_status tally_working_set_value(tally_working_set *ws, tally_objective *f,
                                     const tally_real *dense, tally_real *logits,
                                     tally_score *score)
{
    tally_samples s = ws->samples;
    tally_real loss = 0;
    const net_call call = {NET_LOSS_FROM_SUMS, dense, .result = &loss, .score = score};

    s.peers = NULL;
    return s.count > 0 ? run(ws, f, s, call, logits) : TALLY_OK;
}

void tally_working_set_close(tally_working_set *ws)
{
    tally_row_set_close(&ws->rows);
    tally_sparse_batch_close(&ws->x);
    free(ws->weights);
    free(ws->sample);
    free(ws->label);
    free(ws->sums);
    *ws = (tally_working_set){0};
}
