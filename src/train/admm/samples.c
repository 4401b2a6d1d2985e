/* samples.c — a rank's rows: labels everywhere, the samples where layer 1 is. */

#include "base/scalar.h"
#include "train/admm/admm.h"

enum { ROWS_AT_A_TIME = 256 };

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
    for (size_t i = 0; i < a->n; i += ROWS_AT_A_TIME)
        TALLY_TRY(s->ops->fetch(s, TALLY_TRAIN, rows + share.first + i,
                                tally_min(a->n - i, ROWS_AT_A_TIME),
                                a->x ? a->x + i * s->features : room, label + i));
    return admm_take_samples(a);
}
