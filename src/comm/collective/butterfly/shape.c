/* shape.c — the shape of a butterfly all-reduce, chosen by its predicted time.
 *
 *     a level joins k groups of s ranks; N: bytes of a segment
 *     sharding       k - 1 messages of N / (k s) from each rank, and as many at the end
 *     replicating    k - 1 messages of N / S, where S ranks share the vector
 *
 * Unless the ranks divide evenly, the last group of a level is smaller, and each of its ranks
 * sends more.  The model follows two ranks, the first and the last.  Segments overlap
 * the latency of one level with the bytes of another. */

#include "comm/collective/butterfly/shape.h"

#include "base/scalar.h"
#include "comm/collective/butterfly/members.h"
#include "comm/collective/choice.h"
#include "comm/collective/cost.h"
#include "comm/collective/route/congestion.h"
#include "comm/comm.h"

#include <math.h>
#include <string.h>

enum { MAX_WINDOW = 32, MAX_MESSAGE_BYTES = 1 << 20, MIN_BUDGET = 16 << 20 };

typedef struct search {
    const tally_network *net;
    size_t values, buckets;
    int leaves; /* virtual ranks of all members; 0: the ranks are real */
    bool avoids_congestion;
    butterfly_shape shape;
    int size[BUTTERFLY_MAX_LEVELS +
             1]; /* ranks of a group before each level, and at the end */
    butterfly_shape_visitor *visit;
    void *context;
} search;

/* The bytes of workspace that keep the links busy. */
static size_t workspace_budget(const tally_network *net)
{
    const tally_link_cost link = tally_network_slowest(net);
    const double in_flight = link.beta > 0 ? link.alpha / link.beta : 0;

    return (size_t)fmin(fmax(MIN_BUDGET, 6 * in_flight), 16 * MIN_BUDGET);
}

/* Together, the sums have as many bytes under way as the segments of one long sum. */
bool butterfly_admits_sum(const tally_network *net, size_t sums, size_t bytes)
{
    const double stages = 2 * log2(net->nodes);

    if (!congestion_applies(net)) return sums < 2 || bytes < workspace_budget(net);
    return (double)bytes <
           fmin(stages * congestion_window(net, stages * tally_ranks_per_node(net)) / 2,
                (double)workspace_budget(net));
}

/* A workspace holds what arrives for its sum, within the budget. */
double butterfly_workspace_bytes(const tally_network *net, butterfly_family family,
                                 const tally_span *buckets, size_t count)
{
    const double copies = family == BUTTERFLY_ONE_HOP ? net->ranks - 1 : 1;
    double bytes = 0;

    for (size_t k = 0; k < count; k++)
        if (k == 0 ||
            butterfly_admits_sum(net, k, buckets[k].first * sizeof(tally_real)))
            bytes += fmin(copies * (double)(buckets[k].count * sizeof(tally_real)),
                          (double)workspace_budget(net));
    return bytes;
}

/* ---- the time of a shape ---- */

/* Ranks of the last group. */
static int last_group(const search *s, int size)
{
    const int rest = (s->net->ranks - 1) % size + 1;

    return butterfly_is_remainder(&s->shape, rest, size) ? size + rest : rest;
}

/* What a rank of a group of `own` sends when groups of `inner` join to one of `outer`.
 * sharers: ranks that divide the vector in a replicating level; 0 in a sharding one. */
static tally_hop hop_of(const tally_network *net, int inner, int outer, int own,
                        int sharers, double bytes)
{
    const bool even = outer % inner == 0;
    double messages, total;

    if (sharers) {
        messages = ceil((double)(outer - own) / own);
        total = messages * bytes / sharers;
    } else {
        messages = even ? (double)outer / inner - 1
                        : fmin(ceil((double)outer / own), outer - 1);
        total =
            bytes / own * (even ? 1 - (double)inner / outer : 1 - 0.5 * own / outer);
    }
    return tally_hop_of(net, inner, outer, messages, total / messages);
}

/* The way of a rank through the levels. */
typedef struct path {
    double seconds;
    double busy; /* of its link */
} path;

static path extend(path p, tally_hop hop)
{
    return (path){p.seconds + hop.latency + hop.busy, p.busy + hop.busy};
}

