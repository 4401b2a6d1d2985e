/* batch_shares.c — each replica's part of the global batch, where the parts are unequal.
 *
 * A step has the same samples for any shares, and each sample has the same weight in the sum of
 * the gradients.  Only the boundaries between the replicas move. */

#include "train/common/balance/batch_shares.h"

#include "base/scalar.h"

#include <stdio.h>
#include <string.h>

void batch_shares_set(batch_shares *s, const uint64_t *counts)
{
    memcpy(s->counts, counts, s->samples.workers * sizeof *counts);
    s->is_logged = false;
}

tally_status batch_shares_begin_step(batch_shares *s, tally_run *run)
{
    char name[64];

    for (; s->change_count && s->changes[0] <= run->step; s->change_count--) {
        batch_shares_set(s, s->changes + 1);
        s->changes += 1 + s->samples.workers;
    }
    for (size_t r = 0; !s->is_logged && r < s->samples.workers; r++) {
        snprintf(name, sizeof name, BATCH_SHARE_METRIC "%zu", r);
        TALLY_TRY(run->metric(run, name, (double)s->counts[r]));
    }
    s->is_logged = true;
    return TALLY_OK;
}

uint64_t batch_shares_sum(const batch_shares *s, tally_span replicas)
{
    uint64_t sum = 0;

    for (size_t r = replicas.first; r < replicas.first + replicas.count; r++)
        sum += s->counts[r];
    return sum;
}

/* position x count / total, rounded up.  The total has 32 bits. */
static uint64_t scale(const batch_shares *s, uint64_t position, uint64_t count)
{
    const uint64_t total = s->samples.total;

    return count / total * position + tally_divide_up(count % total * position, total);
}

tally_span batch_shares_span(const batch_shares *s, uint64_t count, int replica)
{
    const uint64_t before = batch_shares_sum(s, (tally_span){0, (size_t)replica});
    const uint64_t first = scale(s, before, count);

    return (tally_span){first, scale(s, before + s->counts[replica], count) - first};
}

uint64_t batch_shares_largest(const batch_shares *s, uint64_t count)
{
    uint64_t largest = 0, before = 0;

    for (size_t r = 0; r < s->samples.workers; before += s->counts[r++])
        largest = tally_max(largest, scale(s, before + s->counts[r], count) -
                                         scale(s, before, count));
    return largest;
}
