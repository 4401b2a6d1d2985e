/* replicas.c — every rank holds the same weights, bit for bit: whether it still does.
 *
 *     h_r = XXH3(w of rank r)           gathered by all; equal ones cost no bytes
 *     right: the weights that most ranks hold; of two such groups the one with the
 *     lowest rank
 *
 * Only when hashes differ: the right digests of every tensor are broadcast, and each rank
 * says in which tensor it leaves them first.  A rank whose memory failed, a library
 * that answers otherwise on another processor, or a fault of ours shows so at most
 * `replica-every` steps later; until then its gradients are merely of other weights.
 *
 * A program's own arithmetic may round differently on each rank.  The difference of two random
 * projections estimates the distance of two tensors, so no weights are sent to tolerate that. */

#include "run/health/replicas.h"

#include "base/allocation.h"
#include "base/status.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/comm.h"
#include "comm/job_ranks.h"
#include "run/setup/stages.h"

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

typedef struct digest {
    uint64_t hash;
    double projection, squares; /* of the finite values */
} digest;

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

static digest digest_of(const replica *r, size_t t)
{
    const tally_span s = r->layout->tensors[t].span;
    const tally_real *w = r->w + s.first;
    digest d = {.hash = XXH3_64bits(w, s.count * sizeof *w)};

    for (size_t i = 0; isnormal(r->tolerance) && i < s.count; i++) {
        const double x = isfinite(w[i]) ? (double)w[i] : 0;

        d.projection += x * ((double)(XXH3_64bits(&i, sizeof i) >> 11) * 0x1p-52 - 1);
        d.squares += x * x;
    }
    return d;
}

/* A tensor near zero keeps the rounding errors of its earlier values. */
static bool is_close(digest a, digest b, double tolerance)
{
    return a.hash == b.hash ||
           fabs(a.projection - b.projection) < tolerance * (sqrt(a.squares) + 1e-3);
}

/* *first <- the first tensor in which any rank differs from rank `right`.  Ranks within the
 * tolerance get its hash. */
