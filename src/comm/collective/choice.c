/* choice.c — which algorithm a sum takes, and what stands in for one that a comm does not
 * offer.
 *
 * `auto` is shared memory on one node, and else stays `auto`: a butterfly, whose shape
 * follows the links.  A run of release 0.4 or earlier keeps the table that it was started
 * with, because the algorithms there add in different orders:
 *
 *     the first row that fits (where the ranks are, how many, bytes of the vector, and
 *     of a rank's share of it) */

#include "comm/collective/choice.h"

#include "comm/collective/move.h"
#include "comm/collective/shm.h"
#include "comm/comm.h"

#include <stdint.h>

const tally_all_reduce_method tally_all_reduce_methods[] = {
#define ALL_REDUCE(name, cost, ...) {cost, {__VA_ARGS__}},
#include "comm/collective/all_reduce.def"
#undef ALL_REDUCE
};

const char tally_all_reduce_names[] =
#define ALL_REDUCE(name, ...) "|" #name
#include "comm/collective/all_reduce.def"
#undef ALL_REDUCE
    ;

typedef enum place {
    ONE_NODE, /* shared memory, real time */
    CROWDED,  /* several nodes, of which some have several ranks */
    APART,    /* a rank on each node */
    MESSAGES  /* a simulated network, or ranks that may move to other processes */
} place;

typedef struct row {
    place place;
    int ranks;    /* at least */
    size_t bytes; /* at most */
    size_t share; /* at most, of the bytes by the ranks */
    tally_sum_algorithm algorithm;
} row;

#define ANY SIZE_MAX

static const row table[] = {
    {ONE_NODE, 2, ANY,      ANY,                 TALLY_SUM_SHM    },
    {CROWDED,  2, 16 << 10, ANY,                 TALLY_SUM_TREE   },
    {CROWDED,  2, ANY,      ANY,                 TALLY_SUM_HIER   },
    {APART,    2, 16 << 10, ANY,                 TALLY_SUM_TREE   },
    {APART,    2, ANY,      TALLY_HALVING_SHARE, TALLY_SUM_HALVING},
    {APART,    2, ANY,      ANY,                 TALLY_SUM_RING   },
    {MESSAGES, 7, ANY,      2 << 10,             TALLY_SUM_HALVING},
    {MESSAGES, 3, 4 << 10,  ANY,                 TALLY_SUM_TREE   },
    {MESSAGES, 1, ANY,      ANY,                 TALLY_SUM_RING   },
};

static place place_of(const tally_comm *c)
{
    if (tally_shm_works(c)) return ONE_NODE;
    if (c->ops->spend || c->ops == &tally_comm_hosted) return MESSAGES;
    /* All ranks must choose alike, and `cramped` is the same only within a node. */
    return c->nodes < c->size && !(c->cramped && c->nodes == 1) ? CROWDED : APART;
}

static tally_sum_algorithm look_up(const tally_comm *c, size_t bytes)
{
    place where = place_of(c);

    for (size_t i = 0; i < sizeof table / sizeof *table; i++)
        if (table[i].place == where && c->size >= table[i].ranks &&
            bytes <= table[i].bytes && bytes / (size_t)c->size <= table[i].share)
            return table[i].algorithm;
    return TALLY_SUM_RING;
}

tally_sum_algorithm tally_sum_resolve(const tally_comm *c,
                                      tally_sum_algorithm algorithm, size_t n)
{
    if (algorithm == TALLY_SUM_AUTO) {
        const bool by_table =
            c->size == 1 || tally_shm_works(c) || tally_network_of(c).adds_by_table;

        return by_table ? look_up(c, n * sizeof(tally_real)) : TALLY_SUM_AUTO;
    }
    if (algorithm == TALLY_SUM_NATIVE && !c->ops->isum) return TALLY_SUM_RING;
    if (algorithm == TALLY_SUM_HIER && c->ops == &tally_comm_hosted)
        return TALLY_SUM_RING;
    if (algorithm == TALLY_SUM_HIER && c->nodes == 1) algorithm = TALLY_SUM_SHM;
    if (algorithm == TALLY_SUM_HIER && c->nodes == c->size) return TALLY_SUM_RING;
    if (algorithm == TALLY_SUM_SHM && !tally_shm_works(c)) return TALLY_SUM_RING;
    return algorithm;
}
