/* dealt.c — no rank has rows of its own: each step is dealt anew, to all alike. */

#include "parallel/partition/shards.h"

const tally_shards_ops tally_shards_dealt = {
    .about = {.name = "dealt",
              .brief = "each step's rows go to all alike",
              .paper = ""},
};
