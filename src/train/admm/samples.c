/* samples.c — a rank's rows: labels everywhere, the samples where layer 1 is. */

#include "base/scalar.h"
#include "train/admm/admm.h"

#include <math.h>

enum { ROWS_AT_A_TIME = 256, STATISTICS_ROWS = 2048 };

/* Welford's mean and variance of the first shuffled rows, which are the same on every rank.
 * x: workspace for a sample. */
static tally_status measure_inputs(admm *a, const uint64_t *rows, tally_real *x)
{
    const tally_source *s = a->net->source;
    const size_t count = tally_min(a->total, STATISTICS_ROWS);
    tally_real *mean = a->input_mean = admm_room(a, s->features);
    double squares = 0;
    int32_t label;

    if (!mean) return TALLY_FAIL(MEMORY, "no memory for the mean sample");
    for (size_t i = 0; i < count; i++) {
        TALLY_TRY(s->ops->fetch(s, TALLY_TRAIN, rows + i, 1, x, &label));
        for (size_t j = 0; j < s->features; j++) {
            const tally_real difference = x[j] - mean[j];

            mean[j] += difference / (tally_real)(i + 1);
            squares += (double)difference * (double)(x[j] - mean[j]);
        }
    }
    if (squares > 0) a->input_scale = sqrt(squares / (double)count) / a->o->input_norm;
    return TALLY_OK;
}

/* Sources give samples and labels together, so without layer 1 there is room to throw
 * the samples away. */
tally_status admm_fetch_samples(admm *a, tally_span share, int32_t *label)
{
    const tally_source *s = a->net->source;
    tally_sampler all = *a->sampler;
    TALLY_SCOPED uint64_t *rows = tally_allocate((size_t)all.train_count, sizeof *rows);
    TALLY_SCOPED tally_real *room =
        tally_allocate(a->x ? 0 : ROWS_AT_A_TIME * s->features, sizeof *room);

    if (!rows || !room) return TALLY_FAIL(MEMORY, "no memory to read the samples");
    all.size = 1;
    all.batch = all.train_count;
    tally_sampler_train(&all, 0, 0, rows);
    if (a->x && a->o->input_norm > 0) TALLY_TRY(measure_inputs(a, rows, a->x));
    for (size_t i = 0; i < a->n; i += ROWS_AT_A_TIME)
        TALLY_TRY(s->ops->fetch(s, TALLY_TRAIN, rows + share.first + i,
                                tally_min(a->n - i, ROWS_AT_A_TIME),
                                a->x ? a->x + i * s->features : room, label + i));
    return admm_take_samples(a);
}
