/* gossip.c — decentralized training: ranks average their weights with a few neighbors.
 *
 *     adapt, combine   decentralized SGD            gossip/dpsgd.c
 *     push_sum         on directed graphs           gossip/push_sum.c
 *     tracking         gradient tracking            gossip/tracking.c
 *     diffusion        exact diffusion              gossip/diffusion.c
 *     choco            with compressed messages     gossip/choco.c
 *     clipped          with Byzantine neighbors     gossip/clipped.c
 *
 * gossip/topology.c defines the neighbors and the mixing weights.  All ranks
 * communicate only where the run logs or saves: the mean of the weights is evaluated
 * and saved, and the metric mix/distance is the distance of the ranks from it.
 *
 * On shards of unequal size, local.c scales a rank's learning rate by the size of its shard over the mean
 * size.  Gradient tracking averages the gradients before the optimizer, so there they have the weight.
 *
 * With --groups, the nodes of the graph are groups, whose ranks sum their gradients.  A group's first
 * rank gossips, and passes the weights on to the others. */

#include "comm/collective/blocking.h"
#include "comm/tags.h"
#include "parallel/attack/attack.h"
#include "parallel/plugin/context.h"
#include "train/common/cost.h"
#include "train/common/learner/byzantine.h"
#include "train/other/local/gossip/method.h"
#include "train/other/local/mix.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef struct gossip {
    int graph;
    char *file;
    int method;
    double pull, f, tau;
} gossip;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, gossip, graph, "exponential", GOSSIP_SHAPES,
                 "communication topology"),
    TALLY_OPTION(TEXT, gossip, file, NULL, NULL,
                 "edge list for graph=file: two ranks per line, counted from 0"),
    TALLY_OPTION(CHOICE, gossip, method, "adapt",
                 "adapt|combine|push_sum|tracking|diffusion|choco|clipped",
                 "decentralized algorithm"),
    TALLY_OPTION(REAL, gossip, pull, NULL, "(0, 1]",
                 "choco: consensus step size; default: one that suits the compressor"),
    TALLY_OPTION(
        REAL, gossip, f, NULL, "[0, 1e9]",
        "clipped: Byzantine neighbors to tolerate; default: fewer than half, but at least 1"),
    TALLY_OPTION(REAL, gossip, tau, NULL, "(0, inf)",
                 "clipped: a fixed clipping radius; default: adaptive"),
    TALLY_END,
};

static const gossip_method *const methods[] = {
    &gossip_adapt,     &gossip_combine, &gossip_push_sum, &gossip_tracking,
    &gossip_diffusion, &gossip_choco,   &gossip_clipped};

static const tally_slot slots[] = {
    {"first",  TALLY_PRIVATE, TALLY_OWN_LENGTH}, /* vectors of the method */
    {"second", TALLY_PRIVATE, TALLY_OWN_LENGTH},
    TALLY_END
};

/* ---- open and close ---- */

static tally_status open_messages(tally_mix *m, gossiper *o)
{
    size_t most = (o->length + 1) * sizeof(tally_real);

    if (o->method->codes) {
        TALLY_TRY(tally_codec_open(&o->codec, m->terms.exchange->codec, o->length,
                                   m->terms.seed, (uint64_t)m->comm->rank));
        TALLY_TRY(plugin_attach_codec(
            &o->codec, "gossip",
            (plugin_context){m->terms.exchange, m->comm, m->layout}));
        most = tally_codec_bound(&o->codec, o->length);
    }
    return gossip_messages_open(&o->messages, &o->memory, m->comm, &o->graph,
                                o->method->weigh, most);
}

/* The attack applies to a rank's messages instead of its gradients. */
static tally_status open_attack(tally_learner *l, gossiper *o)
{
    if (!l->attack || !l->attack->ops->lie) return TALLY_OK;
    byzantine_defer(l);
    o->before = tally_arena_allocate(&o->memory, o->length, sizeof *o->before);
    return tally_arena_check(&o->memory, "an attack on %zu weights", o->length);
}

