/* all_to_all.c — a message of any length from each rank to each, while a run reads its data. */

#include "run/data/all_to_all.h"

#include "base/allocation.h"

#include <string.h>

static bool sends(const tally_gathered *senders, int rank)
{
    return *(const uint64_t *)(const void *)senders->of[rank].at != 0;
}

static bool has_messages(const tally_gathered *senders, int ranks)
{
    bool any = false;

    for (int from = 0; from < ranks; from++) {
        if (!senders->of[from].at) return false;
        any |= sends(senders, from);
    }
    return any;
}

static tally_status wait_for_all(tally_comm *c, tally_request *requests)
{
    for (int i = 0; i < 2 * c->size; i++)
        TALLY_TRY(tally_wait(c, &requests[i], NULL));
    return TALLY_OK;
}

static tally_status exchange_lengths(tally_comm *c, int tag,
                                     const tally_gathered *senders,
                                     const tally_passage *to, tally_passage *from,
                                     tally_request *requests)
{
    from[c->rank].n = to[c->rank].n;
    for (int i = 1; i < c->size; i++) {
        const int peer = (c->rank + i) % c->size;

        if (sends(senders, peer))
            TALLY_TRY(tally_irecv(c, peer, tag, &from[peer].n, sizeof from->n,
                                  &requests[peer]));
        if (sends(senders, c->rank))
            TALLY_TRY(tally_isend(c, peer, tag, &to[peer].n, sizeof to->n,
                                  &requests[c->size + peer]));
    }
    return wait_for_all(c, requests);
}

static tally_status allocate_messages(tally_gathered *from, int ranks)
{
    size_t total = 0;

    for (int r = 0; r < ranks; r++)
        total += from->of[r].n;
    const char *at = from->bytes = tally_allocate(total + 1, 1);

    if (!at) return TALLY_FAIL(MEMORY, "no memory for %zu bytes of blocks", total);
    for (int r = 0; r < ranks; r++) {
        from->of[r].at = at;
        at += from->of[r].n;
    }
    return TALLY_OK;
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
    return wait_for_all(c, requests);
}

tally_status run_all_to_all(tally_comm *c, int tag, const tally_gathered *senders,
                            const tally_passage *to, tally_gathered *from, bool *any)
{
    *any = has_messages(senders, c->size);
    if (!*any) return TALLY_OK;
    TALLY_SCOPED tally_request *requests =
        tally_allocate(2 * (size_t)c->size, sizeof *requests);

    from->of = tally_allocate((size_t)c->size, sizeof *from->of);
    if (!requests || !from->of)
        return TALLY_FAIL(MEMORY, "no memory for %d messages", c->size);
    tally_status status = exchange_lengths(c, tag, senders, to, from->of, requests);

    if (!status) status = allocate_messages(from, c->size);
    if (!status) status = transfer(c, tag, to, from, requests);
    for (int i = 0; status && i < 2 * c->size; i++)
        tally_abandon(c, &requests[i]);
    return status;
}
