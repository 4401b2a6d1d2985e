/* calibration.c — temperature scaling: the factor on the outputs that calibrates their probabilities.
 *
 *     s minimizes   sum over samples of the cross-entropy of softmax(s z)  +  (ln s)^2 / 2
 *
 * Guo et al., On Calibration of Modern Neural Networks, 2017, arXiv:1706.04599, have only the first term.
 * The second is a weak prior: without it, s is infinite if the model separates the samples, and may be 0 if
 * they are few.  Training samples make a model look better than it is, so they may raise s above 1 only if
 * they outnumber the weights.
 *
 * One forward pass gives the derivative of the loss at every candidate for s.  The candidates are
 * discrete, so that the order of a sum over ranks does not change the last bits of the model. */

#include "train/common/stages/calibration.h"

#include "comm/tags.h"
#include "kernels/vector/exp_negative.h"
#include "model/loss/loss.h"

#include <math.h>

enum { CANDIDATES = 64, PER_OCTAVE = 4, UNIT = 9 * PER_OCTAVE /* the candidate 1 */ };

static_assert(CANDIDATES % TALLY_LANES == 0, "the candidates fill whole registers");

typedef struct fit {
    size_t classes;
    tally_real candidates[CANDIDATES];
    double slopes[CANDIDATES]; /* of the cross-entropy of this rank's samples, by s */
} fit;

static void add_row(fit *f, const tally_real *z, size_t label)
{
    const tally_real max = z[tally_loss_choice(z, f->classes)];

    for (size_t k = 0; k < CANDIDATES; k += TALLY_LANES) {
        tally_lanes sum = {0}, weighted = {0};

        for (size_t j = 0; j < f->classes; j++) {
            tally_lanes e = load(f->candidates + k) * (z[j] - max);

            tally_lanes_exp_negative_each(false, 1, &e);
            sum += e;
            weighted += e * (z[j] - z[label]);
        }
        for (size_t i = 0; i < TALLY_LANES; i++)
            f->slopes[k + i] += (double)(weighted[i] / sum[i]);
    }
}

static void add_rows(void *context, const tally_real *outputs, const int32_t *labels,
                     size_t n)
{
    fit *f = context;

    for (size_t i = 0; i < n; i++)
        add_row(f, outputs + i * f->classes, (size_t)labels[i]);
}

static void add_slopes(const void *context, void *sum, const void *slopes)
{
    (void)context;
    for (size_t k = 0; k < CANDIDATES; k++)
        ((double *)sum)[k] += ((const double *)slopes)[k];
}

/* The derivative of the objective by ln s. */
static double derivative(const fit *f, const double *slopes, int k)
{
    return (double)f->candidates[k] * slopes[k] + M_LN2 * (k - UNIT) / PER_OCTAVE;
}

/* Descends from 1, where it stays if an output is not finite. */
static int find_minimum(const fit *f, const double *slopes, int last)
{
    int k = UNIT;

    while (k > 0 && derivative(f, slopes, k - 1) + derivative(f, slopes, k) > 0)
        k--;
    while (k < last && derivative(f, slopes, k) + derivative(f, slopes, k + 1) < 0)
        k++;
    return k;
}

tally_status calibration_open(tally_record_fold *sums, tally_comm *comm)
{
    return tally_fold_open(sums, comm, CALIBRATION_NUMBER, CANDIDATES * sizeof(double),
                           add_slopes, NULL);
}

tally_status calibration_fit(tally_record_fold *sums, stage_evaluator *e,
                             tally_split split, tally_real *factor)
{
    static const double roots[PER_OCTAVE] = {1, 1.1875, 1.4140625, 1.6796875};
    const bool may_sharpen =
        split != TALLY_TRAIN || e->sampler->train_count > e->net->layout.length;
    fit f = {.classes = stage_last_layer(e)->out};

    for (int k = 0; k < CANDIDATES; k++)
        f.candidates[k] = (tally_real)ldexp(roots[k % PER_OCTAVE],
                                            k / PER_OCTAVE - UNIT / PER_OCTAVE);
    TALLY_TRY(stage_read_outputs(e, split, CALIBRATION_ROWS, add_rows, &f));
    TALLY_TRY(tally_fold_start(sums, f.slopes));
    TALLY_TRY(tally_fold_wait(sums));
    *factor =
        f.candidates[find_minimum(&f, sums->sum, may_sharpen ? CANDIDATES - 1 : UNIT)];
    return TALLY_OK;
}
