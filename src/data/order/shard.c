/* shard.c — divides a range evenly. */

#include "tally/source.h"

#include <assert.h>

tally_span tally_shard(uint64_t total, int part, int parts)
{
    assert(parts > 0 && part >= 0 && part < parts);
    uint64_t r = (uint64_t)part, n = (uint64_t)parts;
    uint64_t each = total / n, larger = total % n;

    return (tally_span){r * each + (r < larger ? r : larger), each + (r < larger)};
}
