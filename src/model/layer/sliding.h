/* sliding.h — the window that conv and the pooling layers slide over pictures. */

#ifndef TALLY_MODEL_LAYER_SLIDING_H
#define TALLY_MODEL_LAYER_SLIDING_H

#include "kernels/conv/im2col.h"
#include "model/layer/layer.h"

/* Lists of one size, for both axes, or of two: height x width.  dilation is NULL for a
 * pooling layer, whose window must see some of the picture wherever it stands. */
typedef struct tally_sliding_sizes {
    const tally_sizes *size, *stride, *pad, *dilation;
} tally_sliding_sizes;

/* *s <- the window over the pictures that l reads.  Returns MISMATCH, with the sizes
 * that do not fit, or OPTION. */
tally_status tally_layer_slide(const tally_layer *l, tally_sliding_sizes o,
                               tally_sliding *s);

#endif
