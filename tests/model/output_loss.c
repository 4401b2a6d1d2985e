/* The output layer and its loss in chunks, against a direct computation in double. */

#include "model/output_loss.h"

#include "graph/op/frozen.h"
#include "model/loss/loss.h"
#include "support/expect.h"

#include <math.h>

/* Three of four tokens have a label, which makes two chunks.  The vocabulary is large enough
 * for the vectorized softmax, and is no multiple of its lanes. */
enum { TOKENS = 1400, WIDTH = 3, CLASSES = 4099, VALUES = (TOKENS + CLASSES) * WIDTH };

static tally_real v[VALUES], found[VALUES]; /* h, then W */
static double expected[VALUES];
static int32_t label[TOKENS];

static void add_token(size_t t, tally_score *score)
{
    static double z[CLASSES], p[CLASSES];
    const tally_real *h = v + t * WIDTH, *w = v + TOKENS * WIDTH;
    size_t best = 0;

    for (size_t j = 0; j < CLASSES; j++) {
        z[j] = 0;
        for (size_t k = 0; k < WIDTH; k++)
            z[j] += (double)h[k] * (double)w[j * WIDTH + k];
        if (z[j] > z[best]) best = j;
    }
    label[t] = (int32_t)(t % 3 ? t : best);
    score->loss_sum += tally_softmax(z, CLASSES, p) - z[label[t]];
    score->correct += (size_t)label[t] == best;
    score->count++;
    p[label[t]] -= 1;
    for (size_t i = 0; i < CLASSES * WIDTH; i++) {
        expected[t * WIDTH + i % WIDTH] += 0.5 * p[i / WIDTH] * (double)w[i];
        expected[TOKENS * WIDTH + i] += 0.5 * p[i / WIDTH] * (double)h[i % WIDTH];
    }
}

static tally_score run(bool frozen)
{
    const tally_frozen w = {v + TOKENS * WIDTH, TALLY_STORED_REAL, 0,
                            tally_shape_of(2, (size_t[]){CLASSES, WIDTH})};
    tally_graph *g = tally_graph_open(TALLY_TRAINS);
    tally_node *at[] = {tally_input(g, 0, 0, tally_rows_of(1, &(size_t){WIDTH})),
                        frozen ? tally_apply(g, &tally_op_frozen, &w, 0, NULL)
                               : tally_input(g, 0, TOKENS * WIDTH, w.shape)};
    tally_node *d[2];
    tally_score score = {0};
    tally_graph_plan *plan;
    tally_loss loss;

    expect_ok(tally_loss_open(&loss, "cross_entropy"));
    tally_node *f = tally_output_loss(g, &loss, NULL, tally_matmul_nt(g, at[0], at[1]),
                                      tally_classes(g));

    cr_assert(f != NULL);
    tally_gradient(g, f, NULL, frozen ? 1 : 2, at, d);
    tally_output(g, d[0], 1, 0);
    if (!frozen) tally_output(g, d[1], 1, TOKENS * WIDTH);
    for (size_t i = 0; i < VALUES; i++)
        found[i] = NAN;
    expect_ok(tally_graph_plan_open(&plan, g, TOKENS));
    expect_ok(tally_graph_plan_run(plan, &(tally_graph_pass){
                                             {TOKENS},
                                             {    v     },
                                             { NULL,      found},
                                             .classes = label,
                                             .weight = 0.5,
                                             .score = &score
    }));
    tally_graph_plan_close(plan);
    tally_graph_close(g);
    tally_loss_close(&loss);
    return score;
}

Test(output_loss, equals_the_loss_of_whole_logits)
{
    tally_score reference = {0};

    for (size_t i = 0; i < VALUES; i++)
        v[i] = (tally_real)((double)(i * i % 1021) - 510) / 256; /* logits are exact */
    for (size_t t = 0; t < TOKENS; t++) {
        label[t] = -1;
        if (t % 4 != 1) add_token(t, &reference);
    }
    for (size_t frozen = 0; frozen < 2; frozen++) {
        tally_gemm_threads(1 + 2 * frozen);
        const tally_score score = run(frozen);

        cr_assert(score.count == reference.count && score.correct == reference.correct);
        cr_assert(fabs(score.loss_sum / reference.loss_sum - 1) < 1e-6);
        for (size_t i = 0; i < (frozen ? TOKENS * WIDTH : VALUES); i++)
            cr_assert(fabs((double)found[i] - expected[i]) < 2e-5, "value %zu", i);
    }
}

Test(output_loss, tokens_without_labels_have_a_zero_gradient)
{
    for (size_t t = 0; t < TOKENS; t++)
        label[t] = -1;
    cr_assert(run(false).count == 0);
    for (size_t i = 0; i < VALUES; i++)
        cr_assert(fabs((double)found[i]) <= 0, "value %zu", i);
}
