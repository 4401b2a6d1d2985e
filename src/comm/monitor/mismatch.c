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
#include "comm/collective/blocking.h"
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

/* The first collective in which a rank differs from rank 0; 0: none that both remember. */
static uint64_t first_difference(const memory *all, int size)
{
    uint64_t first = 0;

    for (int r = 1; r < size; r++)
        for (int k = 0; k < TALLY_TRAIL_MOST; k++) {
            mark m = all[r].marks[k];
            uint64_t other = m.number ? signature_of(&all[0], m.number) : 0;

            if (other && other != m.signature && (!first || m.number < first))
                first = m.number;
        }
    return first;
}

tally_status tally_mismatch_report(tally_comm *c, const char *subject,
                                   uint64_t signature, const char *text)
{
    struct call {
        uint64_t signature;
        char text[248];
    } mine = {signature};
    TALLY_SCOPED struct call *all = NULL;
    char sentence[1024];
    int rank = 1;

    snprintf(mine.text, sizeof mine.text, "%s", text);
    TALLY_TRY(tally_gather_new(c, &mine, sizeof mine, &all));
    while (rank < c->size - 1 &&
           (!all[rank].signature || all[rank].signature == all[0].signature))
        rank++;
    snprintf(
        sentence, sizeof sentence,
        "%s is not the same on all ranks: rank %d called \"%s\", rank %d called \"%s\"; "
        "all ranks must make the same calls in the same order",
        subject, tally_job_rank(c, rank), all[rank].text, tally_job_rank(c, 0),
        all[0].text);
    return tally_error_adopt(TALLY_FAIL(MISMATCH, "%s", sentence), sentence);
}

tally_status tally_mismatch_name(tally_comm *c)
{
    TALLY_SCOPED_ARENA arena = {0};
    tally_act *acts = tally_arena_allocate(&arena, TALLY_TRAIL_MOST, sizeof *acts);
    memory mine = {0},
           *all = tally_arena_allocate(&arena, (size_t)c->size, sizeof *all);
    char text[TALLY_ACT_TEXT] = "", subject[40];

    TALLY_TRY(tally_agree(
        c, tally_arena_check(&arena, "the collectives of %d ranks", c->size)));
    size_t count = tally_watch_recent(c, acts, TALLY_TRAIL_MOST);
    for (size_t k = 0; k < count; k++)
        mine.marks[k] = (mark){acts[k].number, acts[k].signature};
    TALLY_TRY(comm_gather_all(c, &mine, sizeof mine, all));
    const uint64_t number = first_difference(all, c->size);

    if (!number) {
        snprintf(text, sizeof text,
                 "ranks called different collectives, more than %d collectives ago",
                 TALLY_TRAIL_MOST);
        return tally_error_adopt(TALLY_FAIL(MISMATCH, "%s", text), text);
    }
    for (size_t k = 0; k < count; k++)
        if (acts[k].number == number) tally_watch_describe(c, &acts[k], text);
    snprintf(subject, sizeof subject, "collective %llu", (unsigned long long)number);
    return tally_mismatch_report(c, subject, signature_of(&mine, number), text);
}