static path later(path a, path b)
{
    return (path){fmax(a.seconds, b.seconds), fmax(a.busy, b.busy)};
}

/* The mean number of subtrees in a group of so many processes, if all have equally many leaves. */
static double count_subtrees(const search *s, int size)
{
    const int n = s->net->ranks;
    int subtrees = 0, groups = 0;

    for (int first = 0, leaf = 0; first < n; first += size, groups++)
        for (const int end = first + size < n ? (first + size) * s->leaves / n
                                              : s->leaves;
             leaf < end; subtrees++) {
            int width = leaf ? leaf & -leaf : 1 << 30;

            while (leaf + width > end && end < s->leaves)
                width /= 2;
            leaf += width;
        }
    return (double)subtrees / groups;
}

/* A site or a group of virtual ranks that is no subtree of the order of the sum sends several
 * partial sums.  The all-gather of a sharding level returns only one. */
static double terms_of(const search *s, int level)
{
    if (s->leaves) {
        const double terms = count_subtrees(s, s->size[level]);

        return level < s->shape.sharding ? (terms + 1) / 2 : terms;
    }
    const int nodes = (s->net->nodes + s->net->sites - 1) / s->net->sites;
    const bool above_sites =
        level > 0 &&
        s->shape.height[level - 1] >= TALLY_BETWEEN_SITES * BUTTERFLY_TIER_HEIGHT;

    return above_sites && (nodes & (nodes - 1)) ? 1.5 : 1;
}

/* What the last rank sends and receives in a level that joins its group with others. */
static tally_hop last_hop(const search *s, int level, int sharers, double bytes)
{
    const int inner = s->size[level], own = last_group(s, inner),
              outer = last_group(s, s->size[level + 1]);
    tally_hop hop = hop_of(s->net, inner, outer, own, sharers, bytes);

    if (sharers) { /* fewer ranks may share its copy of the vector */
        const int own_sharers = last_group(s, sharers);
        const double groups = ceil((double)(outer - own) / inner),
                     pieces = ceil((double)sharers / own_sharers);

        hop.busy = fmax(hop.busy, tally_hop_of(s->net, inner, outer, groups * pieces,
                                               bytes / own_sharers / pieces)
                                      .busy);
    }
    if (own > inner) hop.busy *= 2; /* two partial sums */
    return hop;
}

static double predict(const search *s, double bytes, size_t segments)
{
    const tally_network *net = s->net;
    const int n = net->ranks, window = s->shape.window;
    path first = {0}, last = {0}, scattered = {0};
    double latency = 0, longest = 0;
    double round =
        0; /* all segments of a window pass a stage before any begins the next */

    for (int l = 0; l < s->shape.levels; l++) {
        const int inner = s->size[l], outer = s->size[l + 1];
        const int last_outer = last_group(s, outer);
        const int sharers = l < s->shape.sharding ? 0 : s->size[s->shape.sharding];
        const double sent = bytes * terms_of(s, l);
        const tally_hop hop = hop_of(net, inner, outer, inner, sharers, sent);

        if (last_outer > last_group(s, inner))
            last = later(
                extend(first, hop_of(net, inner, last_outer, inner, sharers, sent)),
                extend(last, last_hop(s, l, sharers, sent)));
        first = outer < n ? extend(first, hop) : last;
        if (!sharers) scattered = later(first, last);
        latency = fmax(latency, hop.latency);
        longest = fmax(longest, hop.busy);
        round += fmax(window * hop.busy, hop.latency + hop.busy) * (sharers ? 1 : 2);
    }
    const double one = first.seconds + scattered.seconds,
                 busy = first.busy + scattered.busy;
    const size_t rounds = tally_divide_up(segments, (size_t)window);
    const double chain = (double)rounds * one +
                         (double)((segments - 1) % (size_t)window) * longest +
                         (double)(s->buckets - 1) * (double)segments * busy / 2;
    const double total = (double)(segments * s->buckets) * busy;
    const double seconds =
        fmax(fmax(chain, total + latency), round * (double)segments / window);
    /* Groups of unequal size delay each other in ways that the model leaves out. */
    const bool is_uneven =
        s->shape.sharding > 0 && n % s->size[s->shape.levels - 1] != 0;

    if (s->shape.is_staggered)
        return (total + (double)s->buckets * (one - busy)) * (is_uneven ? 1.1 : 1.02);
    /* Of shapes that are about equal, these margins prefer fewer bytes, fewer segments and
     * one level: TCP fills a link better with many connections than with a few. */
    return seconds * (1 + 0.01 * log2((double)segments) + (is_uneven ? 0.15 : 0)) +
           (s->shape.levels > 1 && !s->avoids_congestion ? 0.06 : 0.02) * total;
}