static tally_status find_tensor(const replica *r, uint64_t *hash, int right,
                                size_t *first)
{
    tally_comm *c = r->comm;
    size_t count = r->layout->count, mine = 0;
    TALLY_SCOPED_ARENA arena = {0};
    digest *theirs = tally_arena_allocate(&arena, count, sizeof *theirs);
    size_t *all = tally_arena_allocate(&arena, (size_t)c->size, sizeof *all);

    TALLY_TRY(tally_agree(c, tally_arena_check(&arena, "%zu hashes", count)));
    for (size_t t = 0; c->rank == right && t < count; t++)
        theirs[t] = digest_of(r, t);
    TALLY_TRY(comm_broadcast(c, right, theirs, count * sizeof *theirs));
    while (mine < count && is_close(theirs[mine], digest_of(r, mine), r->tolerance))
        mine++;
    TALLY_TRY(comm_gather_all(c, &mine, sizeof mine, all));
    *first = count;
    for (int k = 0; k < c->size; k++) {
        if (all[k] < *first) *first = all[k];
        if (all[k] == count) hash[k] = hash[right];
    }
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

static tally_status take_over(tally_run *run, tally_comm *c, int right)
{
    tally_state *parts[] = {&run->rule.state, &run->exchange.state, &run->trainer_state,
                            &run->exchange.aggregator.state};

    TALLY_TRY(comm_broadcast(c, right, run->w, run->f->layout.length * sizeof *run->w));
    for (size_t k = 0; k < sizeof parts / sizeof *parts; k++)
        for (size_t i = 0; i < parts[k]->count; i++)
            if (parts[k]->slots[i].sharing == TALLY_SHARED)
                TALLY_TRY(
                    comm_broadcast(c, right, parts[k]->at[i], parts[k]->bytes[i]));
    return TALLY_OK;
}

/* *right <- the rank that has the weights of most; it is set only with TALLY_MISMATCH.  Every rank
 * compares the same hashes, so all know of it.  The ranks are named as in `crew`. */
static tally_status compare(const replica *r, const tally_comm *crew, int *right)
{
    tally_comm *c = r->comm;
    const int base = crew->rank - c->rank; /* of a pipeline stage */
    const size_t bytes = r->layout->length * sizeof *r->w;
    const uint64_t mine = XXH3_64bits(r->w, bytes);
    TALLY_SCOPED uint64_t *hash = tally_allocate((size_t)c->size, sizeof *hash);
    char ranks[256];
    size_t first = 0;

    /* An agreement on this would double the hops, in the middle of training. */
    if (!hash) return TALLY_FAIL(MEMORY, "no memory for %d hashes", c->size);
    TALLY_TRY(comm_gather_all(c, &mine, sizeof mine, hash));
    if (!memcmp(hash, hash + 1, (size_t)(c->size - 1) * sizeof *hash)) return TALLY_OK;
    int most = c->rank ? 0 : find_right(hash, c->size);

    TALLY_TRY(comm_broadcast(c, 0, &most, sizeof most));
    TALLY_TRY(find_tensor(r, hash, most, &first));
    if (first == r->layout->count)
        return r->equalized ? comm_broadcast(c, 0, r->equalized, bytes) : TALLY_OK;
    list_ranks(crew, hash, c->size, most, base, ranks);
    *right = most;
    return TALLY_FAIL(
        MISMATCH,
        "after step %llu %s hold%s different weights than rank %d, first in %s",
        (unsigned long long)r->step, ranks, ranks[4] == ' ' ? "s" : "",
        tally_job_rank(crew, base + most), r->layout->tensors[first].name);
}

static tally_status fail_with(const char *advice)
{
    char sentence[TALLY_SENTENCE_MOST];

    snprintf(sentence, sizeof sentence, "%.400s; %.400s", tally_error_sentence(),
             advice);
    return tally_error_adopt(TALLY_FAIL(MISMATCH, "%s", sentence), sentence);
}

tally_status tally_replicas_check(tally_run *run, bool repair)
{
    const replica r = {.comm = run_replicas_of(run, run->crew),
                       .layout = &run->f->layout,
                       .w = run->w,
                       .step = run->step};
    int right = -1;
    tally_status status = compare(&r, run->crew, &right);

    if (right < 0) return status;
    status = fail_with(
        repair ? "they are replaced by the weights and shared state of that rank"
               : "--resync broadcast would continue with the weights of the majority");
    if (!repair) return status;
    if (r.comm->rank == 0 && run->observer.warned)
        run->observer.warned(run->observer.context, tally_error_sentence());
    tally_error_clear();
    return take_over(run, r.comm, right);
}

tally_status replicas_check_program(const replica *r, const char *notes)
{
    char lines[4096] = {0}, cause[256] = "";
    int right = -1;
    const tally_status status = compare(r, r->comm, &right);

    if (right < 0) return status;
    snprintf(lines, sizeof lines, "%s", notes);
    TALLY_TRY(comm_broadcast(r->comm, right, lines, sizeof lines));
    size_t line = 0, i = 0;

    for (; lines[i] && lines[i] == notes[i]; i++)
        if (lines[i] == '\n') line = i + 1;
    const bool differs = i + 1 < sizeof lines && lines[i] != notes[i];
    uint64_t teller = differs ? (uint64_t)r->comm->rank + 1 : 0;

    snprintf(cause, sizeof cause, "rank %d has %.*s, but rank %d has %.*s",
             r->comm->rank, (int)strcspn(notes + line, "\n"), notes + line, right,
             (int)strcspn(lines + line, "\n"), lines + line);
    TALLY_TRY(tally_merge_max(r->comm, &teller));
    if (teller)
        TALLY_TRY(comm_broadcast(r->comm, (int)teller - 1, cause, sizeof cause));
    return fail_with(
        teller ? cause
               : "only some ranks have loaded or changed weights or optimizer "
                 "state, skipped a step, clipped by a value of their own, or "
                 "had another learning rate");
}
