/* vote_adamw.c — the proposal of AdamW before a vote, against its equations. */

#include "optim/optimizer/vote_adamw.h"

#include "kernels/random/random.h"
#include "optim/optimizer/rule.h"
#include "support/expect.h"

#include <math.h>

enum { WEIGHTS = 150, BIASES = 20, D = WEIGHTS + BIASES };

static const tally_span all = {0, D};

static void open_layout(tally_layout *layout)
{
    expect_ok(tally_layout_add(layout, "w", TALLY_WEIGHT, 2, (size_t[]){10, 15}));
    expect_ok(tally_layout_add(layout, "b", TALLY_BIAS, 1, (size_t[]){BIASES}));
}

static void draw(uint64_t step, tally_real *g)
{
    for (size_t i = 0; i < D; i++)
        g[i] = (tally_real)((tally_random_uniform(3, TALLY_FOR_TESTS, step, i) - 0.4) *
                            (i < WEIGHTS ? 1 : 100));
}

static double neighbors_square(const tally_real *g, size_t i)
{
    double sum = 0, count = 0;

    for (size_t k = 0; k < D; k++)
        if (k / 64 == i / 64 && (k < WEIGHTS) == (i < WEIGHTS)) {
            sum += (double)g[k] * (double)g[k];
            count++;
        }
    return sum / count;
}

Test(vote_adamw, neighbors_share_a_word_and_a_tensor)
{
    tally_layout layout = {0};
    tally_rule rule;
    tally_real g[D], proposal[D];
    double m[D] = {0}, v[D] = {0};

    open_layout(&layout);
    expect_ok(tally_rule_open(&rule, "vote_adamw:beta1=0.8,beta2=0.9", &layout));
    for (uint64_t n = 1; n <= 5; n++) {
        const tally_step t = {.number = n, .rate = 0.1};

        draw(n, g);
        draw(n, proposal);
        expect_ok(tally_rule_propose(&rule, &t, (tally_span){128, D - 128}, proposal,
                                     &(tally_view){0}));
        expect_ok(tally_rule_propose(&rule, &t, (tally_span){0, 128}, proposal,
                                     &(tally_view){0}));
        for (size_t i = 0; i < D; i++) {
            const double x = (double)g[i];

            m[i] = 0.8 * m[i] + 0.2 * x;
            v[i] = 0.9 * v[i] + 0.1 * (x * x + neighbors_square(g, i)) / 2;
            const double update = m[i] / (1 - pow(0.8, (double)n)) /
                                  sqrt(v[i] / (1 - pow(0.9, (double)n)));

            cr_assert(fabs((double)proposal[i] - update) < 1e-5, "%zu", i);
        }
    }
    tally_rule_close(&rule);
    tally_layout_close(&layout);
}

Test(vote_adamw, an_outlier_does_not_divide_itself_down)
{
    tally_layout layout = {0};
    tally_rule rule;
    tally_real g[D];

    open_layout(&layout);
    expect_ok(tally_rule_open(&rule, "vote_adamw:beta1=0", &layout));
    for (uint64_t n = 1; n <= 500; n++) {
        for (size_t i = 0; i < D; i++)
            g[i] = n < 500 ? 1 : 1000;
        expect_ok(tally_rule_propose(&rule, &(tally_step){.number = n}, all, g,
                                     &(tally_view){0}));
    }
    cr_assert(fabs((double)g[0] / (1000 / sqrt(2)) - 1) < 0.01, "%g", (double)g[0]);
    tally_rule_close(&rule);
    tally_layout_close(&layout);
}

Test(vote_adamw, a_rank_adds_its_share_of_the_penalty_to_the_weights_that_decay)
{
    tally_layout layout = {0};
    tally_rule rule;
    tally_real w[D], g[D] = {0};

    open_layout(&layout);
    draw(0, w);
    expect_ok(tally_rule_open(&rule, "vote_adamw:coupled_decay=2", &layout));
    vote_adamw_add_penalty(&rule, &(tally_step){.number = 1, .share = 0.25}, all, w, g);
    for (size_t i = 0; i < D; i++)
        cr_assert(g[i] == (i < WEIGHTS ? w[i] / 2 : 0), "%zu", i);
    tally_rule_close(&rule);
    tally_layout_close(&layout);
}
