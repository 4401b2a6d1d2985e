/* no_tar.c — a build without libarchive opens no tar file. */

#include "data/image/shards/tar.h"
#include "data/unsupported.h"

tally_status tally_shard_tar_open(tally_shard_reader *r)
{
    return tally_refuse_without(r->path, "libarchive", "libarchive-dev");
}

tally_status tally_shard_tar_next(tally_shard_reader *r, bool *found)
{
    *found = false;
    return tally_shard_tar_open(r);
}

uint64_t tally_shard_reader_position(const tally_shard_reader *r)
{
    (void)r;
    return 0;
}

void tally_shard_tar_close(tally_shard_reader *r)
{
    (void)r;
}
