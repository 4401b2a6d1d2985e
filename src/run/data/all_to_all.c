/* all_to_all.c — a message of any length from each rank to each, while a run reads its data. */

#include "run/data/all_to_all.h"

#include "base/allocation.h"

#include <string.h>

static uint64_t length_of(const tally_gathered *lengths, int from, int to)
{
    return ((const uint64_t *)(const void *)lengths->of[from].at)[to];
}

static bool has_messages(const tally_gathered *lengths, int ranks)
{
    bool any = false;

    for (int from = 0; from < ranks; from++) {
        if (!lengths->of[from].at) return false;
        for (int to = 0; to < ranks && !any; to++)
            any = length_of(lengths, from, to) > 0;
    }
    return any;
}

/* requests: two for each rank. */
static tally_status transfer(tally_comm *c, int tag, const tally_passage *to,
                             const tally_gathered *from, tally_request *requests)
{
    for (int i = 0; i < c->size; i++) {
        const int peer = (c->rank + i) % c->size;
        const size_t n = from->of[peer].n;
        char *at = (char *)from->bytes + (from->of[peer].at - (char *)from->bytes);

        if (i == 0 && n) memcpy(at, to[peer].at, n);
        if (i > 0 && n) TALLY_TRY(tally_irecv(c, peer, tag, at, n, &requests[peer]));
        if (i > 0 && to[peer].n)
            TALLY_TRY(tally_isend(c, peer, tag, to[peer].at, to[peer].n,
                                  &requests[c->size + peer]));
    }
    for (int i = 0; i < 2 * c->size; i++)
        TALLY_TRY(tally_wait(c, &requests[i], NULL));
    return TALLY_OK;
}

tally_status run_all_to_all(tally_comm *c, int tag, const tally_gathered *lengths,
                            const tally_passage *to, tally_gathered *from, bool *any)
{
    size_t total = 0;

    *any = has_messages(lengths, c->size);
    if (!*any) return TALLY_OK;
    for (int r = 0; r < c->size; r++)
        total += length_of(lengths, r, c->rank);
    TALLY_SCOPED tally_request *requests =
        tally_allocate(2 * (size_t)c->size, sizeof *requests);
    const char *at = from->bytes = tally_allocate(total + 1, 1);

    from->of = tally_allocate((size_t)c->size, sizeof *from->of);
    if (!requests || !at || !from->of)
        return TALLY_FAIL(MEMORY, "no memory for %zu bytes of blocks", total);
    for (int r = 0; r < c->size; r++) {
        from->of[r] = (tally_passage){at, length_of(lengths, r, c->rank)};
        at += from->of[r].n;
    }
    const tally_status status = transfer(c, tag, to, from, requests);

    for (int i = 0; status && i < 2 * c->size; i++)
        tally_abandon(c, &requests[i]);
    return status;
}
