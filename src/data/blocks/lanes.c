/* lanes.c — puts units in a sequence, and divides that among the ranks that prepare them.
 *
 *     place p has part (p s) mod n,    s coprime to n and near n / golden ratio
 *
 * So consecutive places are spread evenly over the input, and data that is sorted by class or time
 * gives each rank some of everything.  A part is a unit or, if there are many files, a whole file,
 * so that a host needs few of them.  Stored runs depend on this sequence. */

#include "data/blocks/lanes.h"

#include <string.h>

static bool starts_file(const tally_unit *units, size_t i)
{
    return i == 0 || !units[i].path || !units[i - 1].path ||
           strcmp(units[i].path, units[i - 1].path) != 0;
}

/* x with x s = 1 modulo n; 0 if there is none. */
static uint64_t inverse_of(uint64_t s, uint64_t n)
{
    for (uint64_t x = 1; x <= n; x++)
        if (x * s % n == 1 % n) return x;
    return 0;
}

void tally_lanes_deal(const tally_unit *units, size_t count, int ranks, int *lane,
                      int *rank)
{
    int *first_unit = lane; /* of each part, until the places are written */
    double total = 0, before = 0;
    size_t files = 0, parts = 0;

    for (size_t i = 0; i < count; i++) {
        files += starts_file(units, i);
        total += (double)units[i].bytes + 1;
    }
    for (size_t i = 0; i < count; i++)
        if (files < TALLY_MANY_FILES || starts_file(units, i))
            first_unit[parts++] = (int)i;
    if (!parts) return;
    uint64_t stride = (parts * 618034 + 500000) / 1000000, inverse;

    while (!(inverse = inverse_of(stride, parts)))
        stride++;
    for (size_t place = 0; place < parts; place++) {
        const size_t part = place * stride % parts,
                     end = part + 1 < parts ? (size_t)first_unit[part + 1] : count;

        for (size_t i = (size_t)first_unit[part]; i < end; i++) {
            const double bytes = (double)units[i].bytes + 1;

            rank[i] = (int)((before + bytes / 2) / total * ranks);
            before += bytes;
        }
    }
    for (size_t i = 0, begun = 0; i < count; i++) {
        begun += files < TALLY_MANY_FILES || starts_file(units, i);
        lane[i] = (int)((begun - 1) * inverse % parts);
    }
}
