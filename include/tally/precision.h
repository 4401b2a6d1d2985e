/* precision.h — mixed precision: the input type of a model's matrix multiplications.
 *
 * Weights, gradients and optimizer state are tally_real under every precision. */

#ifndef TALLY_PRECISION_H
#define TALLY_PRECISION_H

#include "tally/graph.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Dynamic loss scaling against gradient underflow. The scale starts at `first`, doubles
 * after `interval` consecutive gradients without overflow, and halves on overflow, down
 * to `least`. */
typedef struct tally_loss_scale {
    double first, least;
    uint64_t interval;
} tally_loss_scale;

typedef struct tally_precision_ops {
    tally_about about;
    tally_compute compute; /* input type of matrix multiplications */
    /* Optional, to simulate a format without hardware support: rounds the operands,
     * which are then multiplied as tally_real. */
    tally_rounding *round;
    tally_loss_scale (*loss_scale)(const void *options); /* optional */
} tally_precision_ops;

typedef struct tally_precision {
    const tally_precision_ops *ops;
    void *options; /* owned */
} tally_precision;

TALLY_API tally_status tally_register_precision(const tally_precision_ops *ops);

#ifdef __cplusplus
}
#endif
#endif
