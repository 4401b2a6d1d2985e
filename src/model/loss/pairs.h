/* pairs.h — the loss of preference pairs (data/pairs.h), from the losses of their tokens. */

#ifndef TALLY_MODEL_LOSS_PAIRS_H
#define TALLY_MODEL_LOSS_PAIRS_H

#include "tally/model.h"

#include "data/loader.h"

/* Sums over pairs.  The reward of an answer is beta ln p(answer) / ref(answer). */
typedef struct pair_rewards {
    double chosen, rejected, correct, count;
} pair_rewards;

typedef struct net_pairs {
    const tally_loss *loss; /* borrowed, as is the source */
    const tally_source *source;
    size_t count;           /* pairs: the training set, then the test set */
    double (*reference)[2]; /* ln ref(chosen) and ln ref(rejected); NAN: unknown */
    bool records;           /* a pass sets the reference of its pairs */

    pair_rewards trained, evaluated; /* of passes with and without a gradient */

    const tally_batch *batch; /* of the pass that runs */
    double *token_loss;       /* of each row with a label; an operation fills it */
    double *factor; /* of each row: the derivative of the loss by token_loss */
    tally_arena memory;
} net_pairs;

/* *pairs <- NULL unless the loss provides pair_loss.  rows: of a micro-batch.  Close it also
 * after a failure.  Returns TALLY_OPTION if the source has no pairs, or TALLY_MEMORY. */
tally_status net_pairs_open(net_pairs **pairs, const tally_loss *l,
                            const tally_source *s, size_t rows);
void net_pairs_close(net_pairs *p); /* NULL is allowed */

/* Sets the batch of the next pass.  Returns TALLY_UNSUPPORTED if a pair has no reference. */
tally_status net_pairs_begin(net_pairs *p, const tally_batch *batch);

/* Adds the pairs to *score and the rewards, and fills `factor`.  A positive margin is correct. */
void net_pairs_score(net_pairs *p, bool has_gradient, tally_score *score);

/* Multiplies the gradient of a row's token loss by its factor. */
static inline void net_pairs_scale(const net_pairs *p, size_t row, tally_real *d,
                                   size_t n)
{
    const tally_real factor = (tally_real)p->factor[row];

    for (size_t i = 0; i < n; i++)
        d[i] *= factor;
}

/* Applies the loss of pairs as tally_loss_apply does, to logits that are computed whole. */
tally_node *net_pairs_apply(tally_graph *g, net_pairs *p, tally_node *logits,
                            tally_node *labels);

#endif
