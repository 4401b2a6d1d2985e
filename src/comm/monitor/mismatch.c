/* mismatch.c — which collective was not the same on all ranks, though none of them
 * hung.
 *
 *     each rank to each    number and signature of its last collectives
 *     first                the lowest number whose signature differs from rank 0's
 *     each rank to each    what it called then
 *
 * Asked for when the sums of signatures differ that ranks send with each step. */

#include "comm/monitor/mismatch.h"

#include "base/allocation.h"
#include "base/status.h"
#include "comm/comm.h"
#include "comm/job_ranks.h"
#include "comm/monitor/trail.h"
#include "comm/monitor/watch.h"

#include <stdio.h>

typedef struct mark {
    uint64_t number, signature;
} mark;

typedef struct memory { /* what a rank knows of its last collectives, newest first */
    mark marks[TALLY_TRAIL_MOST];
} memory;

static uint64_t signature_of(const memory *m, uint64_t number)
{
    for (int k = 0; k < TALLY_TRAIL_MOST; k++)
        if (m->marks[k].number == number) return m->marks[k].signature;
    return 0;
}

/* The first collective in which a rank differs from rank 0, and which one; 0: none that
 * both remember. */
static uint64_t first_difference(const memory *all, int size, int *rank)
{
    uint64_t first = 0;

    for (int r = 1; r < size; r++)
        for (int k = 0; k < TALLY_TRAIL_MOST; k++) {
            mark m = all[r].marks[k];
            uint64_t other = m.number ? signature_of(&all[0], m.number) : 0;

            if (!other || other == m.signature || (first && m.number >= first))
                continue;
            first = m.number;
            *rank = r;
        }
    return first;
}

static void describe_act(const tally_comm *c, const tally_act *acts, size_t count,
                         uint64_t number, char text[TALLY_ACT_TEXT])
{
    for (size_t k = 0; k < count; k++)
        if (acts[k].number == number) tally_watch_describe(c, &acts[k], text);
}

static void tell_difference(const tally_comm *c, const memory *all, uint64_t number,
                            int rank, char (*texts)[TALLY_ACT_TEXT], char *sentence,
                            size_t most)
{
    if (!number) {
        snprintf(sentence, most,
                 "ranks called different collectives, more than %d "
                 "collectives ago",
                 TALLY_TRAIL_MOST);
        return;
    }
    snprintf(sentence, most,
             "collective %llu is not the same on all ranks: rank %d called \"%s\" "
             "(%016llx), rank 0 called \"%s\" (%016llx)",
             (unsigned long long)number, tally_job_rank(c, rank), texts[rank],
             (unsigned long long)signature_of(&all[rank], number), texts[0],
             (unsigned long long)signature_of(&all[0], number));
}

tally_status tally_mismatch_name(tally_comm *c)
{
    const size_t size = (size_t)c->size;
    TALLY_SCOPED_ARENA arena = {0};
    tally_act *acts = tally_arena_allocate(&arena, TALLY_TRAIL_MOST, sizeof *acts);
    memory mine = {0}, *all = tally_arena_allocate(&arena, size, sizeof *all);
    char(*texts)[TALLY_ACT_TEXT] = tally_arena_allocate(&arena, size, sizeof *texts);
    char text[TALLY_ACT_TEXT] = "", sentence[1024];
    int rank = 0;

    TALLY_TRY(tally_agree(
        c, tally_arena_check(&arena, "the collectives of %d ranks", c->size)));
    size_t count = tally_watch_recent(c, acts, TALLY_TRAIL_MOST);
    for (size_t k = 0; k < count; k++)
        mine.marks[k] = (mark){acts[k].number, acts[k].signature};
    TALLY_TRY(comm_gather_all(c, &mine, sizeof mine, all));
    uint64_t number = first_difference(all, c->size, &rank);
    describe_act(c, acts, count, number, text);
    TALLY_TRY(comm_gather_all(c, text, sizeof text, texts));
    tell_difference(c, all, number, rank, texts, sentence, sizeof sentence);
    return tally_error_adopt(TALLY_FAIL(MISMATCH, "%s", sentence), sentence);
}