static tally_status open(tally_mix *m)
{
    const gossip *g = m->options;
    gossiper *o = m->inner = calloc(1, sizeof *o);

    if (!o) return TALLY_FAIL(MEMORY, "no memory for a mix");
    o->method = methods[g->method];
    o->length = m->layout->length;
    o->pull = g->pull;
    o->f = g->f;
    o->tau = g->tau;
    TALLY_TRY(gossip_graph_open(&o->graph, (gossip_shape)g->graph, g->file,
                                o->method == &gossip_push_sum, m->comm->size));
    TALLY_TRY(open_messages(m, o));
    TALLY_TRY(open_attack(m->terms.learner, o));
    for (size_t k = 0; k < o->method->vectors; k++) {
        TALLY_TRY(tally_state_resize(&m->state, k, o->length + 1));
        o->vector[k] = m->state.at[k];
    }
    return o->method->open ? o->method->open(o, m->terms.learner->w) : TALLY_OK;
}

static void close(tally_mix *m)
{
    gossiper *o = m->inner;

    if (!o) return;
    tally_codec_close(&o->codec);
    gossip_graph_close(&o->graph);
    tally_arena_free(&o->memory);
    free(o);
}

/* All ranks start again from the mean of their weights. */
tally_status mix_recover_gossip(tally_mix *m, bool has_state)
{
    gossiper *o = m->inner;

    (void)has_state;
    return o->method->open ? o->method->open(o, m->terms.learner->w) : TALLY_OK;
}

/* ---- the verbs ---- */

static bool gossips(const tally_mix *m)
{
    return !m->group || m->group->rank == 0;
}

static tally_status pass_on(tally_comm *group, tally_real *w, size_t length)
{
    const route r = {
        {TALLY_PG_BROADCAST, .peer = 0         },
        group->size,
        group->rank,
        {w,                  length * sizeof *w}
    };

    return tally_route_run(group, r, MIX_TAG, NULL);
}

static tally_status steer(tally_mix *m, const tally_step *t, tally_real *w,
                          tally_real *g)
{
    gossiper *o = m->inner;

    if (o->before) memcpy(o->before, w, o->length * sizeof *w);
    return o->method->steer && gossips(m)
               ? o->method->steer(o, m->terms.learner->optimizer_start + t->number, w,
                                  g)
               : TALLY_OK;
}

/* A Byzantine rank sends the weights after a step that the attack has falsified, and
 * itself continues from the true ones.  Collective. */
static tally_status falsify(gossiper *o, tally_attack *a, uint64_t step,
                            const tally_real *w)
{
    tally_real *change = o->before, *said;

    for (size_t i = 0; i < o->length; i++)
        change[i] -= w[i];
    TALLY_TRY(tally_attack_say(a, step - 1, change, &said));
    if (!a->lies) return TALLY_OK;
    for (size_t i = 0; i < o->length; i++)
        said[i] = w[i] + change[i] - said[i];
    o->sent = said;
    return TALLY_OK;
}

static tally_status mix(tally_mix *m, uint64_t step, tally_real *w)
{
    gossiper *o = m->inner;

    o->sent = w;
    o->is_last = step == m->terms.steps;
    if (o->before) TALLY_TRY(falsify(o, m->terms.learner->attack, step, w));
    if (gossips(m)) TALLY_TRY(o->method->mix(o, step, w));
    return m->group ? pass_on(m->group, w, o->length) : TALLY_OK;
}

/* Nothing is lost: what was sent is sent again. */
static tally_status pause(tally_mix *m)
{
    return gossip_messages_wait(&((gossiper *)m->inner)->messages);
}

static bool differs(const tally_mix *m, uint64_t step)
{
    return step > 0 && m->comm->size > 1;
}

/* ---- cost ---- */

/* In the built-in graphs, all ranks after the first have the same number of neighbors.
 * *local: the mean number of those on a rank's own host, over the first ranks and some steps. */
static tally_status count_neighbors(const gossip *g, const tally_network *net,
                                    double *mean, double *max, double *local)
{
    const int ranks = net->ranks, node = tally_ranks_per_node(net),
              sampled = ranks < 1024 ? ranks : 1024;
    gossip_graph graph = {0};
    const tally_status status =
        gossip_graph_open(&graph, (gossip_shape)g->graph, g->file,
                          methods[g->method] == &gossip_push_sum, ranks);
    double degree = 0;

    for (int r = 0; !status && r < ranks; r++) {
        if (r < 2 || graph.edge) degree = gossip_graph_in_degree(&graph, 1, r);
        *mean += degree / ranks;
        *max = fmax(*max, degree);
    }
    for (int r = 0; !status && r < sampled; r++)
        for (int q = r / node * node; q < (r / node + 1) * node && q < ranks; q++)
            *local +=
                gossip_graph_joins(&graph, (uint64_t)r + (uint64_t)(r / node), r, q) /
                (double)sampled;
    gossip_graph_close(&graph);
    return status;
}

