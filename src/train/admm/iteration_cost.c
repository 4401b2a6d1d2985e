/* iteration_cost.c — time and bytes of an iteration, as a mean over the growth stages.
 *
 * An iteration takes as long as the slowest block of layers with the sums of its team, or as the
 * slowest cut between blocks, where p goes down and q comes back.  Backtracking, as in mDLAM,
 * makes the number of scalar sums depend on the data; the method states a typical one. */

#include "base/scalar.h"
#include "comm/collective/choice.h"
#include "comm/collective/records/fold.h"
#include "train/admm/admm.h"
#include "train/common/cost.h"

#include <math.h>

typedef struct layout {
    const cost_job *job;
    const admm_options *o;
    const admm_method *method;
    admm_shape *shapes;
    size_t count, samples; /* layers; samples of a rank */
    int groups;
    admm_growth growth;
    tally_network team;
    tally_all_reduce_cost *sum; /* of a gradient over the team */
} layout;

/* Consecutive layers of one group. */
typedef struct block {
    size_t inputs, weights, outputs;
    size_t cut_width; /* of its last layer, if another block follows; otherwise 0 */
    double compute;
    tally_transfer sums; /* over its team */
} block;

/* All sums take the shape that suits the longest W, so short ones may take two hops too. */
static tally_all_reduce_cost *choose_sum(const layout *l)
{
    size_t longest = 0;

    for (size_t i = 0; i < l->count; i++)
        longest = tally_max(longest,
                            tally_max(l->shapes[i].in * l->shapes[i].out,
                                      admm_preconditioner_size(l->o, l->shapes[i].in)));
    const butterfly_shape shape =
        butterfly_choose(&l->team, BUTTERFLY_ANY, longest * sizeof(tally_real), 1);

    return shape.levels == 1 && shape.sharding ? tally_cost_direct
                                               : tally_cost_all_reduce;
}

static tally_transfer team_sums(const layout *l, size_t weights, size_t outputs)
{
    const tally_transfer scalars = tally_merge_cost(&l->team, 4 * sizeof(double));
    tally_transfer t = l->sum(&l->team, weights * sizeof(tally_real), 1);

    t = tally_transfer_add(t, tally_merge_cost(&l->team, outputs * sizeof(double)));
    t = tally_transfer_add(t, tally_transfer_scale(scalars, l->method->scalar_sums));
    return tally_transfer_scale(t, l->method->weight_updates);
}

/* How often a stage begins, per iteration. */
static double stage_frequency(const layout *l)
{
    return (double)l->growth.stages / (double)l->growth.begins[l->growth.stages];
}

/* The inputs of layer 1 never change. */
static tally_transfer preconditioner_sums(const layout *l, size_t layer)
{
    const size_t in = l->shapes[layer].in, size = admm_preconditioner_size(l->o, in);
    tally_transfer t = l->sum(&l->team, in * sizeof(tally_real), 1);

    if (size) t = tally_transfer_add(t, l->sum(&l->team, size * sizeof(tally_real), 1));
    return tally_transfer_scale(
        t, layer ? fmax(1 / (double)l->o->refresh, stage_frequency(l))
                 : 1 / (double)l->growth.begins[l->growth.stages]);
}

/* A stage trains the first depth - 1 layers and the last one. */
static block block_of(const layout *l, size_t depth, int group)
{
    block b = {0};
    tally_transfer covariances = {0};

    for (size_t i = 0; i < l->count; i++) {
        const admm_shape *s = &l->shapes[i];

        if (s->owner != group || (i + 1 >= depth && !s->last)) continue;
        if (b.weights == 0) b.inputs = s->in;
        if (l->o->precondition)
            covariances = tally_transfer_add(covariances, preconditioner_sums(l, i));
        b.weights += s->in * s->out;
        b.outputs += s->out;
        b.cut_width = s->last ? 0 : s->out;
        b.compute += l->method->sweeps * admm_layer_flops(l->o, s, i + 1, l->samples) /
                     l->job->flops;
        b.sums = tally_transfer_add(b.sums, team_sums(l, s->in * s->out, s->out));
    }
    if (b.weights && l->job->network.nodes > 1 && !l->method->sequential)
        b.sums = team_sums(l, b.weights, b.outputs);
    b.sums = tally_transfer_add(b.sums, covariances);
    return b;
}

