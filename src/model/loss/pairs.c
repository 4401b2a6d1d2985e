/* pairs.c — the loss of preference pairs, from the losses of their tokens.
 *
 *     ln p(answer) = -sum of the cross-entropies of its tokens
 *
 * A micro-batch holds whole pairs.  The gradient of a pair's loss is therefore that of its
 * tokens' cross-entropies, times one factor for each answer, and needs no further pass. */

#include "model/loss/pairs.h"

#include "base/declaration.h"
#include "data/pairs.h"
#include "model/loss/dpo.h"
#include "model/loss/operation.h"
#include "model/score.h"

#include <stdlib.h>
#include <string.h>

tally_status net_pairs_open(net_pairs **pairs, const tally_loss *l,
                            const tally_source *s, size_t rows)
{
    *pairs = NULL;
    if (!tally_provides(&l->ops->about, l->options, "pair_loss")) return TALLY_OK;
    if (!tally_source_has_pairs(s))
        return TALLY_FAIL(
            OPTION,
            "--loss %s needs preference pairs, with the keys \"chosen\" and "
            "\"rejected\"; for this data use --loss cross_entropy",
            l->ops->about.name);
    net_pairs *p = *pairs = calloc(1, sizeof *p);

    if (!p) return TALLY_FAIL(MEMORY, "no memory for preference pairs");
    *p = (net_pairs){l, s, s->train_count + s->test_count + s->validate_count};
    p->reference = tally_arena_allocate(&p->memory, p->count, sizeof *p->reference);
    p->token_loss = tally_arena_allocate(&p->memory, rows, sizeof *p->token_loss);
    p->factor = tally_arena_allocate(&p->memory, rows, sizeof *p->factor);
    TALLY_TRY(tally_arena_check(&p->memory, "%zu preference pairs", p->count));
    for (size_t i = 0; i < p->count; i++)
        p->reference[i][0] = p->reference[i][1] = (double)NAN;
    return TALLY_OK;
}

void net_pairs_close(net_pairs *p)
{
    if (p) tally_arena_free(&p->memory);
    free(p);
}

/* ---- the pairs of a micro-batch ---- */

typedef struct pair {
    size_t index;
    size_t row[3]; /* where the two sequences start, and where the second ends */
} pair;

static pair pair_at(const net_pairs *p, size_t first)
{
    const tally_batch *b = p->batch;
    pair x = {.index = b->example[first]};

    x.row[0] = first;
    for (size_t side = 0, row = first; side < 2; x.row[++side] = row)
        for (row++; row < b->samples.count && b->position[row] > 0;)
            row++;
    return x;
}

tally_status net_pairs_begin(net_pairs *p, const tally_batch *batch)
{
    p->batch = batch;
    for (size_t row = 0; !p->records && row < batch->samples.count;) {
        const pair x = pair_at(p, row);

        if (isnan(p->reference[x.index][0]))
            return TALLY_FAIL(
                UNSUPPORTED,
                "loss %s needs the reference log-probabilities, which only a "
                "run computes",
                p->loss->ops->about.name);
        row = x.row[2];
    }
    return TALLY_OK;
}

static void score_pair(const net_pairs *p, pair x, tally_score *score,
                       pair_rewards *rewards)
{
    const dpo *o = p->loss->options;
    double *reference = p->reference[x.index], log_p[2] = {0}, slope;

    for (size_t row = x.row[0]; row < x.row[2]; row++)
        if (p->batch->label[row] >= 0) log_p[row >= x.row[1]] -= p->token_loss[row];
    if (p->records) memcpy(reference, log_p, sizeof log_p);
    const double log_ratio = (log_p[0] - reference[0]) - (log_p[1] - reference[1]);

    score->loss_sum += tally_dpo_loss(o, log_ratio, &slope);
    score->correct += log_ratio > 0;
    score->count++;
    rewards->chosen += o->beta * (log_p[0] - reference[0]);
    rewards->rejected += o->beta * (log_p[1] - reference[1]);
    rewards->correct += log_ratio > 0;
    rewards->count++;
    for (size_t row = x.row[0]; row < x.row[2]; row++)
        p->factor[row] = row < x.row[1] ? -slope : slope;
}

void net_pairs_score(net_pairs *p, bool has_gradient, tally_score *score)
{
    for (size_t row = 0; row < p->batch->samples.count;) {
        const pair x = pair_at(p, row);

        score_pair(p, x, score, has_gradient ? &p->trained : &p->evaluated);
        row = x.row[2];
    }
}

/* ---- the operations ---- */

/* Returns the sum of the losses.  dz may be NULL. */
static double run(const tally_call *c, tally_real *dz)
{
    net_pairs *p = ((const loss_operation *)c->options)->state;
    const size_t rows = c->x[1]->count, classes = p->source->classes;
    const int32_t *label = c->x[1]->classes;
    tally_score total = {0};

    for (size_t row = 0; row < rows; row++) {
        tally_real *d = dz ? dz + row * classes : NULL;
        tally_score token = {0};

        if (label[row] >= 0)
            p->loss->ops->score(p->loss, c->x[0]->at + row * classes, label + row, 1,
                                classes, c->pass->weight, d, &token);
        else if (d)
            memset(d, 0, classes * sizeof *d);
        p->token_loss[row] = token.loss_sum;
    }
    net_pairs_score(p, dz != NULL, &total);
    for (size_t row = 0; dz && row < rows; row++)
        net_pairs_scale(p, row, dz + row * classes, classes);
    if (c->pass->score) tally_score_add(c->pass->score, &total);
    return total.loss_sum;
}

tally_node *net_pairs_apply(tally_graph *g, net_pairs *p, tally_node *logits,
                            tally_node *labels)
{
    return loss_operation_apply(g, (loss_operation){run, p->loss, p}, logits, labels);
}