/* Staggered segments use an uplink and the links of the hosts at the same time. */
static double predict_with_racks(search s, double bytes, size_t segments)
{
    if (!s.shape.is_staggered || !s.net->racks.nodes)
        return predict(&s, bytes, segments);
    tally_network hosts = *s.net, uplinks = *s.net;

    hosts.racks = (tally_racks){0};
    uplinks.link[TALLY_BETWEEN_NODES].beta = 0;
    s.net = &hosts;
    const double seconds = predict(&s, bytes, segments);

    s.net = &uplinks;
    return fmax(seconds, predict(&s, bytes, segments));
}

/* Sets the shape's copies and penalty.  Returns the messages of a segment that leave a host. */
static double count_traffic(search *s)
{
    const double node = tally_ranks_per_node(s->net),
                 bytes = (double)(s->values * s->buckets * sizeof(tally_real));
    double messages = 0;

    s->shape.copies = s->shape.local_copies = s->shape.penalty = 0;
    for (int l = 0; l < s->shape.levels; l++) {
        const int inner = s->size[l], outer = s->size[l + 1];
        const bool shards = l < s->shape.sharding;
        const double peers = ceil((double)outer / inner) - 1,
                     sent = shards ? 2.0 / inner - 2.0 / outer
                                   : peers / s->size[s->shape.sharding],
                     local = tally_local_fraction(s->net, inner, outer);

        s->shape.copies += sent;
        s->shape.local_copies += sent * local;
        s->shape.penalty +=
            congestion_penalty(s->net, outer / node, node * (1 - local) * sent * bytes);
        messages += node * (1 - local) * peers * (shards ? 2 : 1);
    }
    return messages;
}

/* ---- the candidates ---- */

/* The workspace of a segment, in segments. */
static double workspace_factor(const search *s)
{
    double factor = 1;

    for (int l = s->shape.sharding; l < s->shape.levels; l++)
        factor = fmax(factor, (ceil((double)s->size[l + 1] / s->size[l]) - 1) /
                                  s->size[s->shape.sharding]);
    return factor;
}

static void visit_shape(search *s, size_t segments, double window, double budget)
{
    s->shape.segment = tally_divide_up(s->values, segments);
    const double bytes = (double)(s->shape.segment * sizeof(tally_real));

    s->shape.window = (int)fmax(
        fmin(fmin(fmin(MAX_WINDOW, window), (double)segments), budget / bytes), 1);
    s->shape.seconds = predict_with_racks(*s, bytes, segments);
    s->visit(s->context, &s->shape);
}

/* A message stays below the eager limit, and the segments under way within the budget. */
static void visit_segments(search *s)
{
    const size_t eager = s->net->eager_bytes
                             ? tally_min(s->net->eager_bytes, MAX_MESSAGE_BYTES)
                             : MAX_MESSAGE_BYTES;
    const double budget = (double)workspace_budget(s->net) / workspace_factor(s);
    const double longest =
        fmin((double)eager * (s->shape.sharding ? s->size[1] : 1), budget / 4);
    const size_t fewest =
        tally_divide_up(s->values, (size_t)fmax(longest / sizeof(tally_real), 1));
    const double messages = s->shape.messages = count_traffic(s);
    const double sent = (s->shape.copies - s->shape.local_copies) *
                        tally_ranks_per_node(s->net) *
                        (double)(s->values * sizeof(tally_real));
    /* With a segment in each stage, the bytes in flight are those that one segment sends in all stages. */
    const double windows =
        s->avoids_congestion ? round(sent / congestion_window(s->net, messages)) : 0;

    s->shape.is_staggered = windows > 1;
    if (s->shape.is_staggered) {
        visit_shape(s, tally_max((size_t)windows, fewest),
                    (s->shape.levels + s->shape.sharding) *
                        ceil((double)fewest / windows),
                    budget);
        return;
    }
    for (size_t count = fewest;
         count == fewest || count <= tally_min(MAX_WINDOW, s->values / 256); count *= 2)
        visit_shape(s, count, MAX_WINDOW, budget);
}