/* Of p and q together. */
static double cut_bytes(const layout *l, size_t width)
{
    const stage_quantizer changes = admm_quantizer(l->o, l->samples, width);
    const double coded = l->o->quantize == ADMM_PQ ? 2 : l->o->quantize != ADMM_NONE;
    const double bits =
        l->o->levels ? ceil(log2((double)l->o->levels)) : (double)l->o->bits;

    if (l->o->quantize == ADMM_CHANGE)
        return 2 * (double)stage_quantizer_bytes(&changes);
    return (double)(l->samples * width) *
           (coded * bits / 8 + (2 - coded) * sizeof(tally_real));
}

/* The network for the ranks of the groups from `first` to `last`, which may have no slow host. */
static tally_network network_of_groups(const layout *l, int first, int last)
{
    const tally_network *net = &l->job->network;
    const size_t node = (size_t)tally_ranks_per_node(net),
                 slow = (size_t)net->slow.first;
    const tally_span end = admm_group_ranks(net->ranks, l->groups, last);
    const bool is_healthy =
        slow > (end.first + end.count - 1) / node ||
        (net->slow.count == 1 &&
         slow < admm_group_ranks(net->ranks, l->groups, first).first / node);

    return is_healthy ? tally_network_healthy(net) : *net;
}

/* Between a group and the one below it.  A rank's partner is one team away. */
static tally_transfer cut_cost(const layout *l, int group, size_t width)
{
    const tally_network net = network_of_groups(l, group - 1, group);
    const int node = tally_ranks_per_node(&net), team = l->team.ranks;
    const int first = (int)admm_group_ranks(net.ranks, l->groups, group).first;
    const double bytes = cut_bytes(l, width);
    int local = 0;

    for (int r = first; r < first + team && team < node; r++)
        local += r % node >= team;
    tally_link_cost link = tally_link_at(&net, local < team ? node : 0);

    if (local < team) link.beta *= fmin(team - local, node);
    /* A stage begins with a whole q, which is accounted as state. */
    const stage_quantizer first_q = admm_start_quantizer(l->o, l->samples, width);
    const double start =
        tally_message_seconds(link, (double)stage_quantizer_bytes(&first_q));

    return tally_transfer_of(2 * tally_message_seconds(link, bytes / 2) +
                                 stage_frequency(l) * start,
                             2, bytes / 2, (double)local / team);
}

/* The sums of a team on several hosts queue behind p and q, which take the same links. */
static double queueing_seconds(const layout *l, const block *b, int group)
{
    const int node = tally_ranks_per_node(&l->job->network);
    const double bytes = (group ? cut_bytes(l, b->inputs) : 0) +
                         (b->cut_width ? cut_bytes(l, b->cut_width) : 0);

    return l->team.nodes > 1 ? bytes * l->team.link[TALLY_BETWEEN_NODES].beta * node
                             : 0;
}

/* The share of the job's iterations that are in a stage.  The last stage has no end. */
static double share_of_stage(const layout *l, size_t s)
{
    const uint64_t *begins = l->growth.begins;
    const tally_span steps =
        l->job->steps.count ? l->job->steps : (tally_span){0, begins[l->growth.stages]};
    const double end =
        fmin((double)(steps.first + steps.count),
             s + 1 < l->growth.stages ? (double)begins[s + 1] : HUGE_VAL);

    return fmax(end - (double)tally_max(steps.first, begins[s]), 0) /
           (double)steps.count;
}

