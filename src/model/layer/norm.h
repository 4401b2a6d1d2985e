/* norm.h — shared by normalization layers: a gain and a bias for each channel. */

#ifndef TALLY_MODEL_LAYER_NORM_H
#define TALLY_MODEL_LAYER_NORM_H

#include "model/layer/layer.h"

/* The declaration of a layer that normalizes over the batch, and over all ranks with its option
 * `sync`. */
#define BATCH_STATISTICS_DECLARATION                                                   \
    "provides batch_statistics\nif sync=true provides shared_statistics"

/* The size of the input's last axis. */
size_t tally_norm_channels(const tally_layer *l);

/* y has the shape of x; the tensors are the gain, which starts as 1, and the bias, which
 * starts as 0. */
tally_status tally_norm_shape(tally_layer *l, tally_layout *layout);
tally_status tally_norm_init(const tally_layer *l, uint64_t seed, tally_real *w);

/* Updates a running statistic to old + share (next - old), unless `count` is below 2:
 * the last batch of an epoch may have one value, whose variance is 0. */
void tally_norm_update(tally_graph *g, tally_node *old, tally_node *next, double share,
                       tally_node *count);

/* Layer normalization of the last axis, without a gain or a bias. */
tally_node *tally_norm_plain(tally_graph *g, tally_node *x);

#endif
