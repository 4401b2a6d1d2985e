/* rank_buffers.c — the buffers of a rank, and their mean over ranks.
 *
 *     mean = b_0 + sum over r of p_r (b_r - b_0) / sum over r of p_r
 *
 * Summed in double and in rank order, so every rank gets the same bits.  Differences from
 * rank 0 make the mean of equal values exact, as after synchronized batch norm. */

#include "train/common/learner/rank_buffers.h"

#include "comm/comm.h"
#include "model/buffers.h"

#include <stdlib.h>
#include <string.h>

enum { CHUNK = 4096 }; /* values in one sum, which costs a round trip */

static const tally_slot slots[] = {
    {"values", TALLY_PRIVATE, TALLY_OWN_LENGTH},
    TALLY_END
};

tally_status rank_buffers_open(rank_buffers *b, tally_objective *f)
{
    *b = (rank_buffers){
        .f = f, .at = f->buffers, .bytes = f->kept.length * sizeof *f->buffers};
    b->state =
        (tally_state){.slots = slots, .count = 1, .at = &b->at, .bytes = &b->bytes};
    return tally_buffers_allocate(f, &b->mean);
}

void rank_buffers_close(rank_buffers *b)
{
    free(b->mean);
    *b = (rank_buffers){0};
}

/* mean[s] holds the values of rank 0.  The shares of all ranks add up to 1. */
static tally_status average_chunk(rank_buffers *b, learner_peers *peers, double share,
                                  tally_span s)
{
    const tally_real *own = b->f->buffers + s.first;
    tally_real *mean = b->mean + s.first;
    double sum[CHUNK];

    for (size_t i = 0; i < s.count; i++)
        sum[i] = share * ((double)own[i] - (double)mean[i]);
    TALLY_TRY(peers->all.sum(peers, sum, s.count));
    for (size_t i = 0; i < s.count; i++)
        mean[i] = (tally_real)((double)mean[i] + sum[i]);
    return TALLY_OK;
}

tally_status rank_buffers_average(rank_buffers *b, learner_peers *peers, double weight)
{
    size_t count = tally_buffers_statistics(b->f);
    double total = weight;

    tally_buffers_save(b->f, b->mean);
    if (b->bytes == 0 || peers->comm->size == 1) return TALLY_OK;
    TALLY_TRY(comm_broadcast(peers->comm, 0, b->mean, b->bytes));
    TALLY_TRY(peers->all.sum(peers, &total, 1));
    double share = total > 0 ? weight / total : 1.0 / peers->comm->size;

    for (size_t first = 0; first < count; first += CHUNK) {
        tally_span s = {first, count - first < CHUNK ? count - first : CHUNK};

        TALLY_TRY(average_chunk(b, peers, share, s));
    }
    return TALLY_OK;
}

void rank_buffers_adopt(rank_buffers *b)
{
    size_t count = tally_buffers_statistics(b->f);

    if (count) memcpy(b->f->buffers, b->mean, count * sizeof *b->mean);
}

void rank_buffers_swap(rank_buffers *b)
{
    for (size_t i = 0; i < b->f->kept.length; i++) {
        tally_real own = b->f->buffers[i];

        b->f->buffers[i] = b->mean[i];
        b->mean[i] = own;
    }
}

bool rank_buffers_differ(const rank_buffers *b)
{
    return b->bytes > 0 && memcmp(b->at, b->mean, b->bytes) != 0;
}
