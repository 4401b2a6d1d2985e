/* unpack_limit.c — how far a compressed file may expand. */

#include "data/io/unpack.h"

enum { RATIO_MAX = 500, ALWAYS_ALLOWED = 128 << 20 };

tally_status tally_unpack_check(const char *name, uint64_t packed, uint64_t unpacked)
{
    if (unpacked <= ALWAYS_ALLOWED || unpacked / RATIO_MAX <= packed) return TALLY_OK;
    return TALLY_FAIL(FORMAT,
                      "%s unpacks to more than %d MiB and more than %d times its size, "
                      "which is the limit; if that is intended, unpack it first",
                      name, ALWAYS_ALLOWED >> 20, RATIO_MAX);
}
