#include "train/synchronous/report.h"

#include "kernels/machine/isa.h"
#include "support/expect.h"

#include <float.h>
#include <math.h>

#ifdef TALLY_DOUBLE
#    define TALLY_LARGEST DBL_MAX
#    define TALLY_LEAST   DBL_TRUE_MIN
#else
#    define TALLY_LARGEST FLT_MAX
#    define TALLY_LEAST   FLT_TRUE_MIN
#endif

static tally_layout two_tensors(void)
{
    tally_layout layout = {0};

    expect_ok(
        tally_layout_add(&layout, "dense1.weight", TALLY_WEIGHT, 1, (size_t[]){3}));
    expect_ok(tally_layout_add(&layout, "dense1.bias", TALLY_BIAS, 1, (size_t[]){2}));
    return layout;
}

Test(report, summaries_add_up_and_keep_the_flags_of_any_rank)
{
    step_summary a = {
        .score = {1, 3, 4},
          .ready = 2, .lost = 1
    };
    const step_summary b = {
        .score = {0.5, 1, 2},
          .ready = 3, .lost = 4, .flags = STEP_STOPS
    };

    step_summary_merge(&a, &b);
    step_summary_merge(&a, &(step_summary){.ready = 1});
    cr_assert(eq(dbl, a.score.loss_sum, 1.5));
    cr_assert(a.score.correct == 4 && a.score.count == 6 && a.lost == 5);
    cr_assert(eq(dbl, a.ready, 3));
    cr_assert(eq(u64, a.flags, STEP_STOPS));
}

Test(report, one_rank_with_other_collectives_is_a_mismatch)
{
    step_summary a = {.collectives = 7}, b = a;

    step_summary_merge(&b, &(step_summary){.collectives = 8});
    step_summary_merge(&a, &b);
    cr_assert(eq(u64, a.flags, STEP_MISMATCH));
}

Test(report, is_clean_while_the_loss_is_finite)
{
    tally_real w[5] = {0}, g[5] = {0};
    tally_layout layout = two_tensors();
    tally_score score = {7, 1, 2};
    step_report mine = {.lost = 1, .bad_tensor = 9, .bad_weights = 9, .bad_loss = 9};

    step_report_fill(&mine, &layout, w, g, &score);
    cr_assert(eq(dbl, mine.loss_sum, 7));
    cr_assert(eq(u64, mine.lost, 1));
    cr_assert(eq(u32, mine.bad_loss, 0));
    cr_assert(eq(u32, mine.bad_tensor, 0));
    cr_assert(eq(u32, mine.bad_weights, 0));
    tally_layout_close(&layout);
}

/* Reports of three ranks of which the middle one lost its loss. */
static void expect_sentence(const tally_real *w, const tally_real *g, const char *words)
{
    tally_layout layout = two_tensors();
    tally_score good = {1, 0, 1}, bad = {(double)INFINITY, 0, 1};
    tally_real zero[5] = {0};
    step_report all[3] = {0};

    step_report_fill(&all[0], &layout, zero, zero, &good);
    step_report_fill(&all[1], &layout, w, g, &bad);
    step_report_fill(&all[2], &layout, zero, zero, &bad);
    expect_fail(step_report_read(all, 3, (int[]){7, 7, 7}, 17, &layout), DIVERGED,
                "rank 7: ");
    expect_fail(step_report_read(all, 3, NULL, 17, &layout), DIVERGED, words);
    cr_assert(strstr(tally_error_sentence(), "rank 1: the loss of step 17 is inf") !=
              NULL);
    cr_assert(tally_error_agreed());
    tally_layout_close(&layout);
}

Test(report, names_the_lowest_rank_its_step_and_its_first_bad_tensor)
{
    const tally_real bad = (tally_real)NAN, zero[5] = {0};

    expect_sentence(zero, (tally_real[]){0, 0, 0, bad, bad},
                    "dense1.bias of the gradient");
    expect_sentence(zero, (tally_real[]){0, 0, bad, bad, 0},
                    "dense1.weight of the gradient");
    expect_sentence((tally_real[]){0, 0, 0, 0, bad}, (tally_real[]){bad, 0, 0, 0, 0},
                    "dense1.bias of the weights");
    expect_sentence(zero, zero, "all tensors are still finite");
}

/* Which sign a machine gives it is not told. */
Test(report, a_loss_that_is_no_number_has_no_sign)
{
    const tally_real zero[5] = {0};
    tally_layout layout = two_tensors();
    tally_score bad = {copysign((double)NAN, -1), 0, 1};
    step_report mine = {0};

    step_report_fill(&mine, &layout, zero, zero, &bad);
    expect_fail(step_report_read(&mine, 1, NULL, 3, &layout), DIVERGED,
                "the loss of step 3 is nan (");
    tally_layout_close(&layout);
}

/* The edges of what is finite, at each place of a vector of odd length. */
static void tell_finite_from_others(void)
{
    const tally_real good[] = {TALLY_LARGEST, -TALLY_LARGEST, TALLY_LEAST,
                               (tally_real)-0.0, 1};
    const tally_real bad[] = {(tally_real)INFINITY, -(tally_real)INFINITY,
                              (tally_real)NAN, -(tally_real)NAN};
    tally_real v[37] = {0};

    cr_assert(tally_all_finite(v, 0));
    for (size_t i = 0; i < 37; i++)
        v[i] = good[i % 5];
    for (size_t i = 0; i < 37; i++)
        for (size_t k = 0; k < 4; k++) {
            tally_real before = v[i];

            cr_assert(tally_all_finite(v, 37));
            v[i] = bad[k];
            cr_expect(not(tally_all_finite(v, 37)), "%g at %zu", (double)bad[k], i);
            v[i] = before;
        }
}

Test(report, tells_finite_values_from_others)
{
    for (int isa = 0; isa <= (int)tally_isa_best(); isa++) {
        tally_isa_use((tally_isa)isa);
        tell_finite_from_others();
    }
}

Test(report, finds_the_first_tensor_that_is_not_finite)
{
    tally_layout layout = two_tensors();
    tally_real v[5] = {0};

    cr_assert(eq(u32, first_bad_tensor(&layout, v), 0));
    v[4] = -(tally_real)INFINITY;
    cr_assert(eq(u32, first_bad_tensor(&layout, v), 2));
    v[0] = (tally_real)NAN;
    cr_assert(eq(u32, first_bad_tensor(&layout, v), 1));
    tally_layout_close(&layout);
}
