/* passes.c — the gradient and the loss of a request, by the stages of a pipeline.
 *
 *     forward i    x <- previous stage;  y = layers(x) -> next stage
 *     backward i   dy <- next stage;     g += dw;  dx -> previous stage
 *
 * in the order of schedule.h.  The last stage has the loss, and runs both as one pass.  Every
 * stage knows the samples of a request, so only activations and their gradients travel.
 * Receives are posted as soon as their buffer is free, and sends are waited for only at the
 * end.  Micro-batches add up in the same order as on one rank.  Megatron-LM's interleaving of
 * stages is not implemented. */

#include "comm/comm.h"
#include "comm/monitor/trace.h"
#include "train/other/pipeline/pipeline.h"

#include <string.h>

typedef struct request {
    pipeline *p;
    tally_samples s;
    size_t count; /* of micro-batches */
    net_call call;
    tally_listener listener; /* the caller's */
    size_t announced;        /* it has been told of the gradient from here on */
} request;

static bool is_training(const request *r)
{
    return r->call.quantity == NET_GRADIENT;
}

/* ---- the listener ---- */

static tally_status announce(request *r, size_t first)
{
    if (first >= r->announced || !r->listener.ready) return TALLY_OK;
    const tally_span s = {first, r->announced - first};

    const tally_trace *trace = r->p->stage_comm->trace;
    const char *pass = trace ? trace->doing : NULL;

    r->announced = first;
    TALLY_TRY(r->listener.ready(r->listener.context, s));
    tally_trace_do(r->p->stage_comm, pass); /* the listener has named its own parts */
    return TALLY_OK;
}

/* The gradient of a tied tensor is final only when that of the other stage is added. */
static tally_status ready(void *context, tally_span s)
{
    request *r = context;

    return announce(r, s.first > r->p->tied.pending ? s.first : r->p->tied.pending);
}

/* ---- one micro-batch ---- */

/* share: of the operations of a gradient, for simulated ranks. */
static tally_status run(request *r, const tally_batch *batch, net_boundary *b,
                        tally_real *buffers, double share)
{
    pipeline *p = r->p;
    net_call call = r->call;

    b->tied = p->tied.weights;
    b->tied_gradient = p->tied.gradient;
    call.boundary = b;
    if (is_training(r)) {
        tally_trace_do(p->stage_comm, !p->next.depth ? "forward and backward"
                                      : b->backward  ? "backward"
                                                     : "forward");
        if (p->stage_comm->ops->spend)
            tally_spend(
                p->stage_comm,
                share *
                    tally_net_cost(&p->graphs->net, tally_batch_size_of(batch)).flops /
                    p->flops);
    }
    return net_graphs_run(p->graphs, &call, batch, buffers);
}

static tally_real *saved_samples(const pipeline *p, size_t i)
{
    return p->saved_samples +
           i % p->next.depth * p->loader->capacity * tally_loader_width(p->loader);
}

static tally_real *saved_buffers(const pipeline *p, size_t i)
{
    return p->saved_buffers + i % p->next.depth * p->net->kept.length;
}

/* The backward pass reads the samples and the buffers as they are now. */
static void save_inputs(pipeline *p, const tally_batch *batch)
{
    memcpy(saved_buffers(p, batch->index), p->net->buffers,
           p->net->kept.length * sizeof(tally_real));
    if (p->stage == 0)
        memcpy(saved_samples(p, batch->index), batch->x,
               batch->samples.count * tally_loader_width(p->loader) *
                   sizeof(tally_real));
}

/* The input of micro-batch i is no longer needed. */
static tally_status release_input(request *r, size_t i)
{
    pipeline_link *previous = &r->p->previous;

    if (i + previous->depth >= r->count) return TALLY_OK;
    return pipeline_link_expect(previous, i + previous->depth);
}

static tally_status receive_input(request *r, size_t i, tally_batch *batch,
                                  net_boundary *b)
{
    pipeline *p = r->p;

    if (p->previous.depth && p->next.depth)
        tally_loader_describe(p->loader, r->s, i, batch);
    else
        TALLY_TRY(
            tally_loader_load(p->loader, r->s, i, r->call.quantity != NET_LOSS, batch));
    b->x = pipeline_link_input(&p->previous, i);
    return pipeline_link_receive(&p->previous, i, batch->samples.count);
}

static tally_status forward(request *r, size_t i)
{
    pipeline *p = r->p;
    net_boundary b = {.copy = is_training(r) ? i % p->next.depth : 0};
    tally_batch batch;

    TALLY_TRY(receive_input(r, i, &batch, &b));
    TALLY_TRY(pipeline_link_reserve(&p->next, i, &b.y));
    if (is_training(r)) {
        save_inputs(p, &batch);
        TALLY_TRY(pipeline_link_expect(&p->next, i));
    }
    TALLY_TRY(run(r, &batch, &b, p->net->buffers, 1.0 / 3));
    return pipeline_link_send(&p->next, i, batch.samples.count);
}

