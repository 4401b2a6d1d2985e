/* text.c — broadcasts a text whose length only the root knows. */

#include "comm/collective/records/text.h"

#include "tally/collective.h"

#include "comm/comm.h"

tally_status comm_broadcast_text(tally_comm *c, int root, tally_passage text,
                                 tally_strbuf *shared)
{
    uint64_t n = text.n;

    TALLY_TRY(comm_broadcast(c, root, &n, sizeof n));
    if (c->rank == root)
        tally_strbuf_add(shared, text.at, n);
    else
        tally_strbuf_extend(shared, n);
    TALLY_TRY(tally_agree(c, tally_strbuf_status(shared)));
    return comm_broadcast(c, root, shared->at, n);
}