/* One rank of each group has the group's share of the links. */
static tally_network network_of_gossipers(const cost_job *job)
{
    tally_network net = job->network;

    if (!job->options->groups) return net;
    net.ranks = (int)job->options->groups;
    net.nodes = net.nodes < net.ranks ? net.nodes : net.ranks;
    net.sites = net.sites < net.ranks ? net.sites : net.ranks;
    net.smallest_node = 0;
    return net;
}

/* A binomial tree in each group. */
static tally_transfer cost_of_passing_on(const cost_job *job, int groups)
{
    const tally_network group = tally_network_block(&job->network, groups);
    const double bytes = (double)(job->sizes.weights * sizeof(tally_real)),
                 others = group.ranks - 1;
    const double hop =
        tally_hop_seconds(tally_hop_of(&group, 1, group.ranks, 1, bytes), 1);

    return tally_transfer_of(hop * ceil(log2(group.ranks)), others / group.ranks, bytes,
                             others > 0 ? (group.ranks - group.nodes) / others : 1);
}

tally_status mix_cost_gossip(const void *chosen, const cost_job *job, step_cost *cost)
{
    const gossip *g = chosen;
    const gossip_method *method = methods[g->method];
    const tally_network net = network_of_gossipers(job);
    const int ranks = net.ranks;
    double bytes = (double)(job->sizes.weights * sizeof(tally_real)), mean = 0, max = 0,
           local = 0;

    TALLY_TRY(count_neighbors(g, &net, &mean, &max, &local));
    if (method->codes) {
        TALLY_TRY(
            exchange_message_bytes(job->options->codec, job->sizes.weights, &bytes));
        cost->work = job->work;
    }
    tally_transfer t = tally_transfer_of(
        tally_hop_seconds(tally_hop_of(&net, 1, ranks, max, bytes), 1),
        mean * ranks / job->network.ranks, bytes, mean > 0 ? local / mean : 1);

    if (method == &gossip_combine)
        t.seconds = fmax(t.seconds - job->compute, cost_host_seconds(job, t));
    cost->exchange = tally_transfer_scale(t, method == &gossip_tracking ? 2 : 1);
    if (ranks < job->network.ranks)
        cost->exchange =
            tally_transfer_add(cost->exchange, cost_of_passing_on(job, ranks));
    cost->work += max * job->pass + 2 * job->gpu.copy;
    return TALLY_OK;
}

static const char declaration[] =
    "provides coupled_state sgd_defaults\n"
    "if !method=tracking provides weighted_updates\n"
    "if !method=clipped reads groups\n"
    "if graph=file uses file\n"
    "if method=choco uses pull\n"
    "if method=clipped uses f tau\n"
    "if .tau rejects .f: f only chooses the adaptive radius, which tau replaces\n"
    "if method=adapt|clipped provides byzantine_neighbors\n"
    "if method=clipped graph=one_peer rejects .method: clipping needs several neighbors to compare; use --mix.graph complete\n"
    "if !method=choco rejects codec: only method=choco compresses its messages; use "
    "--mix.method choco\n"
    "if method=diffusion graph=exponential|one_peer rejects .method: diffusion "
    "needs an undirected graph; use --mix.graph ring\n"
    "if method=choco graph=one_peer rejects .method: choco needs fixed neighbors; "
    "use --mix.graph ring";

const tally_mix_ops tally_mix_gossip = {
    .about = {.name = "gossip",
              .brief = "decentralized SGD: each step ends with an average over a few "
                       "neighbors", //
              .paper = "Lian et al. 2017, arXiv:1705.09056",
              .options = options,
              .options_size = sizeof(gossip),
              .slots = slots,
              .brings = declaration},
    .open = open,
    .mix = mix,
    .differs = differs,
    .close = close,
    .apart = true,
    .steer = steer,
    .pause = pause,
};
