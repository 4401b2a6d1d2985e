/* async.c — every gradient moves the weights when it arrives; nobody waits.
 *
 *     on a push of m:   w <- w moved by g_m;   m may start again at once
 *
 * Dean et al., Large Scale Distributed Deep Networks, NIPS 2012, section 4.1 (Downpour
 * SGD with a push and a fetch each step); Recht, Re, Wright, Niu, Hogwild!, 2011, is
 * the same on shared memory.  With M workers of one speed a gradient is M - 1 updates
 * old on average, and those act as momentum 1 - 1/M (Mitliagkas et al., Asynchrony
 * begets Momentum, 2016): take less explicit momentum as M grows.  Departure: the server
 * assigns batches; the data is not split beforehand. */

#include "train/server/store/store.h"

const tally_consistency_ops tally_consistency_async = {
    .about = {.name = "async",
              .brief = "asynchronous SGD: each gradient is applied when it arrives",
              .paper = "Dean et al. 2012, Large Scale Distributed Deep Networks",
              .brings = "provides overlapped_pushes"},
    .overlaps_by_default = true,
    .arrive = tally_store_apply,
};