/* l->team is that of the first group, which may have one rank more than this one. */
static layout layout_of_group(layout l, int group)
{
    const tally_network net = network_of_groups(&l, group, group);

    l.team = tally_network_block(&net, l.groups);
    l.team.ranks = (int)admm_group_ranks(l.job->network.ranks, l.groups, group).count;
    if (l.team.nodes > l.team.ranks) l.team.nodes = l.team.ranks;
    if (l.team.sites > l.team.nodes) l.team.sites = l.team.nodes;
    l.samples = tally_divide_up(l.job->samples, (size_t)l.team.ranks);
    return l;
}

/* share: of the iterations.  A quarter of a block's work lies between q and the next p. */
static void add_stage(const layout *l, size_t depth, double share, step_cost *cost)
{
    const tally_network *net = &l->job->network;
    const double reports = /* the seconds for which they occupy a host's link */
        (cost->control.bytes - cost->control.local) * tally_ranks_per_node(net) *
        tally_network_slowest(net).beta;
    double compute = 0, seconds = 0;

    for (int group = 0; group < l->groups; group++) {
        const layout own = layout_of_group(*l, group);
        const block b = block_of(&own, depth, group);

        if (b.weights == 0) continue;
        const tally_transfer cut =
            group ? cut_cost(&own, group, b.inputs) : (tally_transfer){0};
        const double weight = share * own.team.ranks / l->job->network.ranks;
        const double busy =
            b.compute + b.sums.seconds +
            cost_message_seconds(l->job, b.sums.messages + cut.messages);

        if (group == 0) cost->first_compute += share * b.compute;
        compute = fmax(compute, b.compute);
        seconds = fmax(seconds, fmax(busy + (own.team.nodes > 1 ? reports : 0) +
                                         queueing_seconds(&own, &b, group),
                                     cut.seconds + reports + busy / 4));
        cost->exchange.bytes += weight * (b.sums.bytes + cut.bytes);
        cost->exchange.local += weight * (b.sums.local + cut.local);
        cost->exchange.messages += weight * (b.sums.messages + cut.messages);
        cost->mean_compute += weight * b.compute;
    }
    cost->compute += share * compute;
    cost->exchange.seconds += share * (seconds - compute);
}

/* The reports overlap the next iteration, except at the end of an epoch. */
tally_status admm_cost_of_layers(const admm_options *o, const cost_job *job,
                                 admm_shape *shapes, size_t count, step_cost *cost)
{
    layout l = {.job = job,
                .o = o,
                .method = admm_method_of(o),
                .shapes = shapes,
                .count = count};

    l.groups = admm_count_groups(o, job->network.ranks, l.count);
    l.team = tally_network_block(&job->network, l.groups);
    if ((size_t)l.team.ranks > job->samples)
        return TALLY_FAIL(OPTION, "trainer admm: %d ranks would share %zu samples",
                          l.team.ranks, job->samples);
    l.sum = choose_sum(&l);
    l.samples = tally_divide_up(job->samples, (size_t)l.team.ranks);
    TALLY_TRY(admm_partition(&(admm){.o = l.o, .groups = l.groups}, "none", l.shapes,
                             l.count, layout_of_group(l, l.groups - 1).samples));
    admm_plan_growth(&l.growth, l.o, l.shapes, l.count);
    *cost =
        (step_cost){.control = tally_fold_cost(
                        &job->network, sizeof(double) + l.count * sizeof(admm_terms))};
    cost->control.seconds /= (double)l.o->every;
    for (size_t s = 0; s < l.growth.stages; s++)
        add_stage(&l, l.growth.depth[s], share_of_stage(&l, s), cost);
    return TALLY_OK;
}

tally_status admm_cost(const void *chosen, const cost_job *job, step_cost *cost)
{
    admm_shape shapes[ADMM_LAYERS_MOST];
    size_t count;

    if (!job->net)
        return TALLY_FAIL(UNSUPPORTED,
                          "trainer admm needs a whole multilayer perceptron");
    TALLY_TRY(admm_read_net(&(admm){.o = chosen, .net = job->net}, shapes, &count));
    return admm_cost_of_layers(chosen, job, shapes, count, cost);
}
