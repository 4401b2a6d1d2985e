/* local_group.c — splits and windows, on which ranks that are threads agree by messages.
 *
 * In a simulation they therefore cost virtual time like any other.  A split gathers (color,
 * key) of all ranks, and each rank picks its group by itself.  A window is made by the
 * node's first rank, which tells the others where it is. */

#include "base/allocation.h"
#include "comm/collective/blocking.h"
#include "comm/transport/local.h"

enum { SHARE_TAG = TALLY_TAG(TALLY_CONTROL, TALLY_OWN_SHARE) };

typedef struct split_request {
    int64_t key; /* less the rank, so that most requests are equal */
    int color, max_context;
} split_request;

/* Stores the ranks that have this color, ordered by key and then by rank, and returns
 * their number.  An insertion sort of few. */
static int choose_members(const split_request *all, int size, int color, int *members)
{
    int count = 0;

    for (int r = 0; r < size; r++) {
        if (all[r].color != color) continue;
        int at = count++;

        for (; at > 0 && all[members[at - 1]].key + members[at - 1] > all[r].key + r;
             at--)
            members[at] = members[at - 1];
        members[at] = r;
    }
    return count;
}

tally_status tally_local_split(tally_comm *c, int color, int key, int *max_context,
                               tally_comm **sub)
{
    const tally_local_comm *parent = c->inner;
    const split_request mine = {(int64_t)key - c->rank, color, *max_context};
    TALLY_SCOPED split_request *all = tally_allocate((size_t)c->size, sizeof *all);
    TALLY_SCOPED int *members = tally_allocate((size_t)c->size, sizeof *members);
    tally_comm group = {.ops = c->ops, .options = c->options};

    if (!all || !members)
        return TALLY_FAIL(MEMORY, "no memory to split %d ranks", c->size);
    TALLY_TRY(comm_gather_all(c, &mine, sizeof mine, all));
    group.size = choose_members(all, c->size, color, members);
    for (int r = 0; r < group.size; r++) {
        if (members[r] == c->rank) group.rank = r;
        if (all[members[r]].max_context > *max_context)
            *max_context = all[members[r]].max_context;
        members[r] = parent->members[members[r]];
    }
    /* The context is new to every member.  Disjoint communicators may share it. */
    return tally_local_open(&group, parent->transport, members, ++*max_context, sub);
}

tally_status tally_local_share(tally_comm *c, size_t bytes, tally_window **w)
{
    tally_window *window = NULL;
    int first = 0;

    while (tally_comm_link(c, first) != TALLY_NEAR)
        first++;
    TALLY_TRY(c->rank == first ? tally_local_window(c, bytes, &window)
                               : tally_receive(c, first, SHARE_TAG, &window,
                                               sizeof(tally_window *)));
    for (int r = first + 1; c->rank == first && r < c->size; r++)
        if (tally_comm_link(c, r) == TALLY_NEAR)
            TALLY_TRY(tally_send(c, r, SHARE_TAG, &window, sizeof(tally_window *)));
    *w = window;
    return TALLY_OK;
}
