/* blocks.c — gets the blocks that a rank reads in block order, so that no step waits for them. */

#include "tally/collective.h"

#include "base/declaration.h"
#include "base/digits.h"
#include "base/scalar.h"
#include "data/order/order.h"
#include "run/data/loading.h"
#include "run/data/order.h"
#include "run/internals.h"
#include "train/common/balance/batch_shares.h"
#include "train/common/observer.h"

/* --balance may move each end of a rank's share by this fraction of it, before the rank's host must
 * prepare further units. */
enum { BALANCE_MARGIN_DIVISOR = 8 };

typedef struct needs {
    const order_layout *layout;
    tally_span batches, share[3]; /* indices that it trains on, and evaluates */
    uint64_t *exchanged;
} needs;

static tally_span find_batches(const tally_run *run, const tally_order *order,
                               int worker)
{
    const batch_shares *s = run->learner->shares;

    if (!s) return tally_order_reach(order, &run->sampler, worker);
    const tally_span own = batch_shares_span(s, s->samples.total, worker);
    const uint64_t margin = s->is_measured ? own.count / BALANCE_MARGIN_DIVISOR : 0,
                   first = own.first - tally_min(margin, own.first);

    return order_shuffle_reach(
        order->shuffle, s->samples.total,
        (tally_span){first, own.first + own.count + margin - first});
}

static needs find_needs(const tally_run *run, const tally_order *order)
{
    const tally_comm *c = run->comm;
    const bool has_stages = run->options->pipeline > 1;
    const int worker =
                  has_stages ? run_replica_of(run) : c->rank - (c->size - run->workers),
              evaluator = has_stages ? worker : c->rank,
              evaluators = has_stages ? run->workers : run->holders;
    needs n = {.layout = &order->layout};

    if (worker >= 0) n.batches = find_batches(run, order, worker);
    n.share[TALLY_TRAIN] = tally_order_share(order, TALLY_TRAIN, c->rank, c->size);
    for (tally_split split = TALLY_VALIDATE; split <= TALLY_TEST; split++)
        if (evaluator < evaluators)
            n.share[split] = tally_order_share(order, split, evaluator, evaluators);
    return n;
}

static tally_status complete_store(const needs *n, tally_block_store *store)
{
    TALLY_SCOPED_STRBUF list = {0};

    for (tally_split split = TALLY_TRAIN; split <= TALLY_TEST; split++) {
        const order_split *of = &n->layout->of[split];

        for (const order_block *b = of->block; b < of->block + of->blocks; b++)
            if (b->extent.store == store &&
                (order_block_overlaps(b, n->share[split]) ||
                 (split == TALLY_TRAIN && order_block_overlaps(b, n->batches))))
                tally_strbuf_add(&list, &b->extent.block, sizeof b->extent.block);
    }
    TALLY_TRY(tally_strbuf_status(&list));
    return tally_store_complete(store, list.at, list.n / sizeof(size_t), n->exchanged);
}

static bool is_listed(const tally_strbuf *stores, const tally_block_store *store)
{
    for (size_t i = 0; i < stores->n / sizeof(void *); i++)
        if (((void *const *)stores->at)[i] == store) return true;
    return false;
}

/* All ranks take the stores in the same order. */
static tally_status complete(tally_run *run, const void *context)
{
    const needs *n = context;
    TALLY_SCOPED_STRBUF stores = {0};

    (void)run;
    for (const order_split *of = n->layout->of; of <= &n->layout->of[TALLY_TEST]; of++)
        for (const order_block *b = of->block; b < of->block + of->blocks; b++) {
            if (!b->extent.store || is_listed(&stores, b->extent.store)) continue;
            tally_strbuf_add(&stores, &b->extent.store, sizeof(void *));
            TALLY_TRY(tally_strbuf_status(&stores));
            TALLY_TRY(complete_store(n, b->extent.store));
        }
    return TALLY_OK;
}

tally_status run_prepare_blocks(tally_run *run)
{
    const tally_order *order = run_internals_of(run)->order;
    uint64_t exchanged = 0;

    if (!order || run->like) return TALLY_OK;
    const bool is_simulated =
        tally_provides(&run->comm->ops->about, NULL, "simulated_ranks");
    needs n = find_needs(run, order);

    n.exchanged = &exchanged;
    TALLY_TRY(
        tally_agree(run->comm, run_loading(run, TALLY_OK, is_simulated, complete, &n)));
    if (exchanged)
        run_say(
            run,
            "the hosts have exchanged %s MB of blocks, which later starts find in their caches",
            TALLY_DIGITS(1e-6 * (double)exchanged, 4));
    return TALLY_OK;
}
