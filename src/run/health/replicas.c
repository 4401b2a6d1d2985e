/* replicas.c — every rank holds the same weights, bit for bit: whether it still does.
 *
 *     h_r = XXH3(w of rank r)           gathered by all; equal ones cost no bytes
 *     right: the weights that most ranks hold; of two such groups the one with the
 *     lowest rank
 *
 * Only when hashes differ: the right ones of every tensor are broadcast, and each rank
 * says in which tensor it leaves them first.  A rank whose memory failed, a library
 * that answers otherwise on another processor, or a fault of ours shows so at most
 * `replica-every` steps later; until then its gradients are merely of other weights. */

#include "run/health/replicas.h"

#include "base/allocation.h"
#include "base/status.h"
#include "comm/job_ranks.h"
#include "run/setup/stages.h"

#include <stdio.h>
#include <string.h>
#include <xxhash.h>

static tally_comm *replicas_of(const tally_run *run)
{
    return run_replicas_of(run, run->crew);
}

/* The lowest of the ranks that hold what most hold. */
static int find_right(const uint64_t *hash, int size)
{
    int right = 0, most = 0;

    for (int r = 0; r < size; r++) {
        int alike = 0;

        if (most >= size - r || (r > 0 && hash[r] == hash[right])) continue;
        for (int q = r; q < size; q++)
            alike += hash[q] == hash[r];
        if (alike > most) {
            most = alike;
            right = r;
        }
    }
    return right;
}

static uint64_t hash_tensor(const tally_run *run, size_t t)
{
    tally_span s = run->f->layout.tensors[t].span;

    return XXH3_64bits(run->w + s.first, s.count * sizeof *run->w);
}

/* The first tensor in which any rank differs from rank `right`. */
static tally_status find_tensor(tally_run *run, int right, size_t *first)
{
    tally_comm *c = replicas_of(run);
    size_t count = run->f->layout.count, mine = 0;
    TALLY_SCOPED_ARENA arena = {0};
    uint64_t *hash = tally_arena_allocate(&arena, count, sizeof *hash);
    size_t *all = tally_arena_allocate(&arena, (size_t)c->size, sizeof *all);

    TALLY_TRY(tally_agree(c, tally_arena_check(&arena, "%zu hashes", count)));
    for (size_t t = 0; t < count; t++)
        hash[t] = hash_tensor(run, t);
    TALLY_TRY(tally_broadcast(c, right, hash, count * sizeof *hash));
    while (mine < count && hash[mine] == hash_tensor(run, mine))
        mine++;
    TALLY_TRY(tally_gather_all(c, &mine, sizeof mine, all));
    *first = count;
    for (int r = 0; r < c->size; r++)
        if (all[r] < *first) *first = all[r];
    return TALLY_OK;
}

/* "rank 2", "ranks 2 and 5", "ranks 2, 5 and 6"; after so many, "and others". */
static void list_ranks(const tally_comm *crew, const uint64_t *hash, int size,
                       int right, int first, char text[256])
{
    int wrong = 0, told = 0;
    size_t used;

    for (int r = 0; r < size; r++)
        wrong += hash[r] != hash[right];
    used = (size_t)snprintf(text, 256, wrong > 1 ? "ranks" : "rank");
    for (int r = 0; r < size; r++) {
        if (hash[r] == hash[right]) continue;
        const char *before = told == 0 ? "" : told + 1 == wrong ? " and" : ",";

        if (used > 220) {
            snprintf(text + used, 256 - used, " and others");
            return;
        }
        used += (size_t)snprintf(text + used, 256 - used, "%s %d", before,
                                 tally_job_rank(crew, first + r));
        told++;
    }
}

static tally_status take_over(tally_run *run, int right)
{
    tally_state *parts[] = {&run->rule.state, &run->exchange.state, &run->trainer_state,
                            &run->exchange.aggregator.state};

    TALLY_TRY(tally_broadcast(replicas_of(run), right, run->w,
                              run->f->layout.length * sizeof *run->w));
    for (size_t k = 0; k < sizeof parts / sizeof *parts; k++)
        for (size_t i = 0; i < parts[k]->count; i++)
            if (parts[k]->slots[i].sharing == TALLY_SHARED)
                TALLY_TRY(tally_broadcast(replicas_of(run), right, parts[k]->at[i],
                                          parts[k]->bytes[i]));
    return TALLY_OK;
}

/* Every rank compares the same hashes, so all know of it. */
static tally_status settle(tally_run *run, const uint64_t *hash, bool repair)
{
    int right = replicas_of(run)->rank ? 0 : find_right(hash, replicas_of(run)->size);
    int base = run->crew->rank - replicas_of(run)->rank; /* of a pipeline stage */
    char ranks[256], sentence[512];
    size_t first = 0;

    TALLY_TRY(tally_broadcast(replicas_of(run), 0, &right, sizeof right));
    TALLY_TRY(find_tensor(run, right, &first));
    list_ranks(run->crew, hash, replicas_of(run)->size, right, base, ranks);
    const char *tensor = first < run->f->layout.count
                             ? run->f->layout.tensors[first].name
                             : "an unknown tensor";
    snprintf(
        sentence, sizeof sentence,
        "after step %llu %s hold%s different weights than rank %d, first in %s%s",
        (unsigned long long)run->step, ranks,
        strchr(ranks, ' ') - ranks == 4 ? "s" : "",
        tally_job_rank(run->crew, base + right), tensor,
        repair
            ? "; they are replaced by the weights and shared state of that rank"
            : "; --resync broadcast would continue with the weights of the majority");
    if (!repair)
        return tally_error_adopt(TALLY_FAIL(MISMATCH, "%s", sentence), sentence);
    if (replicas_of(run)->rank == 0 && run->observer.warned)
        run->observer.warned(run->observer.context, sentence);
    return take_over(run, right);
}

tally_status tally_replicas_check(tally_run *run, bool repair)
{
    uint64_t mine = XXH3_64bits(run->w, run->f->layout.length * sizeof *run->w);
    const size_t size = (size_t)replicas_of(run)->size;
    TALLY_SCOPED uint64_t *all = tally_allocate(size, sizeof *all);

    /* An agreement on this would double the hops, in the middle of training. */
    if (!all) return TALLY_FAIL(MEMORY, "no memory for the hashes of %zu ranks", size);
    TALLY_TRY(tally_gather_all(replicas_of(run), &mine, sizeof mine, all));
    for (int r = 1; r < replicas_of(run)->size; r++)
        if (all[r] != all[0]) return settle(run, all, repair);
    return TALLY_OK;
}
