/* sliding.h — the sliding window of convolution and pooling layers. */

#ifndef TALLY_MODEL_LAYER_SLIDING_H
#define TALLY_MODEL_LAYER_SLIDING_H

#include "kernels/conv/im2col.h"
#include "model/layer/layer.h"

/* Each list has one size for both axes, or two: height x width.  dilation is NULL for a
 * pooling layer, whose every window must overlap the image; without a stride, its
 * windows are adjacent. */
typedef struct tally_sliding_sizes {
    const tally_sizes *size, *stride, *pad, *dilation;
} tally_sliding_sizes;

/* *s <- the window over the images that l reads.  Returns TALLY_MISMATCH if it does not
 * fit, or TALLY_OPTION. */
tally_status tally_layer_slide(const tally_layer *l, tally_sliding_sizes o,
                               tally_sliding *s);

#endif
