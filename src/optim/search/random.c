/* random.c — random search: trials are independent of each other.
 *
 * Bergstra and Bengio, Random Search for Hyper-Parameter Optimization, 2012.  Trial i
 * is the same on any number of ranks. */

#include "optim/search/search.h"

const tally_search_ops tally_search_random = {
    .about = {.name = "random",
              .brief = "random search",
              .paper = "Bergstra and Bengio 2012, Random Search for Hyper-Parameter "
                       "Optimization"},
    .propose = tally_search_draw,
};
