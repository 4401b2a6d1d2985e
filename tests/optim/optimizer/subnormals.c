#include "optim/optimizer/one_weight.h"
#include "support/expect.h"

#include <float.h>
#include <math.h>

enum { IDLE_STEPS = 1500 };

static tally_real momentum_of(const one_weight *x)
{
    return *(const tally_real *)x->rule.state.at[0];
}

#ifdef __SSE2__
Test(subnormals, a_momentum_without_gradient_never_becomes_one)
{
    static const char *const specs[] = {"adam", "adamw", "momentum"};
    volatile float smallest = FLT_MIN;

    for (size_t k = 0; k < sizeof specs / sizeof *specs; k++) {
        one_weight x;

        one_weight_open(&x, specs[k], 1);
        for (int step = 0; step < IDLE_STEPS; step++)
            one_weight_step(&x, 1e-3, step == 0);
        cr_expect(fpclassify(momentum_of(&x)) != FP_SUBNORMAL, "%s", specs[k]);
        one_weight_close(&x);
    }
    cr_expect(smallest / 2 > 0, "the caller's mode is restored");
}
#endif

Test(subnormals, signum_keeps_its_sign_without_them)
{
    for (int sign = -1; sign <= 1; sign++) {
        one_weight x;

        one_weight_open(&x, "signum", 0);
        for (uint64_t step = 1; step < IDLE_STEPS; step++) {
            tally_real g = (tally_real)(step == 1 ? sign : 0);

            expect_ok(tally_rule_propose(&x.rule, &(tally_step){.number = step},
                                         (tally_span){0, 1}, &g, &(tally_view){0}));
            cr_assert(sign == (g > 0) - (g < 0) &&
                      fpclassify(momentum_of(&x)) != FP_SUBNORMAL);
        }
        one_weight_close(&x);
    }
}
