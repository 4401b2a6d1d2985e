/* weights.c — the weights of all layers on all ranks, for a checkpoint and at the end.
 *
 * A group's layers are contiguous in the run's vector.  Short blocks go straight from their
 * owners to every rank, all in one hop; long ones are broadcast. */

#include "comm/tags.h"
#include "train/admm/admm.h"

enum { DIRECT_BYTES_MAX = 1 << 19 };

typedef struct block {
    tally_real *values;
    size_t bytes;
    int root;
    bool is_direct;
} block;

static block block_of(const admm *a, int group)
{
    const tally_span team = admm_group_ranks(a->comm->size, a->groups, group);
    block b = {.root = tally_nodes_rank_at(a->rank_order, (int)team.first)};

    for (const admm_layer *l = a->layers; l < a->layers + a->count; l++) {
        if (l->owner != group) continue;
        if (!b.values) b.values = l->w;
        b.bytes = (size_t)(l->b + l->out - b.values) * sizeof *l->w;
    }
    b.is_direct = b.bytes * (size_t)(a->comm->size - 1) <= DIRECT_BYTES_MAX;
    return b;
}

/* requests: a send for each rank, and then a receive for each. */
static tally_status share(const admm *a, tally_request *requests)
{
    tally_comm *c = a->comm;

    for (int group = 0; group < a->groups; group++) {
        const block b = block_of(a, group);

        if (b.is_direct && b.root != c->rank)
            TALLY_TRY(tally_irecv(c, b.root, ADMM_WEIGHTS_TAG, b.values, b.bytes,
                                  &requests[c->size + b.root]));
        for (int r = 0; b.is_direct && b.root == c->rank && r < c->size; r++)
            if (r != c->rank)
                TALLY_TRY(tally_isend(c, r, ADMM_WEIGHTS_TAG, b.values, b.bytes,
                                      &requests[r]));
    }
    for (int group = 0; group < a->groups; group++) {
        const block b = block_of(a, group);

        if (!b.is_direct) TALLY_TRY(comm_broadcast(c, b.root, b.values, b.bytes));
    }
    for (int i = 0; i < 2 * c->size; i++)
        TALLY_TRY(tally_wait(c, &requests[i], NULL));
    return TALLY_OK;
}

tally_status admm_share_weights(const admm *a)
{
    /* Members of a team with unlike processors round a preconditioned step differently. */
    if (a->groups == 1 && !(a->team && a->o->precondition)) return TALLY_OK;
    const tally_status status = share(a, a->weight_requests);

    for (int i = 0; i < 2 * a->comm->size; i++)
        tally_abandon(a->comm, &a->weight_requests[i]);
    return status;
}
