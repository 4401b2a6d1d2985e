/* fragments.c — the outer step of rounds.c, for one fragment of the weights at a time.
 *
 * Fragments are strided over the buckets, so each has parts from all depths of the model.
 * Bucket 0 is the last of the last fragment, because an optimizer ends its step with it.  In
 * Streaming DiLoCo a fragment consists of transformer blocks, and is sent in 4-bit floats;
 * here any compressor applies. */

#include "train/other/local/fragments.h"

#include "base/scalar.h"

enum { ALIGNMENT = 64 }; /* of buckets, in weights */

tally_status mix_fragments_plan(mix_rounds *r, size_t count)
{
    tally_exchange *x = r->sync.exchange;
    const size_t length = r->common.f->layout.length;
    const size_t units = tally_divide_up(length, ALIGNMENT);
    const size_t buckets = tally_min(tally_round_up(x->plan_count, count), units);
    tally_span *plan = tally_arena_allocate(&r->memory, buckets + 1, sizeof *plan);

    TALLY_TRY(tally_arena_check(&r->memory, "%zu buckets", buckets));
    for (size_t k = 0, first = 0; k < buckets; k++) {
        const size_t end = tally_min(units * (k + 1) / buckets * ALIGNMENT, length);

        plan[k] = (tally_span){first, end - first};
        first = end;
    }
    x->plan = plan;
    x->plan_count = buckets;
    return TALLY_OK;
}

static tally_exchange *exchange_of(mix_fragment f)
{
    return f.rounds->sync.exchange;
}

static bool has_bucket(mix_fragment f, size_t k)
{
    return k % f.count == f.count - 1 - f.index;
}

bool mix_fragment_next(mix_fragment f, size_t *visited, tally_span *s)
{
    const tally_exchange *x = exchange_of(f);

    if (f.count == 1) {
        *s = (tally_span){0, x->layout->length};
        return (*visited)++ == 0;
    }
    while (*visited < x->plan_count) {
        const size_t k = x->plan_count - ++*visited;

        *s = x->plan[k];
        if (has_bucket(f, k)) return true;
    }
    return false;
}

tally_status mix_fragment_send(mix_fragment f, uint64_t round, double share)
{
    mix_rounds *r = f.rounds;
    tally_exchange *x = exchange_of(f);
    const tally_step t = {.number = round, .rate = r->rate, .share = share};
    tally_span s;

    if (r->on_device) return device_rounds_send(r->on_device, round, share);
    for (size_t k = 0; mix_fragment_next(f, &k, &s);)
        for (size_t i = s.first; i < s.first + s.count; i++)
            r->v[i] *= (tally_real)share;
    TALLY_TRY(tally_learner_submit(&r->common, &t, r->v));
    x->rate = r->rate;
    for (size_t k = x->plan_count; k-- > 0;) {
        tally_view v = {0};

        if (!has_bucket(f, k)) continue;
        if (x->ops->offer) x->ops->offer(x, k, &v);
        TALLY_TRY(tally_learner_propose(&r->common, &t, x->plan[k], &v));
        TALLY_TRY(x->ops->start(x, k, round - 1, v));
    }
    return TALLY_OK;
}

tally_status mix_fragment_receive(mix_fragment f)
{
    tally_exchange *x = exchange_of(f);

    if (f.rounds->on_device) return device_rounds_receive(f.rounds->on_device);
    for (size_t k = x->plan_count; k-- > 0;) {
        tally_view agreed = {0};

        if (!has_bucket(f, k)) continue;
        TALLY_TRY(x->ops->finish(x, k, &agreed));
        tally_view_numbers(agreed, x->plan[k], f.rounds->v);
        mix_rounds_remove_copies(f.rounds, x->plan[k]);
    }
    return TALLY_OK;
}

tally_status mix_fragment_apply(mix_fragment f, uint64_t round)
{
    mix_rounds *r = f.rounds;
    const tally_step t = {.number = round, .rate = r->rate};
    tally_span s;

    if (r->on_device) return device_rounds_apply(r->on_device);
    r->common.g = r->v;
    for (size_t k = 0; mix_fragment_next(f, &k, &s);)
        TALLY_TRY(tally_learner_apply(&r->common, &t, s, (tally_view){.values = r->v}));
    return TALLY_OK;
}
