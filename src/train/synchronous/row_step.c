/* row_step.c — synchronous training in which a step touches only some rows of a table.
 *
 * The gradient has two parts: a row set, and the dense tensors behind the table. */

#include "base/declaration.h"
#include "model/sparse/working_set.h"
#include "optim/rows/row_update.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/levels.h"
#include "parallel/rows/reduce.h"
#include "train/common/learner/byzantine.h"
#include "train/common/learner/shared_weights.h"
#include "train/common/loop/shared_batch.h"
#include "train/synchronous/synchronous.h"

#include <stdlib.h>
#include <string.h>

/* The buckets have their own channel, and rows exclude model averaging. */
static const tally_channel row_channel = TALLY_MIX;

typedef struct row_loop {
    train_loop loop;
    tally_working_set set;
    tally_span dense;
    tally_real *g;      /* a flat vector, whose pages of the table are never written */
    row_reduce *reduce; /* NULL: nothing is exchanged */
    bool wants_host_sums;
    tally_traffic earlier;
    learner_peers peers;
} row_loop;

static tally_status compute_gradient(row_loop *r)
{
    train_loop *l = &r->loop;
    const tally_samples s = train_loop_shared_batch(l, l->step, &r->peers);
    const tally_row_set *rows = &r->set.rows;
    const tally_real *w;

    TALLY_TRY(train_loop_begin_gradient(l, s, false, &w));
    const double begin = byzantine_begin_gradient(l->learner);

    TALLY_TRY(tally_working_set_load(&r->set, l->learner->f, s));
    tally_rows_gather(w, rows->width, rows->row, rows->count, r->set.weights);
    TALLY_TRY(tally_working_set_gradient(&r->set, l->learner->f, w + r->dense.first,
                                         r->g + r->dense.first, &l->score));
    step_agreement_check(&l->agreement, r->dense, r->g);
    step_agreement_check(&l->agreement, (tally_span){0, rows->count * rows->width},
                         rows->value);
    byzantine_end_gradient(l->learner, begin);
    return byzantine_submit(l->learner, &l->t);
}

static void clip(const row_loop *r, const tally_row_set *rows, tally_clip_scope scope)
{
    const tally_clip *c = r->loop.learner->clip;

    if (!c->ops || tally_clip_scope_of(c) != scope) return;
    tally_real *dense = r->g + r->dense.first;

    r->loop.learner->gradient_norm = tally_clip_limit_rows(
        c, tally_clip_measure_rows(c, rows, dense, r->dense.count), rows, dense,
        r->dense.count);
}

static tally_status send_gradient(row_loop *r)
{
    train_loop *l = &r->loop;
    tally_real *g;

    if (!r->reduce) return TALLY_OK;
    TALLY_TRY(gradient_sync_begin(&l->sync, l->step, l->t.rate, &g));
    TALLY_TRY(gradient_sync_ready(&l->sync, 0));
    TALLY_TRY(comm_timer_enter(l->sync.timer, COMM_SEND));
    TALLY_TRY(row_reduce_start(r->reduce, &r->set.rows, l->step, l->t.rate));
    comm_timer_leave(l->sync.timer, "gradient");
    return TALLY_OK;
}

/* The result of all ranks replaces this rank's gradient. */
static tally_status receive_gradient(train_loop *l)
{
    row_loop *r = (row_loop *)l;

    if (!r->reduce) return TALLY_OK;
    TALLY_TRY(gradient_sync_finish_into(&l->sync, l->sync.buffer));
    TALLY_TRY(comm_timer_enter(l->sync.timer, COMM_RECEIVE));
    TALLY_TRY(row_reduce_finish(r->reduce, &r->set.rows));
    comm_timer_leave(l->sync.timer, "apply");
    return TALLY_OK;
}

static tally_status update(row_loop *r)
{
    const train_loop *l = &r->loop;
    const tally_learner *learner = l->learner;

    clip(r, &r->set.rows, TALLY_CLIP_AGREED);
    TALLY_TRY(tally_rule_apply_rows(learner->rule, &l->t, &r->set.rows, learner->w));
    return tally_rule_apply(learner->rule, &l->t, r->dense, learner->w,
                            (tally_view){.values = r->g}, NULL);
}

