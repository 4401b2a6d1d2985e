#include "optim/optimizer/wolfe.h"

#include "support/expect.h"

#include <math.h>

/* f(t) = -t / (t^2 + 2), of More and Thuente 1994: lowest at sqrt(2). */
static tally_status dip(void *context, double t, double *f, double *slope)
{
    ++*(int *)context;
    *f = -t / (t * t + 2);
    *slope = (t * t - 2) / ((t * t + 2) * (t * t + 2));
    return TALLY_OK;
}

Test(wolfe, finds_a_step_from_short_and_long_guesses)
{
    for (int power = -3; power <= 3; power++) {
        double first = pow(10, power);
        int looks = 0;
        tally_line_point at = {.slope = -0.5};

        expect_ok(tally_wolfe(&(tally_line){dip, &looks}, first, 1, &at));
        cr_assert(le(dbl, at.f, -1e-4 * 0.5 * at.t));
        cr_assert(le(dbl, fabs(at.slope), 0.9 * 0.5));
        cr_assert(le(int, looks, 12), "from %g: %d", first, looks);
    }
}

/* Beyond 2 nothing is finite. */
static tally_status cliff(void *context, double t, double *f, double *slope)
{
    (void)context;
    *f = t > 2 ? (double)NAN : (t - 1) * (t - 1);
    *slope = t > 2 ? (double)NAN : 2 * (t - 1);
    return TALLY_OK;
}

Test(wolfe, backtracks_from_non_finite_values)
{
    tally_line_point at = {.f = 1, .slope = -2};

    expect_ok(tally_wolfe(&(tally_line){cliff, NULL}, 100, 1, &at));
    cr_assert(lt(dbl, at.f, 1));
    cr_assert(lt(dbl, 0, at.t));
}