/* Ends a level at boundaries of this height, if that leaves groups of a new size. */
static void add_level(search *s, int height, int64_t size)
{
    const int l = s->shape.levels;
    const int64_t rest = s->net->ranks - size;
    const bool is_whole = rest <= 0 || butterfly_is_remainder(&s->shape, rest, size);

    if (size <= s->size[l] || (is_whole && height != BUTTERFLY_TOP)) return;
    s->shape.height[l] = (unsigned char)height;
    s->size[++s->shape.levels] = (int)size;
}

/* Levels of radix 2^bits in each tier.  Bit t of `tiers`: a level ends where tier t begins. */
static void make_levels(search *s, int bits, unsigned tiers)
{
    const int unit[] = {1, tally_ranks_per_node(s->net), tally_ranks_per_site(s->net),
                        s->net->ranks};

    s->shape.levels = 0;
    for (int t = 0; t < TALLY_TIERS; t++) {
        if (tiers >> t & 1) add_level(s, t * BUTTERFLY_TIER_HEIGHT, unit[t]);
        for (int b = bits; b < 31 && (int64_t)unit[t] << b < unit[t + 1]; b += bits)
            add_level(s, t * BUTTERFLY_TIER_HEIGHT + b, (int64_t)unit[t] << b);
    }
    add_level(s, BUTTERFLY_TOP, s->net->ranks);
}

static void visit_shardings(search *s)
{
    for (s->shape.sharding = s->shape.levels; s->shape.sharding >= 0;
         s->shape.sharding--)
        visit_segments(s);
}

static void visit_levels(search *s, int bits, unsigned tiers)
{
    make_levels(s, bits, tiers);
    visit_shardings(s);
}

/* A level within the hosts, `pairings` levels of two, and one level for the rest: 48 hosts are 2^4 x 3. */
static void visit_pairings(search *s, int pairings)
{
    s->shape.levels = 0;
    for (int b = 0; b <= pairings; b++)
        add_level(s, TALLY_BETWEEN_NODES * BUTTERFLY_TIER_HEIGHT + b,
                  (int64_t)tally_ranks_per_node(s->net) << b);
    add_level(s, BUTTERFLY_TOP, s->net->ranks);
    visit_shardings(s);
}

static search search_of(const tally_network *net, size_t bytes, size_t buckets,
                        butterfly_shape_visitor *visit, void *context)
{
    return (search){.net = net,
                    .values = tally_max(tally_divide_up(bytes, sizeof(tally_real)), 1),
                    .buckets = tally_max(buckets, 1),
                    .size = {1},
                    .visit = visit,
                    .context = context};
}

static void visit_equal_hosts(search s, butterfly_family family)
{
    const tally_network *net = s.net;
    const unsigned present =
        (net->nodes > 1 && net->nodes < net->ranks ? 1u << TALLY_BETWEEN_NODES : 0) |
        (net->sites > 1 && net->sites < net->nodes ? 1u << TALLY_BETWEEN_SITES : 0);
    int bits = 1;

    while ((int64_t)1 << bits < net->ranks)
        bits++;
    if (family != BUTTERFLY_ANY) {
        make_levels(&s, bits, 0);
        s.shape.sharding = family == BUTTERFLY_DIRECT ? s.shape.levels : 0;
        visit_segments(&s);
        return;
    }
    s.avoids_congestion = congestion_applies(net);
    for (int b = 1; s.avoids_congestion && net->sites == 1 && net->nodes > 1 << b; b++)
        visit_pairings(&s, b);
    for (int b = bits; b > 0; b--)
        for (unsigned tiers = 0; tiers <= present; tiers++)
            if (!(tiers & ~present)) visit_levels(&s, b, tiers);
    s.shape.merges_remainder = !present && (net->ranks & (net->ranks - 1));
    for (int b = bits - 1; b > 0 && s.shape.merges_remainder; b--)
        visit_levels(&s, b, 0);
}