static tally_status backward(request *r, size_t i)
{
    pipeline *p = r->p;
    net_boundary b = {.x = p->stage ? pipeline_link_input(&p->previous, i)
                                    : saved_samples(p, i),
                      .dy = pipeline_link_input(&p->next, i),
                      .backward = true,
                      .copy = i % p->next.depth};
    tally_batch batch;

    tally_loader_describe(p->loader, r->s, i, &batch);
    TALLY_TRY(pipeline_link_receive(&p->next, i, batch.samples.count));
    TALLY_TRY(pipeline_link_reserve(&p->previous, i, &b.dx));
    TALLY_TRY(run(r, &batch, &b, saved_buffers(p, i), 2.0 / 3));
    TALLY_TRY(release_input(r, i));
    return pipeline_link_send(&p->previous, i, batch.samples.count);
}

static tally_status forward_and_backward(request *r, size_t i)
{
    pipeline *p = r->p;
    net_boundary b = {0};
    tally_batch batch;

    TALLY_TRY(receive_input(r, i, &batch, &b));
    TALLY_TRY(pipeline_link_reserve(&p->previous, i, &b.dx));
    TALLY_TRY(run(r, &batch, &b, p->net->buffers, 1));
    TALLY_TRY(release_input(r, i));
    return pipeline_link_send(&p->previous, i, batch.samples.count);
}

/* ---- a request ---- */

static tally_status begin(request *r)
{
    pipeline *p = r->p;
    const size_t usual = p->schedule.micro_batches;

    TALLY_TRY(tally_loader_begin(p->loader, r->s, is_training(r) && usual ? usual : 1));
    r->count = tally_loader_parts(p->loader, r->s);
    p->previous.training = p->next.training = is_training(r);
    p->previous.step = p->next.step = r->s.step;
    for (size_t i = 0; i < p->previous.depth && i < r->count; i++)
        TALLY_TRY(pipeline_link_expect(&p->previous, i));
    return pipeline_tied_begin(&p->tied, r->call.w, is_training(r));
}

static tally_status end(request *r, tally_real *g)
{
    TALLY_TRY(pipeline_tied_end(&r->p->tied, g));
    TALLY_TRY(pipeline_link_flush(&r->p->previous));
    return pipeline_link_flush(&r->p->next);
}

static tally_status train(request *r)
{
    const size_t in_flight = r->p->next.depth;

    for (size_t started = 0, done = 0; done < r->count;) {
        tally_trace_call_waits(r->p->stage_comm->trace, "idle");
        if (!in_flight)
            TALLY_TRY(forward_and_backward(r, done++));
        else if (pipeline_goes_forward(in_flight, r->count, started, done))
            TALLY_TRY(forward(r, started++));
        else
            TALLY_TRY(backward(r, done++));
    }
    return TALLY_OK;
}

tally_status pipeline_gradient(tally_objective *f, const tally_real *w, tally_samples s,
                               tally_real *g, tally_listener l, tally_score *score)
{
    pipeline *p = f->inner;
    const double blocked = tally_blocked(p->stage_comm);
    request r = {.p = p, .s = s, .listener = l, .announced = f->layout.length};

    if (s.count == 0 && !s.peers)
        return p->net->ops->gradient(p->net, w, s, g, l, score);
    r.call = (net_call){
        .quantity = NET_GRADIENT,
        .w = w,
        .result = g,
        .listener = {ready, &r},
        .score = score
    };
    tally_trace_call_waits(p->stage_comm->trace, "idle");
    TALLY_TRY(begin(&r));
    TALLY_TRY(train(&r));
    tally_trace_call_waits(p->stage_comm->trace, "idle");
    TALLY_TRY(end(&r, g));
    p->idle += tally_blocked(p->stage_comm) - blocked;
    return announce(&r, 0);
}

static tally_status evaluate(request *r, size_t i)
{
    net_boundary b = {0};
    tally_batch batch;

    if (r->p->next.depth) return forward(r, i);
    TALLY_TRY(receive_input(r, i, &batch, &b));
    return run(r, &batch, &b, r->p->net->buffers, 0);
}

tally_status pipeline_forward(pipeline *p, net_quantity quantity, const tally_real *w,
                              tally_samples s, tally_score *score)
{
    tally_real loss;
    request r = {
        .p = p,
        .s = s,
        .call = {.quantity = quantity, .w = w, .result = &loss, .score = score}
    };

    if (s.count == 0) return TALLY_OK;
    r.s.peers = NULL;
    TALLY_TRY(begin(&r));
    for (size_t i = 0; i < r.count; i++) {
        TALLY_TRY(evaluate(&r, i));
        TALLY_TRY(release_input(&r, i));
    }
    return end(&r, NULL);
}