static tally_status step(train_loop *l)
{
    row_loop *r = (row_loop *)l;
    const tally_learner *learner = l->learner;
    tally_view dense = {0};

    train_loop_begin_step(l, true);
    TALLY_TRY(compute_gradient(r));
    clip(r, &r->set.rows, TALLY_CLIP_LOCAL);
    TALLY_TRY(tally_rule_propose_rows(learner->rule, &l->t, &r->set.rows));
    TALLY_TRY(tally_rule_propose(learner->rule, &l->t, r->dense, r->g, &dense));
    tally_view_numbers(dense, r->dense, r->g);
    TALLY_TRY(send_gradient(r));
    train_loop_end_gradient(l);
    TALLY_TRY(train_loop_agree(l, r->g));
    TALLY_TRY(receive_gradient(l));
    if (!shared_weights_is_reader(learner)) TALLY_TRY(update(r));
    TALLY_TRY(shared_weights_wait(learner));
    TALLY_TRY(train_loop_balance(l));
    train_loop_end_step(l);
    return TALLY_OK;
}

/* The exchange has only the dense tensors.  Rows cannot be predicted, and are entered as counted. */
static tally_status add_table(train_loop *l, tally_ledger *ledger)
{
    const tally_traffic *now = &l->comm->traffic[row_channel],
                        *before = &((row_loop *)l)->earlier;
    const uint64_t away = now->sent_away - before->sent_away,
                   near = now->bytes_sent - before->bytes_sent - away;
    const size_t width = l->learner->f->layout.tensors->shape[1];
    size_t capacity = ledger->count;

    TALLY_TRY(tally_array_reserve(&ledger->at, &capacity, ledger->count + 1,
                                  sizeof *ledger->at));
    memmove(ledger->at + 1, ledger->at, ledger->count++ * sizeof *ledger->at);
    for (int link = 0; link < TALLY_LINKS; link++) {
        const double encoded = row_reduce_row_bytes(((row_loop *)l)->reduce, link);
        const uint64_t sent = link == TALLY_AWAY ? away : near,
                       rows = (uint64_t)((double)sent / (encoded + sizeof(uint32_t)));

        ledger->at[0][link] =
            (tally_entry){rows * width * sizeof(tally_real),
                          (uint64_t)((double)rows * encoded), sent, sent};
    }
    return TALLY_OK;
}

/* Alone, a rank needs the exchange only to compress, or to take signs that its optimizer does not. */
static tally_status open_exchange(row_loop *r)
{
    train_loop *l = &r->loop;
    const row_reduce_options options = {
        row_channel, l->learner->f->layout.tensors->shape[1],
        tally_vote_weights(l->sync.exchange),
        tally_exchange_row_compression(l->sync.exchange), r->wants_host_sums};

    l->sync.buffer = r->g + r->dense.first;
    l->sync.produce = NULL;
    r->earlier = l->comm->traffic[row_channel];
    if (l->comm->size == 1 && !options.compression.codec &&
        (!options.votes ||
         tally_provides(&l->learner->rule->ops->about, NULL, "sign_updates")))
        return TALLY_OK;
    return row_reduce_open(&r->reduce, l->comm, options);
}

static tally_status open_rows(train_loop *l)
{
    row_loop *r = (row_loop *)l;
    const tally_layout *layout = &l->learner->f->layout;
    const size_t table = tally_layout_table(layout)->span.count;

    train_loop_open_peers(l, &r->peers);
    r->dense = (tally_span){table, layout->length - table};
    r->g = tally_arena_adopt(&l->memory, calloc(layout->length + 1, sizeof *r->g));
    TALLY_TRY(
        tally_arena_check(&l->memory, "the gradient of %zu weights", layout->length));
    return open_exchange(r);
}

static void close_rows(train_loop *l)
{
    row_loop *r = (row_loop *)l;

    row_reduce_close(r->reduce);
    learner_peers_close(&r->peers);
    tally_working_set_close(&r->set);
}

tally_status row_step_train(tally_run *run, train_speed speed)
{
    static const train_loop_ops ops = {open_rows, close_rows, step,
                                       .drain = receive_gradient,
                                       .complete_ledger = add_table};
    row_loop r = {.wants_host_sums = exchange_wants_two_levels(run->options->exchange)};

    return train_loop_run(&r.loop, &ops, run, speed);
}
