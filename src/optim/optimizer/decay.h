/* decay.h — a span cut into stretches in which every weight decays alike.
 *
 * Weight decay holds for some tensors and not for others.  A rule walks the stretches
 * and has two constants in each, so that decay costs no pass over memory of its own:
 *
 *     tally_stretches all = tally_stretches_of(r->layout, s, o->l2, rate * o->decay);
 *
 *     for (tally_stretch p; tally_stretches_next(&all, &p);)
 *         for (size_t i = p.first; i < p.end; i++)
 *             w[i] -= p.shrink * w[i] + rate * (g[i] + p.l2 * w[i]); */

#ifndef TALLY_RULE_DECAY_H
#define TALLY_RULE_DECAY_H

#include "tally/rule.h"

#include "base/scalar.h"

/* The options `l2` and `decay`, for an options struct with those fields. */
#define TALLY_DECAY_OPTIONS(type)                                                      \
    TALLY_OPTION(REAL, type, l2, "0", "[0, inf)",                                      \
                 "L2 penalty, added to the gradient"),                                 \
        TALLY_OPTION(REAL, type, decay, "0", "[0, inf)", "decoupled weight decay")

typedef struct tally_stretch {
    size_t first, end; /* coordinates first .. end - 1 */
    tally_real l2;     /* coupled: g + l2 w stands for g; 0 where nothing decays */
    tally_real shrink; /* decoupled, rate included: w - shrink w; 0 likewise */
} tally_stretch;

typedef struct tally_stretches {
    const tally_layout *layout; /* borrowed */
    size_t at, end;             /* what is left of the span */
    double l2, shrink;
} tally_stretches;

static inline tally_stretches tally_stretches_of(const tally_layout *layout,
                                                 tally_span s, double l2, double shrink)
{
    return (tally_stretches){layout, s.first, s.first + s.count, l2, shrink};
}

/* The next stretch, in order; false when there is none left.  It is inline, so that a compiler knows that
 * the caller's stores do not change *stretch. */
static inline bool tally_stretches_next(tally_stretches *all, tally_stretch *stretch)
{
    if (all->at >= all->end) return false;
    *stretch = (tally_stretch){all->at, all->end};
    if (all->l2 > 0 || all->shrink > 0) {
        const tally_tensor *t = tally_layout_tensor(all->layout, all->at);
        const tally_tensor *past = all->layout->tensors + all->layout->count;

        while (t + 1 < past && t[1].decays == t->decays)
            t++;
        stretch->end = tally_min(t->span.first + t->span.count, all->end);
        stretch->l2 = t->decays ? (tally_real)all->l2 : 0;
        stretch->shrink = t->decays ? (tally_real)all->shrink : 0;
    }
    all->at = stretch->end;
    return true;
}

#endif
