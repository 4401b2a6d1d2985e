/* blocks.c — IID data in an order that follows its blocks; see data/order/shuffle.c. */

#include "parallel/partition/shards.h"

const tally_option shards_block_options[] = {
    TALLY_OPTION(
        REAL, shards_blocks, window, "0", "[0, 1]",
        "fraction of the data that is shuffled together; 0: a twentieth, from 4 MiB and 256 blocks to 1 GiB"),
    TALLY_END,
};

const tally_shards_ops tally_shards_blocks = {
    .about =
        {.name = "blocks",
                .brief =
             "IID, shuffled block by block, so that a host reads only its part; the default for large data",
                .paper = "",
                .options = shards_block_options,
                .options_size = sizeof(shards_blocks),
                .brings = SHARDS_BLOCK_ORDER},
};
