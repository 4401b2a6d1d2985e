/* step.c — a step of every exchange, on ranks that are not there.
 *
 *     step       = computing + work + exchange
 *                  lockstep: what the backward pass hides is not taken off
 *     overlapped = work + max(computing, computing / 3 + exchange)
 *                  when all of the backward pass hides what it can
 *
 *     computing    a step on one rank; of a share s of its batch (--scaling strong:
 *                  1/n, rounded up to whole samples) so much less as the rates of
 *                  products and of memory say:
 *                  flops s / products + (sample bytes s + weight bytes) / memory,
 *                  for the weights are read and moved for one sample as for all
 *     work         what the exchange computes on one rank alone: coding, counting,
 *                  products.  Not the adding of sums
 *     exchange     by the formulas of cost.c
 */

#include "tools/bench/predict/step.h"

#include "kernels/bits/bits.h"
#include "parallel/exchange/vote_route.h"

#include <math.h>
#include <stdlib.h>

static bool is_hierarchy(const bench_cluster *c)
{
    return c->node > 1 && c->node < c->ranks;
}

static double by_vote(const bench_plan *p, const bench_cluster *c)
{
    const tally_network net = bench_network(c);

    return tally_cost_vote(&net, p->values, 1);
}

static double by_vote_server(const bench_plan *p, const bench_cluster *c)
{
    double bytes = 8 * (double)tally_bits_words(p->values);

    return bench_cost_server(c, bytes, bytes);
}

static double by_vote_hier(const bench_plan *p, const bench_cluster *c)
{
    return is_hierarchy(c) ? bench_cost_vote_hier(c, tally_bits_words(p->values))
                           : (double)NAN;
}

/* As form=auto: a sum where messages can be added, else what sends fewer bytes. */
static double by_gather(const bench_plan *p, const bench_cluster *c)
{
    if (!p->coded) return (double)NAN;
    if (p->codec.ops->summable) {
        size_t kept = tally_codec_bound(&p->codec, p->values) / sizeof(tally_real);

        return bench_cost_sum(c, TALLY_SUM_AUTO, kept);
    }
    size_t shard = tally_sharded_shard(0, c->ranks, p->values).count;
    double up = (double)tally_codec_bound(&p->codec, shard);
    double down = (double)(shard * sizeof(float)); /* back=full */
    double all = (double)tally_codec_bound(&p->codec, p->values);

    return all < up + down ? bench_cost_all(c, all) : bench_cost_sharded(c, up, down);
}

static double by_powersgd(const bench_plan *p, const bench_cluster *c)
{
    return bench_cost_sum(c, TALLY_SUM_AUTO, p->p) +
           bench_cost_sum(c, TALLY_SUM_AUTO, p->q);
}

typedef struct contender {
    const char *name;
    /* NAN: not there.  NULL: a sum of all values by `algorithm`. */
    double (*cost)(const bench_plan *p, const bench_cluster *c);
    int work;   /* which of a plan's */
    bool whole; /* nothing of it can hide behind the backward pass */
    tally_sum_algorithm algorithm;
} contender;

static const contender contenders[] = {
    {"allreduce",                   NULL,           BENCH_NONE,     false, TALLY_SUM_AUTO   },
    {"allreduce:algorithm=ring",    NULL,           BENCH_NONE,     false, TALLY_SUM_RING   },
    {"allreduce:algorithm=halving", NULL,           BENCH_NONE,     false, TALLY_SUM_HALVING},
    {"allreduce:algorithm=tree",    NULL,           BENCH_NONE,     false, TALLY_SUM_TREE   },
    {"allreduce:algorithm=hier",    NULL,           BENCH_NONE,     false, TALLY_SUM_HIER   },
    {"vote",                        by_vote,        BENCH_VOTE,     false, TALLY_SUM_AUTO   },
    {"vote:form=server",            by_vote_server, BENCH_VOTE,     false, TALLY_SUM_AUTO   },
    {"vote:form=hier",              by_vote_hier,   BENCH_VOTE,     false, TALLY_SUM_AUTO   },
    {"gather",                      by_gather,      BENCH_GATHER,   false, TALLY_SUM_AUTO   },
    {"powersgd",                    by_powersgd,    BENCH_POWERSGD, true,  TALLY_SUM_AUTO   },
};

enum { CONTENDERS = sizeof contenders / sizeof *contenders };

static double cost_of(const contender *o, const bench_plan *p, const bench_cluster *c)
{
    if (o->cost) return o->cost(p, c);
    if (o->algorithm == TALLY_SUM_HIER && !is_hierarchy(c)) return (double)NAN;
    return bench_cost_sum(c, o->algorithm, p->values);
}

double bench_load_seconds(const bench_load *l, const bench_core *core, double share)
{
    return l->flops * share / core->products +
           (l->sample_bytes * share + l->weight_bytes) / core->memory;
}

/* Of the one of so many ranks that has most of the batch which they share. */
static double compute_of(const bench_plan *p, int ranks)
{
    double share = ceil(p->batch / ranks) / p->batch;

    if (!p->strong) return p->compute;
    if (!(p->load.flops > 0)) return p->compute * share;
    return p->compute * bench_load_seconds(&p->load, &p->core, share) /
           bench_load_seconds(&p->load, &p->core, 1);
}

/* Samples of a step of so many ranks. */
static double samples_of(const bench_plan *p, int ranks)
{
    return p->strong ? p->batch : ranks * p->batch;
}

/* False: this exchange is not there. */
static bool predict(const bench_plan *p, const bench_cluster *c, const contender *o,
                    bench_step *of)
{
    double compute = compute_of(p, c->ranks), work = p->work[o->work];
    double exchange = c->ranks == 1 ? 0 : cost_of(o, p, c);

    *of = (bench_step){.name = o->name, .exchange = exchange, .work = work};
    of->step = compute + work + exchange;
    of->overlapped = work + fmax(compute, compute / 3 + exchange);
    if (o->whole) of->overlapped = (double)NAN;
    of->samples = samples_of(p, c->ranks) / of->step;
    return !isnan(exchange);
}

/* A worker less; its gradients do not wait for each other. */
static bench_step predict_server(const bench_plan *p, const bench_cluster *c)
{
    int workers = c->ranks - 1;
    double compute = compute_of(p, workers);
    double step =
        bench_cost_async(c, compute, (double)(p->values * sizeof(tally_real)));

    return (bench_step){.name = "server, asynchronous",
                        .is_asynchronous = true,
                        .exchange = step - compute,
                        .step = step,
                        .overlapped = (double)NAN,
                        .samples = samples_of(p, workers) / step};
}

static int by_samples(const void *a, const void *b)
{
    double x = ((const bench_step *)a)->samples, y = ((const bench_step *)b)->samples;

    return (x < y) - (x > y);
}

int bench_steps(const bench_plan *p, const bench_cluster *like, int ranks,
                bench_step steps[BENCH_STEPS_MOST])
{
    bench_cluster c = *like;
    int count = 0;

    c.ranks = ranks;
    if (c.node == 0 || c.node > ranks) c.node = ranks;
    for (int k = 0; k < CONTENDERS; k++)
        count += predict(p, &c, &contenders[k], &steps[count]);
    if (ranks > 1) steps[count++] = predict_server(p, &c);
    qsort(steps, (size_t)count, sizeof *steps, by_samples);
    return count;
}
