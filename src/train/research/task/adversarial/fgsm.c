/* fgsm.c — the fast gradient sign method: one step, as far as it may go.
 *
 *     x <- x + eps sign(d loss / d x)
 *
 * Goodfellow, Shlens and Szegedy, Explaining and Harnessing Adversarial Examples, 2014,
 * arXiv:1412.6572.  One gradient by the samples. */

#include "train/research/task/adversarial/adversary.h"

#include <stddef.h>

typedef struct fgsm {
    double eps;
} fgsm;

static const tally_option options[] = {
    TALLY_OPTION(REAL, fgsm, eps, "0.1", "[0, 1]",
                 "maximum perturbation of each pixel; black is 0 and white is 1"),
    TALLY_END,
};

static tally_status move(tally_adversary *a, size_t count)
{
    const fgsm *o = a->options;

    return tally_adversary_climb(a, count, o->eps, o->eps);
}

const tally_adversary_ops tally_adversary_fgsm = {
    .about = {.name = "fgsm",
              .brief =
                  "fast gradient sign method: one step along the sign of the input "
                  "gradient", //
              .paper = "Goodfellow et al. 2014, arXiv:1412.6572",
              .options = options,
              .options_size = sizeof(fgsm)},
    .move = move,
};
