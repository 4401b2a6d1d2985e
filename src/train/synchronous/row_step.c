/* row_step.c — synchronous training in which a step touches only some rows of a table.
 *
 * The gradient has two parts: a row set, and the dense tensors behind the table. */

#include "train/synchronous/row_step.h"

#include "model/sparse/working_set.h"
#include "optim/clip/clip.h"
#include "optim/rows/row_update.h"

#include <stdlib.h>

typedef struct row_loop {
    train_loop loop;
    tally_working_set set;
    tally_span dense;
    tally_real *g; /* a flat vector, whose pages of the table are never written */
} row_loop;

static tally_status compute_gradient(row_loop *r)
{
    train_loop *l = &r->loop;
    const tally_samples s = train_loop_batch(l, l->step, false);
    const tally_row_set *rows = &r->set.rows;
    const tally_real *w;

    TALLY_TRY(train_loop_begin_gradient(l, s, false, &w));
    TALLY_TRY(tally_working_set_load(&r->set, l->learner->f, s, false));
    tally_rows_gather(w, rows->width, rows->row, rows->count, r->set.weights);
    TALLY_TRY(tally_working_set_gradient(&r->set, l->learner->f, w + r->dense.first,
                                         r->g + r->dense.first, &l->score));
    step_agreement_check(&l->agreement, r->dense, r->g);
    step_agreement_check(&l->agreement, (tally_span){0, rows->count * rows->width},
                         rows->value);
    return TALLY_OK;
}

static void clip(const row_loop *r, const tally_row_set *rows, tally_clip_scope scope)
{
    const tally_clip *c = r->loop.learner->clip;

    if (!c->ops || tally_clip_scope_of(c) != scope) return;
    const tally_clip_steps *steps = tally_clip_steps_of(c);
    tally_clip_size size = steps->measure(c, rows->value, rows->count * rows->width);

    tally_clip_size_add(&size,
                        steps->measure(c, r->g + r->dense.first, r->dense.count));
    steps->limit(c, size, rows->value, rows->count * rows->width);
    steps->limit(c, size, r->g + r->dense.first, r->dense.count);
}

static tally_status step(train_loop *l)
{
    row_loop *r = (row_loop *)l;
    const tally_learner *learner = l->learner;
    const tally_row_set *rows = &r->set.rows;
    tally_view dense = {0};

    train_loop_begin_step(l, true);
    TALLY_TRY(compute_gradient(r));
    clip(r, rows, TALLY_CLIP_LOCAL);
    TALLY_TRY(tally_rule_propose_rows(learner->rule, &l->t, rows));
    TALLY_TRY(tally_rule_propose(learner->rule, &l->t, r->dense, r->g, &dense));
    train_loop_end_gradient(l);
    TALLY_TRY(train_loop_agree(l, r->g));
    clip(r, rows, TALLY_CLIP_AGREED);
    TALLY_TRY(tally_rule_apply_rows(learner->rule, &l->t, rows, learner->w));
    TALLY_TRY(
        tally_rule_apply(learner->rule, &l->t, r->dense, learner->w, dense, NULL));
    train_loop_end_step(l);
    return TALLY_OK;
}

static tally_status open_rows(train_loop *l)
{
    row_loop *r = (row_loop *)l;
    const tally_layout *layout = &l->learner->f->layout;
    const size_t table = tally_layout_table(layout)->span.count;

    r->dense = (tally_span){table, layout->length - table};
    r->g = tally_arena_adopt(&l->memory, calloc(layout->length + 1, sizeof *r->g));
    return tally_arena_check(&l->memory, "the gradient of %zu weights", layout->length);
}

static void close_rows(train_loop *l)
{
    tally_working_set_close(&((row_loop *)l)->set);
}

tally_status row_step_train(tally_run *run, train_speed speed)
{
    static const train_loop_ops ops = {open_rows, close_rows, step};
    row_loop r = {0};

    return train_loop_run(&r.loop, &ops, run, speed);
}