/* Puts a level within the hosts before a shape for one rank per host. */
static void add_host_level(void *context, const butterfly_shape *across)
{
    const search *s = context;
    const tally_network *net = s->net;
    const double width = (double)net->ranks / net->nodes,
                 bytes = (double)(s->values * s->buckets * sizeof(tally_real));
    butterfly_shape shape = *across;

    if (across->merges_remainder) return; /* it counts ranks, not hosts */
    memcpy(shape.height + 1, across->height, (size_t)across->levels);
    shape.height[0] = TALLY_BETWEEN_NODES * BUTTERFLY_TIER_HEIGHT;
    shape.levels++;
    shape.sharding++;
    if (shape.is_staggered) shape.window += 2;
    shape.host_owners = net->smallest_node;
    shape.local_copies = 2 - 2 / width;
    shape.copies = shape.local_copies + across->copies / width;
    shape.seconds +=
        2 * tally_message_seconds(net->link[TALLY_WITHIN_NODE],
                                  bytes * (ceil(width) - 1) / net->smallest_node);
    s->visit(s->context, &shape);
}

/* Equal shares for all ranks would overload the link of the largest host. */
static void visit_family(search s, butterfly_family family)
{
    tally_network hosts = *s.net;

    if (family != BUTTERFLY_ANY || !hosts.smallest_node || hosts.nodes == 1 ||
        hosts.ranks <= hosts.smallest_node * hosts.nodes) {
        visit_equal_hosts(s, family);
        return;
    }
    hosts.ranks = hosts.nodes;
    hosts.link[TALLY_BETWEEN_NODES].alpha +=
        (hosts.smallest_node - 1) * hosts.link[TALLY_BETWEEN_NODES].gap;
    hosts.link[TALLY_BETWEEN_NODES].gap *= hosts.smallest_node;
    visit_equal_hosts(
        search_of(&hosts, s.values * sizeof(tally_real), s.buckets, add_host_level, &s),
        family);
}

void butterfly_shapes(const tally_network *net, butterfly_family family, size_t bytes,
                      size_t buckets, butterfly_shape_visitor *visit, void *context)
{
    visit_family(search_of(net, bytes, buckets, visit, context), family);
}

static void keep_fastest(void *context, const butterfly_shape *shape)
{
    butterfly_shape *best = context;

    if (!best->segment ||
        shape->seconds + shape->penalty < best->seconds + best->penalty)
        *best = *shape;
}

butterfly_shape butterfly_choose(const tally_network *net, butterfly_family family,
                                 size_t bytes, size_t buckets)
{
    butterfly_shape best = {0};

    butterfly_shapes(net, family, bytes, buckets, keep_fastest, &best);
    return best;
}

butterfly_shape butterfly_choose_for(const tally_comm *c, butterfly_family family,
                                     size_t bytes, size_t buckets)
{
    const tally_network net = butterfly_network_of(c);
    butterfly_shape best = {0};
    search s = search_of(&net, bytes, buckets, keep_fastest, &best);

    s.leaves = c->ops == &tally_comm_hosted ? c->size : 0;
    visit_family(s, family);
    return best;
}

static tally_transfer cost_of(const tally_network *net, butterfly_family family,
                              size_t bytes, size_t buckets)
{
    if (bytes == 0 || net->ranks == 1) return (tally_transfer){0};
    const butterfly_shape shape = butterfly_choose(net, family, bytes, buckets);

    return (tally_transfer){
        shape.seconds, shape.copies * (double)(bytes * buckets),
        shape.local_copies * (double)(bytes * buckets),
        shape.messages * net->nodes / net->ranks *
            (double)(buckets *
                     tally_divide_up(bytes, shape.segment * sizeof(tally_real)))};
}

tally_transfer tally_cost_all_reduce(const tally_network *net, size_t bytes,
                                     size_t buckets)
{
    return cost_of(net, BUTTERFLY_ANY, bytes, buckets);
}

tally_transfer tally_cost_one_hop(const tally_network *net, size_t bytes,
                                  size_t buckets)
{
    return cost_of(net, BUTTERFLY_ONE_HOP, bytes, buckets);
}

tally_transfer tally_cost_direct(const tally_network *net, size_t bytes, size_t buckets)
{
    return cost_of(net, BUTTERFLY_DIRECT, bytes, buckets);
}
