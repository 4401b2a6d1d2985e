/* learner.c — a learner on f(w) = 1/2 |w - 3|^2, whose gradient is w - 3. */

#include "train/common/learner/learner.h"

#include "kernels/gemm/gemm.h"
#include "parallel/attack/attack.h"
#include "support/expect.h"
#include "train/common/learner/byzantine.h"

#include <math.h>
#include <string.h>

enum { D = 4 };

static tally_status draw(tally_objective *f, uint64_t seed, tally_real *w)
{
    for (size_t i = 0; i < f->layout.length; i++)
        w[i] = (tally_real)(seed + i);
    return TALLY_OK;
}

/* Last half first, as a model announces its layers. */
static tally_status slope(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_real *g, tally_listener l, tally_score *score)
{
    for (size_t i = 0; i < f->layout.length; i++)
        g[i] = (tally_real)s.weight * (w[i] - 3);
    score->count += s.count;
    if (!l.ready) return TALLY_OK;
    TALLY_TRY(l.ready(l.context, (tally_span){D / 2, D / 2}));
    return l.ready(l.context, (tally_span){0, D / 2});
}

static const tally_objective_ops ops = {
    .name = "parabola", .init = draw, .gradient = slope};

typedef struct fixture {
    tally_objective f;
    tally_rule rule;
    tally_clip clip;
    tally_attack attack;
    tally_learner l;
    tally_real g[D];
    tally_score score;
    int heard; /* spans */
} fixture;

static tally_status hear(void *context, tally_span s)
{
    fixture *x = context;

    cr_assert(eq(sz, s.count, D / 2));
    x->heard++;
    return TALLY_OK;
}

static void begin(fixture *x, tally_comm *c, const char *rule, const char *clip,
                  const char *attack)
{
    size_t shape = D;

    *x = (fixture){.f = {.ops = &ops}};
    expect_ok(tally_layout_add(&x->f.layout, "w", TALLY_WEIGHT, 1, &shape));
    x->l = (tally_learner){.rule = &x->rule, .clip = &x->clip};
    expect_ok(tally_attack_open(&x->attack, attack, c));
    expect_ok(tally_learner_open(&x->l, &x->f, rule, clip, 7));
    byzantine_wrap(&x->l, &x->attack);
    expect_ok(tally_attack_prepare(&x->attack, &x->f.layout, 7));
    expect_ok(tally_learner_prepare(&x->l, false));
}

static void end(fixture *x)
{
    tally_learner_close(&x->l);
    tally_attack_close(&x->attack);
    tally_layout_close(&x->f.layout);
}

/* One gradient at w, agreed on as it is, and a step of rate 1/2. */
static void take_step(fixture *x)
{
    const tally_step t = {.number = 1, .rate = 0.5};
    tally_samples s = {.count = 1, .weight = 1};
    const tally_real *at;

    expect_ok(tally_learner_place(&x->l, &t, &at));
    expect_ok(tally_learner_gradient(&x->l, &t, at, s, x->g, (tally_listener){hear, x},
                                     &x->score));
    for (size_t first = D; first > 0;) {
        tally_view v = {0};

        first -= D / 2;
        tally_span half = {first, D / 2};
        expect_ok(tally_learner_propose(&x->l, &t, half, &v));
        expect_ok(tally_learner_apply(&x->l, &t, half, v));
    }
}

static void expect_weights(const fixture *x, const double expected[D])
{
    for (size_t i = 0; i < D; i++)
        cr_assert(epsilon_eq(dbl, (double)x->l.w[i], expected[i], 1e-5));
}

static tally_status descend(tally_comm *c, void *context)
{
    fixture x;

    (void)context;
    begin(&x, c, "sgd", "none", "none");
    take_step(&x);
    cr_assert(eq(int, x.heard, 2));
    cr_assert(eq(u64, x.score.count, 1));
    expect_weights(&x,
                   (double[D]){5, 5.5, 6, 6.5}); /* half way from 7, 8, 9, 10 to 3 */
    end(&x);
    return TALLY_OK;
}

