/* local.c — each host has its own files, and no sample leaves it; see data/order/order.h. */

#include "parallel/partition/shards.h"

static const char declaration[] = SHARDS_BLOCK_ORDER
    "provides owned_samples private_files\n"
    "rejects pipeline: all stages need the same samples\n"
    "rejects ranks guard: a virtual rank may move away from its files\n"
    "rejects estimator probe: it needs the samples of all hosts\n"
    "rejects mix.clients: each rank is a client\n"
    "rejects gathered_pushes: a worker may get the batch of another; use --strategy allreduce or async";

const tally_shards_ops tally_shards_local = {
    .about = {.name = "local",
              .brief = "each host has its own files, and no sample leaves it",
              .paper = "",
              .options = shards_block_options,
              .options_size = sizeof(shards_blocks),
              .brings = declaration},
};
