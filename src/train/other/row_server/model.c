/* model.c — a network whose table is on the servers, as an objective of its dense layers. */

#include "train/other/row_server/model.h"

#include "optim/optimizer/rule.h"

#include <stdlib.h>

static tally_status init(tally_objective *f, uint64_t seed, tally_real *w)
{
    served_model *m = f->inner;

    TALLY_TRY(tally_net_init_dense(m->net, seed, w));
    table_shard_init(&m->service.shard, m->net, seed, w);
    return tally_rule_start(&m->service.shard.rule, m->service.shard.w);
}

/* A dry run has no servers, and only times its gradients: any rows will do. */
static tally_status load(served_model *m, tally_samples s)
{
    tally_working_set *set = &m->batch.set;

    if (m->service.is_started) {
        TALLY_TRY(served_batch_request(&m->batch, &m->service, ROW_QUERY, m->net, s));
        return served_batch_receive(&m->batch, &m->service, ROW_QUERY, NULL);
    }
    TALLY_TRY(tally_working_set_load(set, m->net, s));
    for (size_t i = 0; i < set->rows.count; i++)
        set->rows.row[i] /= (uint32_t)m->service.shard.servers;
    tally_rows_gather(m->service.shard.w, set->rows.width, set->rows.row,
                      set->rows.count, set->weights);
    return TALLY_OK;
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    served_model *m = f->inner;

    TALLY_TRY(load(m, s));
    TALLY_TRY(tally_working_set_gradient(&m->batch.set, m->net, w, g, score));
    return l.ready ? l.ready(l.context, (tally_span){0, f->layout.length}) : TALLY_OK;
}

tally_status served_model_evaluate(served_model *m, const tally_real *dense,
                                   tally_samples s, tally_real *logits,
                                   tally_score *score)
{
    TALLY_TRY(load(m, s));
    return tally_working_set_value(&m->batch.set, m->net, dense, logits, score);
}

static tally_status value(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_score *score)
{
    return served_model_evaluate(f->inner, w, s, NULL, score);
}

static tally_cost cost(const tally_objective *f, tally_samples s)
{
    const tally_objective *net = ((const served_model *)f->inner)->net;

    return net->ops->cost(net, s);
}

static const tally_objective_ops ops = {
    .name = "served", .init = init, .gradient = gradient, .value = value, .cost = cost};

served_model *served_model_of(const tally_objective *f)
{
    return f && f->ops == &ops ? f->inner : NULL;
}

tally_status served_model_read_dense(served_model *m, tally_real *dense)
{
    const table_shard *s = &m->service.shard;

    return row_client_read(&m->service, 0,
                           (tally_span){s->table_length, s->dense_length}, dense);
}

static tally_status describe_state(served_model *m)
{
    const tally_state *own = &m->service.shard.rule.state;
    tally_arena *arena = &m->service.arena;

    m->state =
        (tally_state){own->slots, own->count,
                      tally_arena_allocate(arena, own->count, sizeof *own->at),
                      tally_arena_allocate(arena, own->count, sizeof *own->bytes)};
    TALLY_TRY(tally_arena_check(arena, "the state of the optimizer"));
    for (size_t k = 0; k < own->count; k++) {
        const bool is_vector =
            own->slots[k].extent == TALLY_EACH_WEIGHT && own->bytes[k];

        m->state.at[k] = is_vector ? NULL : own->at[k];
        m->state.bytes[k] =
            is_vector ? m->net->layout.length * sizeof(tally_real) : own->bytes[k];
    }
    return TALLY_OK;
}

tally_status served_model_open(served_model **opened, tally_objective *net,
                               tally_comm *c, const char *rule)
{
    served_model *m = *opened = calloc(1, sizeof *m);

    if (!m) return TALLY_FAIL(MEMORY, "no memory for a row server");
    m->net = net;
    m->f = (tally_objective){&ops, {0},       net->source, net->classifies,
                             m,    net->kept, net->buffers};
    TALLY_TRY(tally_layout_without_table(&net->layout, &m->f.layout));
    TALLY_TRY(row_service_open(&m->service, c, &net->layout, rule));
    return describe_state(m);
}

void served_model_close(served_model *m)
{
    if (!m) return;
    row_service_close(&m->service);
    served_batch_close(&m->batch);
    tally_layout_close(&m->f.layout);
    free(m);
}
