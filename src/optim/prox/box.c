/* box.c — box constraint: clamps every weight.
 *
 *     w_i <- the number nearest to w_i in [least, most]
 *
 * Arjovsky, Chintala and Bottou, Wasserstein GAN, 2017, arXiv:1701.07875, clip the
 * weights of their critic this way. */

#include "optim/prox/prox.h"

#include <stddef.h>

typedef struct box {
    double least, most;
} box;

static const tally_option options[] = {
    TALLY_OPTION(REAL, box, least, "-1", "(-inf, 0]", "lower bound"),
    TALLY_OPTION(REAL, box, most, "1", "[0, inf)", "upper bound"), TALLY_END};

static void each(const void *opened, double rate, size_t count, tally_real *w)
{
    const box *o = opened;
    const tally_real least = (tally_real)o->least, most = (tally_real)o->most;

    (void)rate;
    for (size_t i = 0; i < count; i++) {
        tally_real above = w[i] < least ? least : w[i];

        w[i] = above > most ? most : above;
    }
}

const tally_prox_ops tally_prox_box = {
    .about = {.name = "box",
              .brief = "box constraint: clamps every weight between two bounds",
              .paper = "arXiv:1701.07875",
              .options = options,
              .options_size = sizeof(box)},
    .each = each,
};
