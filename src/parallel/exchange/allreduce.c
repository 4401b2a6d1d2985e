/* allreduce.c — full-precision sum over ranks.
 *
 *     g <- sum over ranks of g_r          (each g_r already carries its share's weight)
 *
 *     algorithm   bytes a rank sends         messages      paper
 *     native      the comm's own (MPI_Allreduce); ring where it has none
 *     ring        2 (n-1)/n of g             2 (n-1)       Patarasuk and Yuan 2009
 *     halving     the same if n is 2^k       2 log2 n      Rabenseifner 2004
 *     tree        all of g, log2 n times     2 log2 n      Thakur et al. 2005
 *     shm         none, on one node; ring elsewhere, and on simulated nodes.  Short
 *                 vectors that lie in shared memory are summed there: in_place.c
 *     hier        2 (k-1)/k of g a node     2 (k-1)       k nodes; inside a node, more
 *     one_hop     all of g, n-1 times        n-1, at once
 *     direct      2 (n-1)/n of g             2 (n-1), in two hops
 *     butterfly   these two, or a few levels, by the links: comm/collective/butterfly
 *     auto        shm on one host, else butterfly
 *
 * Every rank gets the same bits.  one_hop, direct and butterfly add in one order, whatever
 * the links and the plan.  The order of ring and halving depends on the plan, that of `hier`
 * on who shares a node; `shm` adds in rank order, and `ordered` is the exchange that does
 * so everywhere. */

#include "parallel/exchange/allreduce.h"

#include "base/declaration.h"
#include "base/family.h"
#include "base/option.h"
#include "comm/collective/choice.h"
#include "comm/collective/in_place.h"
#include "comm/collective/sum.h"
#include "parallel/exchange/cost.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/levels.h"
#include "parallel/rows/used_rows.h"

#include <stdlib.h>

typedef struct allreduce {
    int algorithm;
    double levels; /* read by run/setup/distribution.c */
} allreduce;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, allreduce, algorithm, "auto", tally_all_reduce_names + 1,
                 "all-reduce algorithm; native: that of MPI; auto: shm on one host, "
                 "else butterfly, which adapts to latency, bandwidth and size"),
    TALLY_OPTION(
        REAL, allreduce, levels, NULL, "[1, 2]",
        "with --zero or --groups, 1: each rank sends its vector to other hosts; 2: each host sends one; default: 2"),
    TALLY_END,
};

static tally_sum_choice choice_of(const tally_exchange *x)
{
    return tally_all_reduce_methods[((const allreduce *)x->options)->algorithm].choice;
}

tally_status allreduce_choice_of_spec(const char *spec, tally_sum_choice *choice)
{
    const tally_about *about;
    void *chosen;

    TALLY_TRY(tally_family_open(&tally_exchange_family, spec, &about, &chosen));
    *choice = choice_of(&(tally_exchange){.options = chosen});
    tally_options_close(about, chosen);
    return TALLY_OK;
}

/* What is summed where it lies, or span by span. */
typedef struct sums {
    size_t row_buckets, started; /* the first so many are sent together, as rows */
    used_rows rows;
    tally_in_place *in_place; /* owned; NULL: */
    tally_sum spans[];        /* one each */
} sums;

static bool sums_in_place(const tally_exchange *x)
{
    size_t length = x->layout->length;
    const tally_sum_choice choice = choice_of(x);

    return x->in_place && !choice.is_butterfly &&
           tally_sum_resolve(x->comm, choice.algorithm, length) == TALLY_SUM_SHM &&
           tally_in_place_works(x->comm, length);
}

/* The first buckets have workspaces, which the others share in turn. */
static tally_status open_spans(tally_exchange *x, sums *s)
{
    const tally_network net = tally_network_of(x->comm);
    tally_sum_choice choice = choice_of(x);
    size_t workspaces = 0;

    for (size_t k = 0; k < x->plan_count; k++) {
        if (k == 0 ||
            butterfly_admits_sum(&net, k, x->plan[k].first * sizeof(tally_real)))
            workspaces++;
        else
            choice.earlier = &s->spans[k - workspaces];
        TALLY_TRY(
            tally_exchange_open_sum(x, &s->spans[k], k, choice, x->plan[k].count));
        if (x->for_first) tally_sum_leader_only(&s->spans[k]);
    }
    return TALLY_OK;
}

static tally_status open(tally_exchange *x)
{
    sums *s = calloc(1, sizeof *s + x->plan_count * sizeof *s->spans);

    x->inner = s;
    if (!s) return TALLY_FAIL(MEMORY, "no memory for %zu sums", x->plan_count);
    if (!sums_in_place(x)) return open_spans(x, s);
    tally_status status =
        tally_in_place_open(&s->in_place, x->comm, x->channel, 0, x->plan,
                            x->plan_count, x->layout->length);
    if (status && x->comm->cramped) {
        tally_in_place_close(s->in_place);
        s->in_place = NULL;
        return open_spans(x, s);
    }
    x->certainty = TALLY_MODELLED;
    return status;
}

