/* stop.c — y = x with a zero gradient (stop-gradient). */

#include "graph/op/op.h"

const tally_operation tally_op_stop = {
    .about = {.name = "stop", .brief = "identity that stops the gradient"},
    .is_flat = true,
    .is_view = true,
};
