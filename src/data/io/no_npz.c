/* no_npz.c — a build without libzip reads no .npz archive. */

#include "data/io/npz.h"
#include "data/unsupported.h"

tally_status tally_npz_read(tally_npz *z, const char *path)
{
    *z = (tally_npz){0};
    return tally_refuse_without(path, "libzip", "libzip-dev");
}

tally_status tally_npz_unpack(tally_npz *z, const char *name, const uint8_t *bytes,
                              size_t count)
{
    (void)bytes, (void)count;
    return tally_npz_read(z, name);
}

void tally_npz_close(tally_npz *z)
{
    (void)z;
}

tally_status tally_npz_find(const tally_npz *z, const char *key, tally_npy *a,
                            bool *found)
{
    (void)z, (void)key, (void)a;
    *found = false;
    return TALLY_OK;
}
