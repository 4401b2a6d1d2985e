#include "optim/optimizer/one_weight.h"
#include "support/expect.h"

/* beta1 = 0.5, beta2 = 0.75, rate 0.1, decay 0.5, from w = 1:
 *     g = 1     sign(0.5 0 + 0.5 1) = 1       w = 1 - 0.1 (1 + 0.5) = 0.85      m = 0.25
 *     g = -0.2  sign(0.125 - 0.1) = 1         w = 0.85 - 0.1 (1 + 0.425)        m = 0.1375
 *     g = -1    sign(0.06875 - 0.5) = -1      w = 0.7075 - 0.1 (-1 + 0.35375) */
Test(lion, steps_along_the_sign_of_the_interpolated_momentum)
{
    const double g[] = {1, -0.2, -1}, w[] = {0.85, 0.7075, 0.772125};
    one_weight x;

    one_weight_open(&x, "lion:beta1=0.5,beta2=0.75,decay=0.5", 1);
    for (int t = 0; t < 3; t++)
        cr_assert(epsilon_eq(dbl, one_weight_step(&x, 0.1, g[t]), w[t], 1e-6));
    one_weight_close(&x);
}
