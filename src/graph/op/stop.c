/* stop.c — y = x, of which no derivative is taken: where local losses and held targets
 * end. */

#include "graph/op/op.h"

const tally_operation tally_op_stop = {
    .about = {.name = "stop", .brief = "identity that stops the gradient"},
    .is_flat = true,
    .is_view = true,
};
