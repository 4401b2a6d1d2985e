/* owner_plan.c — cuts the tensors into parts, and gives each an owner and a round. */

#include "parallel/buckets/owner_plan.h"

#include "base/scalar.h"

enum { MIN_PART = 2048 }; /* values that are worth a message */

/* A part leaves with the bucket of its first value, which the backward pass completes last. */
static void cut_tensors(const tally_exchange *x, owner_plan *o)
{
    size_t k = 0, bucket = 0;

    for (size_t i = 0; i < x->layout->count; i++) {
        const tally_span s = x->layout->tensors[i].span;
        const tally_span *matrix = k < o->work.count &&
                                           o->work.matrices[k].first == s.first &&
                                           o->work.matrices[k].count == s.count
                                       ? &o->work.matrices[k++]
                                       : NULL;
        const size_t size =
            matrix
                ? s.count
                : tally_max(tally_divide_up(s.count, (size_t)x->comm->size), MIN_PART);

        for (size_t first = s.first, end = first + s.count; first < end;
             first += size) {
            const tally_span span = {first, tally_min(size, end - first)};

            while (first >= x->plan[bucket].first + x->plan[bucket].count)
                bucket++;
            o->parts[o->part_count++] =
                (owner_part){span, matrix, .owner = -1, .transfer[OWNER_UP] = bucket};
        }
    }
}

static void assign_to_least_loaded(owner_part *p, size_t *load, int ranks)
{
    p->owner = 0;
    for (int q = 1; q < ranks; q++)
        if (load[q] < load[p->owner]) p->owner = q;
    load[p->owner] += p->span.count;
}

static owner_part *largest_unassigned_matrix(const owner_plan *o)
{
    owner_part *largest = NULL;

    for (owner_part *p = o->parts; p < o->parts + o->part_count; p++)
        if (p->matrix && p->owner < 0 &&
            (!largest || p->span.count > largest->span.count))
            largest = p;
    return largest;
}

/* A small part shares the message of the one before it.  load: a zero for each rank. */
static void assign_owners(owner_plan *o, size_t *load, int ranks)
{
    for (owner_part *p; (p = largest_unassigned_matrix(o));)
        assign_to_least_loaded(p, load, ranks);
    for (owner_part *p = o->parts; p < o->parts + o->part_count; p++) {
        if (p->matrix) continue;
        if (p > o->parts && p->span.count < MIN_PART)
            p->owner = p[-1].owner;
        else
            assign_to_least_loaded(p, load, ranks);
    }
}

/* An owner takes its matrices in the order of their arrival.  taken: a zero for each rank. */
static void assign_rounds(const tally_exchange *x, owner_plan *o, size_t *taken)
{
    const size_t rounds =
        tally_min(tally_max(o->work.count / (size_t)x->comm->size, 1), x->plan_count);

    for (size_t i = o->part_count; i-- > 0;) {
        owner_part *p = &o->parts[i];

        p->transfer[OWNER_DOWN] =
            x->plan_count +
            tally_min(p->matrix ? taken[p->owner]++ : rounds, rounds - 1);
    }
    o->transfer_count = x->plan_count + rounds;
}

static bool are_coprime(int a, int b)
{
    for (int divisor = 2; divisor <= a; divisor++)
        if (a % divisor == 0 && b % divisor == 0) return false;
    return true;
}

/* The first ranks have the largest matrices, and would share a host.  Multiples of the golden
 * ratio are spread evenly over hosts of any size. */
static void spread_owners(owner_plan *o, int ranks)
{
    int stride = (int)(0.618 * ranks + 0.5);

    while (!are_coprime(stride, ranks))
        stride++;
    for (owner_part *p = o->parts; p < o->parts + o->part_count; p++)
        p->owner = (int)((int64_t)p->owner * stride % ranks);
}

tally_status owner_plan_make(owner_plan *o, const tally_exchange *x, owner_work work,
                             bool spreads, tally_arena *arena)
{
    const size_t ranks = (size_t)x->comm->size;
    const size_t max = x->layout->count + tally_min(x->layout->count * ranks,
                                                    x->layout->length / MIN_PART);
    size_t *counters = tally_arena_allocate(arena, 2 * ranks, sizeof *counters);

    *o = (owner_plan){work, tally_arena_allocate(arena, max, sizeof *o->parts)};
    TALLY_TRY(tally_arena_check(arena, "the owners of %zu tensors", x->layout->count));
    cut_tensors(x, o);
    assign_owners(o, counters, x->comm->size);
    if (spreads) spread_owners(o, x->comm->size);
    assign_rounds(x, o, counters + ranks);
    return TALLY_OK;
}
