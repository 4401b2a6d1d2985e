/* heap.c — a binary min-heap.
 *
 *     at[i] before at[2 i + 1] and at[2 i + 2]
 *
 * Williams, Algorithm 232: Heapsort, 1964. */

#include "data/text/heap.h"

#include "base/allocation.h"

#include <stdlib.h>

static bool precedes(tally_heap_entry a, tally_heap_entry b)
{
    return a.first != b.first ? a.first < b.first : a.second < b.second;
}

tally_status tally_heap_push(tally_heap *h, tally_heap_entry entry)
{
    size_t i = h->count;

    TALLY_TRY(tally_array_reserve(&h->at, &h->capacity, i + 1, sizeof *h->at));
    for (; i > 0 && precedes(entry, h->at[(i - 1) / 2]); i = (i - 1) / 2)
        h->at[i] = h->at[(i - 1) / 2];
    h->at[i] = entry;
    h->count++;
    return TALLY_OK;
}

bool tally_heap_pop(tally_heap *h, tally_heap_entry *entry)
{
    size_t i = 0;

    if (h->count == 0) return false;
    *entry = h->at[0];
    tally_heap_entry last = h->at[--h->count];
    for (size_t child = 1; child < h->count; child = 2 * i + 1) {
        child += child + 1 < h->count && precedes(h->at[child + 1], h->at[child]);
        if (!precedes(h->at[child], last)) break;
        h->at[i] = h->at[child];
        i = child;
    }
    h->at[i] = last;
    return true;
}

void tally_heap_close(tally_heap *h)
{
    free(h->at);
    *h = (tally_heap){0};
}