Test(learner, moves_weights_against_their_gradient)
{
    expect_ok(tally_launch("self", descend, NULL));
}

/* Of 4, 5, 6, 7 both scopes bound the same on one rank; only the local one must have all
 * of a gradient before it is announced. */
static tally_status clip(tally_comm *c, void *context)
{
    const char *const specs[] = {"norm:max=1,scope=local", "norm:max=1,scope=agreed"};
    double norm = sqrt(16 + 25 + 36 + 49), expected[D];

    (void)context;
    for (size_t i = 0; i < D; i++)
        expected[i] = 7 + (double)i - 0.5 * (4 + (double)i) / norm;
    for (int k = 0; k < 2; k++) {
        fixture x;

        begin(&x, c, "sgd", specs[k], "none");
        cr_assert(eq(int, tally_learner_waits(&x.l), k == 0));
        take_step(&x);
        cr_assert(eq(int, x.heard, k == 0 ? 0 : 2));
        expect_weights(&x, expected);
        end(&x);
    }
    return TALLY_OK;
}

Test(learner, clips_before_or_after_agreement)
{
    expect_ok(tally_launch("self", clip, NULL));
}

/* Rank 1 says the opposite of its proposal, and its gradient stays what it was. */
static tally_status lie(tally_comm *c, void *context)
{
    double sign = c->rank == 1 ? 1 : -1;
    fixture x;

    (void)context;
    begin(&x, c, "sgd", "none", "sign_flip:ranks=1");
    take_step(&x);
    cr_assert(eq(int, x.heard, 0));
    cr_assert(epsilon_eq(dbl, (double)x.g[0], 4, 1e-6));
    expect_weights(
        &x, (double[D]){7 + 2 * sign, 8 + 2.5 * sign, 9 + 3 * sign, 10 + 3.5 * sign});
    end(&x);
    return TALLY_OK;
}

Test(learner, says_what_an_attack_makes_of_it)
{
    expect_ok(tally_launch("sim:ranks=2", lie, NULL));
}

/* The buckets end inside the blocks of the norm. */
Test(learner, fused_clipping_has_the_bits_of_separate_passes)
{
    enum { LENGTH = 150001, BUCKET = 64 * 311 };

    static tally_real g[LENGTH], clipped[LENGTH], w[LENGTH];
    const tally_step t = {.number = 1, .rate = 0.5};
    const tally_span all = {0, LENGTH};
    fixture x = {
        .f = {.ops = &ops     },
          .l = { .rule = &x.rule, .clip = &x.clip}
    };

    expect_ok(tally_layout_add(&x.f.layout, "w", TALLY_WEIGHT, 1, &all.count));
    expect_ok(tally_learner_open(&x.l, &x.f, "sgd", "norm:max=1", 0));
    memset(x.l.w, 0, sizeof w);
    for (size_t threads = 1; threads <= 5; threads += 2) {
        size_t wrong = 0;
        double norm;

        tally_gemm_threads(threads);
        for (size_t i = 0; i < LENGTH; i++)
            clipped[i] = (tally_real)sin((double)(i * threads));
        expect_ok(tally_learner_submit(&x.l, &t, g));
        for (size_t end = LENGTH, first; end > 0; end = first) {
            first = (end - 1) / BUCKET * BUCKET;
            expect_ok(tally_learner_apply(&x.l, &t, (tally_span){first, end - first},
                                          (tally_view){.values = clipped}));
        }
        expect_ok(x.clip.ops->bound(&x.clip, clipped, LENGTH, &norm));
        expect_ok(tally_rule_apply(&x.rule, &t, all, w, (tally_view){.values = clipped},
                                   NULL));
        for (size_t i = 0; i < LENGTH; i++)
            wrong += x.l.w[i] != w[i];
        cr_expect(eq(sz, wrong, 0));
        cr_expect(eq(dbl, x.l.gradient_norm, norm));
    }
    tally_learner_close(&x.l);
    tally_layout_close(&x.f.layout);
}
