/* pipeline.c — opens one stage of a pipeline, and connects it to the other ranks. */

#include "train/other/pipeline/pipeline.h"

#include "comm/progress.h"
#include "comm/progress_on_demand.h"
#include "parallel/exchange/exchange.h"

#include <stdlib.h>
#include <string.h>

/* ---- the objective ---- */

static tally_status init(tally_objective *f, uint64_t seed, tally_real *w)
{
    tally_objective *net = ((pipeline *)f->inner)->net;

    return net->ops->init(net, seed, w);
}

/* Stages in the middle read no samples. */
static tally_status fetch(tally_objective *f, tally_samples s)
{
    pipeline *p = f->inner;

    if (p->previous.depth && p->next.depth) return TALLY_OK;
    return tally_loader_prefetch(p->loader, s);
}

static tally_status value(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_score *score)
{
    return pipeline_forward(f->inner, NET_LOSS, w, s, score);
}

/* There is no `cost`: each pass charges a simulated rank itself. */
static const tally_objective_ops ops = {
    .name = "pipeline stage",
    .init = init,
    .gradient = pipeline_gradient,
    .fetch = fetch,
    .value = value,
};

/* ---- opening ---- */

/* A link has a buffer for each micro-batch that its earlier stage may have in flight. */
static tally_status open_links(pipeline *p, const char *compression, uint64_t seed)
{
    const tally_net *net = &p->graphs->net;
    const uint64_t stream = 2 * (p->stage * (size_t)p->replicas + (size_t)p->replica);

    if (net->before)
        p->previous =
            (pipeline_link){.peer = (int)p->stage - 1,
                            .depth = pipeline_in_flight(&p->schedule, p->stage - 1),
                            .width = net->layers[net->before - 1].out};
    if (net->after)
        p->next =
            (pipeline_link){.peer = (int)p->stage + 1,
                            .depth = pipeline_in_flight(&p->schedule, p->stage),
                            .width = net->layers[net->count - net->after - 1].out};
    TALLY_TRY(pipeline_link_open(&p->previous, &p->arena, p->loader->capacity,
                                 compression, seed, stream));
    return pipeline_link_open(&p->next, &p->arena, p->loader->capacity, compression,
                              seed, stream + 1);
}

static tally_status allocate_saved(pipeline *p)
{
    const size_t in_flight = p->next.depth;
    const size_t samples =
        p->stage ? 0 : p->loader->capacity * tally_loader_width(p->loader);

    p->saved_samples =
        tally_arena_allocate(&p->arena, in_flight * samples, sizeof(tally_real));
    p->saved_buffers = tally_arena_allocate(&p->arena, in_flight * p->net->kept.length,
                                            sizeof(tally_real));
    return tally_arena_check(&p->arena, "%zu micro-batches in flight", in_flight);
}

static tally_status list_tensors(pipeline *p)
{
    const tally_layout *stage = &p->f.layout;
    size_t offset = 0;

    p->model = &p->graphs->partition.model;
    for (size_t s = 0; s < p->stage; s++)
        offset += p->graphs->partition.stages[s].weights;
    p->first_tensor =
        (size_t)(tally_layout_tensor(p->model, offset) - p->model->tensors);
    p->own = (tally_layout){stage->length, p->model->count,
                            calloc(p->model->count, sizeof *p->own.tensors)};
    if (!p->own.tensors)
        return TALLY_FAIL(MEMORY, "no memory for %zu tensors", p->own.count);
    for (size_t i = 0; i < p->own.count; i++) {
        p->own.tensors[i] = p->model->tensors[i];
        p->own.tensors[i].span = (tally_span){0};
    }
    for (size_t i = 0; i < stage->count; i++)
        p->own.tensors[p->first_tensor + i] = stage->tensors[i];
    return TALLY_OK;
}

tally_status pipeline_open(pipeline *p, const char *compression, uint64_t seed)
{
    p->graphs = tally_net_graphs(p->net);
    p->loader = tally_net_loader(p->net);
    p->f = *p->net; /* borrows its layouts and buffers */
    p->f.ops = &ops;
    p->f.inner = p;
    TALLY_TRY(list_tensors(p));
    TALLY_TRY(open_links(p, compression, seed));
    TALLY_TRY(allocate_saved(p));
    return pipeline_tied_open(&p->tied, &p->arena, &p->graphs->net,
                              &p->graphs->partition, p->stage);
}

/* Also within a host, MPI may move a long message only while its sender is in a call. */
tally_status pipeline_connect(pipeline *p, tally_comm *c)
{
    const bool had_thread = c->progress;

    TALLY_TRY(tally_progress_offer(c));
    if (c->progress && !had_thread) p->threaded = c;
    TALLY_TRY(tally_comm_split(c, p->replica, c->rank, &p->stage_comm));
    p->previous.comm = p->next.comm = p->tied.comm = p->stage_comm;
    return tally_comm_split(c, (int)p->stage, c->rank, &p->replica_comm);
}

static void unwatch(tally_comm *c)
{
    if (!c) return;
    tally_progress_enter(c);
    c->watch = NULL;
    c->trace = NULL;
    tally_progress_leave(c);
}

void pipeline_unwatch(pipeline *p)
{
    unwatch(p->stage_comm);
    unwatch(p->replica_comm);
}

void pipeline_close(pipeline *p)
{
    pipeline_link_close(&p->previous);
    pipeline_link_close(&p->next);
    pipeline_tied_close(&p->tied);
    tally_comm_close(p->replica_comm);
    tally_comm_close(p->stage_comm);
    if (p->threaded) tally_progress_close(p->threaded);
    tally_layout_close(&p->own);
    free(p->totals);
    tally_arena_free(&p->arena);
    *p = (pipeline){0};
}

/* ---- the ledger ---- */

static void add_link(const pipeline_link *l, tally_entry row[TALLY_LINKS])
{
    if (l->depth) tally_entry_add(&row[tally_comm_link(l->comm, l->peer)], &l->sent);
}

tally_status pipeline_extend_ledger(const pipeline *p, tally_ledger *ledger)
{
    const tally_codec_ops *codec = p->stage ? p->previous.codec.ops : p->next.codec.ops;
    const size_t count = p->model->count + p->schedule.stages;
    tally_entry(*at)[TALLY_LINKS] = calloc(count, sizeof *at);

    if (!at) return TALLY_FAIL(MEMORY, "no memory for a ledger of %zu rows", count);
    tally_entry *row = at[p->model->count + p->stage];

    memcpy(at + p->first_tensor, ledger->at, ledger->count * sizeof *at);
    for (size_t k = 0; k < TALLY_LINKS; k++) {
        const uint64_t tied = p->tied.sent[k];

        row[k] = (tally_entry){tied, tied, tied, tied};
    }
    add_link(&p->previous, row);
    add_link(&p->next, row);
    if (codec && codec->variable) ledger->certainty = TALLY_AT_MOST;
    free(ledger->at);
    ledger->at = at;
    ledger->count = count;
    return TALLY_OK;
}
