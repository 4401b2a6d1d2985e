/* dealt.c — IID data: no rank owns samples; each step's batch is split among all. */

#include "parallel/partition/shards.h"

const tally_shards_ops tally_shards_dealt = {
    .about = {.name = "dealt",
              .brief = "IID: each step's batch is split evenly among the ranks",
              .paper = ""},
};
