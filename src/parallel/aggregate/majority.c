/* majority.c — the sign that most rows have, coordinate by coordinate.
 *
 *     a_i = sign(sum over r of sign(u_r,i)),   sign(0) = 0, a tie is 0
 *
 * Bernstein, Zhao, Azizzadenesheli, Anandkumar, signSGD with Majority Vote, 2018,
 * arXiv:1810.05291, Algorithm 1, on numbers; the exchange `vote` is the same on bits,
 * at 1/32 of the bytes.  No f to set: fewer than half of the rows never decide alone.
 */

#include "parallel/aggregate/aggregate.h"

static tally_status combine(tally_aggregate *a, const tally_rows *rows,
                            tally_real *result)
{
    (void)a;
    for (size_t i = 0; i < rows->count; i++) {
        int votes = 0;

        for (size_t r = 0; r < rows->n; r++)
            votes += (rows->at[r][i] > 0) - (rows->at[r][i] < 0);
        result[i] = (tally_real)((votes > 0) - (votes < 0));
    }
    return TALLY_OK;
}

/* Every coordinate of the result is as large as 1, so it needs the learning rate of Signum.
 * Optimizers that normalize their input need no other. */
static const char declaration[] =
    "provides sign_aggregate\n"
    "if !mix implies rule=signum\n"
    "if !mix implies sgd.rate=0.001 local_momentum.rate=0.001\n"
    "if !mix implies momentum.rate=0.0002 nesterov.rate=0.0002";

const tally_aggregate_ops tally_aggregate_majority = {
    .about = {.name = "majority",
              .brief = "majority vote on the sign of each coordinate",
              .paper = "Bernstein et al. 2018, arXiv:1810.05291",
              .brings = declaration},
    .needs = "n >= 1; robust with fewer than n / 2 Byzantine ranks",
    .robust = true,
    .combine = combine,
};
