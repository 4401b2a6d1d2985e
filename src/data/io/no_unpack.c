/* no_unpack.c — a build without libarchive unpacks only gzip, which gzip.c does. */

#include "data/io/unpack.h"
#include "data/unsupported.h"

static tally_status refuse(const tally_unpacker *u)
{
    return tally_refuse_without(u->name, "libarchive", "libarchive-dev");
}

tally_status tally_unpacker_open(tally_unpacker *u, int file, const char *name)
{
    (void)file;
    *u = (tally_unpacker){.name = name};
    return refuse(u);
}

tally_status tally_unpacker_read(tally_unpacker *u, uint8_t *to, size_t most,
                                 size_t *got)
{
    (void)to, (void)most;
    *got = 0;
    return refuse(u);
}

void tally_unpacker_close(tally_unpacker *u)
{
    (void)u;
}
