/* tied.c — tensors that two stages use, such as an embedding and the output layer.
 *
 *     the owner    sends W while the pipeline fills, and adds the reader's dW to its own
 *     the reader   computes with that copy, and sends dW while the pipeline drains
 *
 * Only the earlier stage has W among its weights.  The two therefore cannot drift apart under
 * any exchange or optimizer, norms count W once, and the reader keeps no optimizer state for
 * it.  As many bytes travel as in an all-reduce of dW between the two. */

#include "train/other/pipeline/tied.h"

#include "base/scalar.h"
#include "comm/tags.h"
#include "kernels/vector/arrays.h"

static void add_tensor(pipeline_tied *t, tally_arena *arena, const tally_net *net,
                       const net_tie *tie, bool is_own)
{
    tied_tensor *x = &t->at[t->count++];

    *x = (tied_tensor){
        .peer = (int)(is_own ? tie->reader : tie->owner),
        .is_own = is_own,
        .span = {net->layout->tensors[tie->tensor].span.first, tie->count}
    };
    if (!is_own) return;
    t->pending = tally_max(t->pending, x->span.first + x->span.count);
    x->received = tally_arena_allocate(arena, tie->count, sizeof *x->received);
}

tally_status pipeline_tied_open(pipeline_tied *t, tally_arena *arena,
                                const tally_net *net, const net_partition *p,
                                size_t stage)
{
    *t = (pipeline_tied){
        .at = tally_arena_allocate(arena, p->tie_count, sizeof *t->at),
        .weights = tally_arena_allocate(arena, net->tied_length, sizeof *t->weights),
        .gradient = tally_arena_allocate(arena, net->tied_length, sizeof *t->gradient)};
    for (const net_tie *tie = p->ties; t->at && tie < p->ties + p->tie_count; tie++)
        if (tie->owner == stage || tie->reader == stage)
            add_tensor(t, arena, net, tie, tie->owner == stage);
    return tally_arena_check(arena, "the weights that stage %zu shares", stage);
}

void pipeline_tied_close(pipeline_tied *t)
{
    for (size_t i = 0; i < t->count; i++) {
        pipeline_message_close(&t->at[i].weights);
        pipeline_message_close(&t->at[i].gradient);
    }
    *t = (pipeline_tied){0};
}

/* Both ends list their tensors in the same order, so one tag is enough. */
static int tag_of(bool training)
{
    return training ? PIPELINE_TIED_TAG : EVALUATION_TIED_TAG;
}

static tally_status send(pipeline_tied *t, tied_tensor *x, const tally_real *v,
                         bool training)
{
    const size_t bytes = x->span.count * sizeof *v;

    if (training) t->sent[tally_comm_link(t->comm, x->peer)] += bytes;
    return pipeline_message_send(x->is_own ? &x->weights : &x->gradient, t->comm,
                                 x->peer, tag_of(training), v + x->span.first, bytes,
                                 bytes);
}

static tally_status expect(pipeline_tied *t, tied_tensor *x, bool training)
{
    return pipeline_message_receive(
        x->is_own ? &x->gradient : &x->weights, t->comm, x->peer, tag_of(training),
        x->is_own ? x->received : t->weights + x->span.first,
        x->span.count * sizeof *t->weights);
}

tally_status pipeline_tied_begin(pipeline_tied *t, const tally_real *w, bool training)
{
    for (tied_tensor *x = t->at; x < t->at + t->count; x++) {
        if (x->is_own) TALLY_TRY(send(t, x, w, training));
        if (training || !x->is_own) TALLY_TRY(expect(t, x, training));
    }
    for (tied_tensor *x = t->at; x < t->at + t->count; x++)
        if (!x->is_own) TALLY_TRY(pipeline_message_wait(&x->weights));
    return TALLY_OK;
}

tally_status pipeline_tied_end(pipeline_tied *t, tally_real *g)
{
    for (tied_tensor *x = t->at; g && x < t->at + t->count; x++)
        if (!x->is_own) TALLY_TRY(send(t, x, t->gradient, true));
    for (tied_tensor *x = t->at; x < t->at + t->count; x++) {
        TALLY_TRY(pipeline_message_wait(&x->weights));
        TALLY_TRY(pipeline_message_wait(&x->gradient));
        if (g && x->is_own)
            tally_vector_add(1, x->received, x->span.count, g + x->span.first);
    }
    return TALLY_OK;
}