/* Rows are added in the order of the butterfly, so the result does not change. */
tally_status tally_exchange_send_used_rows(tally_exchange *x)
{
    const tally_tensor *t = x->layout->tensors;
    sums *s = x->inner;
    size_t length = 0;

    if (!tally_provides(&x->ops->about, x->options, "used_rows") ||
        tally_sum_resolve(x->comm, TALLY_SUM_AUTO, x->layout->length) != TALLY_SUM_AUTO)
        return TALLY_OK;
    while (s->row_buckets < x->plan_count && length < t->span.count)
        length += x->plan[s->row_buckets++].count;
    x->certainty = TALLY_AT_MOST;
    return used_rows_open(&s->rows, x->comm,
                          (row_reduce_options){x->channel, t->shape[1]}, length);
}

static tally_status room(tally_exchange *x, tally_real **v)
{
    const sums *s = x->inner;

    return s->in_place ? tally_in_place_room(s->in_place, v) : TALLY_OK;
}

static tally_status start(tally_exchange *x, size_t k, uint64_t step, tally_view v)
{
    sums *s = x->inner;

    (void)step;
    if (s->in_place) return tally_in_place_start(s->in_place, k);
    if (k < s->row_buckets)
        return ++s->started < s->row_buckets ? TALLY_OK
                                             : used_rows_start(&s->rows, v.values);
    return tally_sum_start(&s->spans[k], v.values + x->plan[k].first, x->plan[k].count);
}

static tally_status finish(tally_exchange *x, size_t k, tally_view *agreed)
{
    sums *s = x->inner;

    if (s->in_place) return tally_in_place_wait(s->in_place, k);
    if (k < s->row_buckets) {
        if (s->started) TALLY_TRY(used_rows_finish(&s->rows));
        s->started = 0;
        *agreed = (tally_view){.values = s->rows.matrix};
        return TALLY_OK;
    }
    TALLY_TRY(tally_sum_wait(&s->spans[k]));
    *agreed = (tally_view){.values = s->spans[k].v - x->plan[k].first};
    return TALLY_OK;
}

static tally_span part(const tally_exchange *x, size_t k, tally_span left,
                       tally_view *agreed)
{
    const sums *s = x->inner;

    if (!s->in_place) return left;
    return tally_in_place_part(s->in_place, k, left, &agreed->values);
}

static void wire(const tally_exchange *x, size_t k, uint64_t step, tally_bill *bill)
{
    const sums *s = x->inner;
    size_t count = x->plan[k].count;
    tally_billed of = {bill, x->plan[k], NULL};

    (void)step;
    if (s->in_place)
        tally_sum_tell(x->comm, TALLY_SUM_SHM, count, tally_bill_values, &of);
    else if (k >= s->row_buckets)
        tally_sum_tell_open(&s->spans[k], count, tally_bill_values, &of);
    else if (k == 0)
        used_rows_bill(&s->rows, bill);
}

static void close(tally_exchange *x)
{
    sums *s = x->inner;

    if (!s) return;
    used_rows_close(&s->rows);
    tally_in_place_close(s->in_place);
    for (size_t k = 0; k < x->plan_count; k++)
        tally_sum_close(&s->spans[k]);
    free(s);
}

static tally_status cost_among_peers(const void *chosen, const exchange_job *job,
                                     exchange_cost *cost)
{
    const allreduce *o = chosen;

    cost->transfer = tally_all_reduce_methods[o->algorithm].cost(
        job->network, job->values * sizeof(tally_real), job->buckets);
    return TALLY_OK;
}

tally_status exchange_cost_allreduce(const void *chosen, const exchange_job *job,
                                     exchange_cost *cost)
{
    return ((const allreduce *)chosen)->levels > 1
               ? exchange_cost_in_two_levels(cost_among_peers, chosen, job, cost)
               : cost_among_peers(chosen, job, cost);
}

const tally_exchange_ops tally_exchange_allreduce = {
    .about = {.name = "allreduce",
              .brief = "full-precision all-reduce",
              .paper = "Patarasuk and Yuan 2009; Rabenseifner 2004; Thakur et al. 2005",
              .options = options,
              .options_size = sizeof(allreduce),
              .brings = EXCHANGE_LEVELS_DECLARATION
              "if !zero !groups ignores exchange.levels\n"
              "provides exact_mean in_place_reduction row_exchange\n"
              "if algorithm=auto provides used_rows\n"
              "if algorithm=native provides native_reduction"},
    .bytes =
        "ring, halving   2 (n - 1) / n 4 d, in whole values; halving: n = 2^k\n"
        "tree            4 d to each child, and once to the parent\n"
        "direct          2 (n - 1) / n 4 d\n"
        "one_hop         (n - 1) 4 d\n"
        "butterfly       between those two, as the links suggest\n"
        "native, shm     modelled as ring\n"
        "hier            a ring within each of k hosts of m ranks, then a ring between\n"
        "                hosts on 1 / m of the values",
    .form = TALLY_NUMBERS,
    .open = open,
    .start = start,
    .finish = finish,
    .room = room,
    .part = part,
    .wire = wire,
    .close = close,
};
