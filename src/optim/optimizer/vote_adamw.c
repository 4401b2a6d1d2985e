/* vote_adamw.c — AdamW before a vote: each rank proposes Adam's update for its own gradient.
 *
 *     propose   g <- g + l2 w
 *               m <- beta1 m + (1 - beta1) g
 *               q = (g^2 + mean of g^2 over 64 neighbors) / 2,  at most MAX_SQUARE v / (1 - beta2^t)
 *               v <- beta2 v + (1 - beta2) q
 *               say m / (1 - beta1^t) / (sqrt(v / (1 - beta2^t)) + epsilon)
 *     apply     w <- w - rate (step sign(a) + decay w)     a: what the ranks agreed on
 *
 * With the vote's error feedback (parallel/exchange/voter.c), the signs add up to the updates.  The weights
 * then move about as under AdamW with an all-reduce, and its learning rate, momentum and penalties apply.
 *
 * Loshchilov and Hutter, Decoupled Weight Decay Regularization, 2019, arXiv:1711.05101.  The departures are in
 * q.  A voter that has not yet seen a rare class or token has only small gradients for its weights.  It must
 * not enlarge them to full updates, and outvote those who have seen it.  For the same reason beta2 stays long
 * where all-reduce shortens it.
 *
 * State: 2 vectors, private to the rank.  Elementwise, in words of 64 coordinates. */

#include "optim/optimizer/vote_adamw.h"

#include "kernels/machine/subnormals.h"
#include "optim/optimizer/embedding_rate.h"
#include "optim/optimizer/output_rate.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/signs.h"

#include <stddef.h>
#include <tgmath.h>

enum { WORD = 64, SUMS = 16 };

/* In second moments.  A rare class gives a voter one large gradient, which would otherwise divide itself
 * down to a few votes. */
static const tally_real MAX_SQUARE = 100;

static const tally_option options[] = {
    TALLY_OPTION(REAL, tally_two_moments, beta1, "0.9", "[0, 1)",
                 "decay rate of the first moment"),
    TALLY_OPTION(REAL, tally_two_moments, beta2, "0.99", "[0, 1)",
                 "decay rate of the second moment"),
    TALLY_EPSILON_OPTION,
    TALLY_OPTION(
        REAL, vote_adamw, step, "1", "(0, inf)",
        "how far a vote moves a weight, as a multiple of --lr; lower for many voters"),
    TALLY_ADAMW_DECAY_OPTIONS,
    TALLY_EMBEDDING_RATE_OPTION(tally_two_moments),
    TALLY_OUTPUT_RATE_OPTIONS(tally_two_moments),
    TALLY_END,
};

static const tally_slot slots[] = {
    {"m", TALLY_PRIVATE, TALLY_EACH_WEIGHT},
    {"v", TALLY_PRIVATE, TALLY_EACH_WEIGHT},
    TALLY_END
};

/* The order of the sum does not depend on the CPU's vectors. */
INLINE tally_real mean_square(const tally_real *g, size_t count)
{
    tally_real sums[SUMS] = {0};
    size_t i = 0;

    for (; i + SUMS <= count; i += SUMS)
        for (size_t k = 0; k < SUMS; k++)
            sums[k] += g[i + k] * g[i + k];
    for (size_t k = 0; i + k < count; k++)
        sums[k] += g[i + k] * g[i + k];
    UNROLLED
    for (size_t half = SUMS / 2; half > 0; half /= 2)
        for (size_t k = 0; k < half; k++)
            sums[k] += sums[k + half];
    return sums[0] / (tally_real)count;
}

INLINE void propose_neighbors(tally_two_moments_weights a, bool is_table, size_t count,
                              tally_real *restrict g, tally_real *restrict m,
                              tally_real *restrict v)
{
    const tally_real mean = mean_square(g, count);
    const tally_real step = is_table && mean == 0 ? 0 : a.step;
    const tally_real outlier = MAX_SQUARE * a.root * a.root;

    for (size_t i = 0; i < count; i++) {
        const tally_real square = (g[i] * g[i] + mean) / 2, most = outlier * v[i];

        m[i] = a.beta1 * m[i] + a.rest1 * g[i];
        v[i] = a.beta2 * v[i] + a.rest2 * (most > 0 && square > most ? most : square);
        g[i] = step * m[i] / (sqrt(v[i]) * a.root + a.epsilon);
    }
}

/* Neighbors share a word of the flat vector and a tensor. */
static tally_status propose(tally_rule *r, const tally_step *t, tally_span s,
                            tally_real *g, tally_view *)
{
    const vote_adamw *o = r->options;
    const tally_two_moments_weights a =
        tally_two_moments_weights_of(&o->adam, &(tally_step){t->number, .rate = 1});
    const tally_tensor *x = tally_layout_tensor(r->layout, s.first);
    tally_real *m = r->state.at[0], *v = r->state.at[1];
    const unsigned mode = tally_subnormals_flush();

    for (size_t i = s.first, end = s.first + s.count; i < end; x++)
        for (const size_t past = tally_min(x->span.first + x->span.count, end);
             i < past;) {
            const size_t count = tally_min(WORD - i % WORD, past - i);

            if (count == WORD)
                propose_neighbors(a, i < o->table, WORD, g + i, m + i, v + i);
            else
                propose_neighbors(a, i < o->table, count, g + i, m + i, v + i);
            i += count;
        }
    tally_subnormals_restore(mode);
    return TALLY_OK;
}

static tally_status move(tally_rule *r, const tally_step *t, tally_span s,
                         tally_real *w, tally_view agreed)
{
    const tally_two_moments *o = r->options;
    const double step = ((const vote_adamw *)r->options)->step;

    for (tally_span part; s.count > 0;) {
        const double rate = t->rate * tally_embedding_rate_next(
                                          r->layout, o->embedding_ratio, &s, &part);

        tally_signs_apply(tally_stretches_of(r->layout, part, 0, rate * o->decay),
                          step * rate, &agreed, w);
    }
    return TALLY_OK;
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    const tally_two_moments *o = r->options;

    return tally_output_rate_apply(o->output_ratio, o->output, move, r, t, s, w,
                                   agreed);
}

const tally_rule_ops tally_rule_vote_adamw = {
    .about =
        {.name = "vote_adamw",
                .brief = "AdamW before a vote: the sign of each rank's own update",
                .paper = "arXiv:1711.05101; arXiv:1810.05291",
                .options = options,
                .options_size = sizeof(vote_adamw),
                .slots = slots,
                .brings =
             "rate=0.001\n"
             "provides derived_rate adam_steps row_updates sign_updates output_layer_option optional_embedding_rate\n"
             "needs synchronous: it is for the majority vote; use --optimizer adamw\n"
             "rejects mix: it needs a vote in each step; use --optimizer adamw\n"
             "if .coupled_decay rejects sparse_table: the votes on rows have no L2 penalty; use --optimizer.decay\n"
             "if !.output_ratio ignores rule.output: without output_ratio"},
    .takes_bits = true,
    .propose = propose,
    .apply = apply,
};
