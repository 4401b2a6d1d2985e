/* cost.c — time and bytes of the parameter server.  A step is one gradient per worker.
 *
 *     asynchronous   a worker pushes every max(C, (C + R) / k, L) seconds
 *     synchronous    every C + R, plus the other workers' part of L
 *
 * C: computation between two pushes; R: a push and its reply; k: batches in flight; L: the time
 * for which one message of each worker occupies the busiest link, or a server's processor.
 * Unless staleness is bounded, workers on the servers' node run at their own pace, up to the
 * limit of store/fair_share.c.
 *
 * TCP connections share a link instead of taking turns as in the simulator, so messages delay each
 * other before the link is saturated. */

#include "train/common/cost.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/scalar.h"
#include "base/system/clock.h"
#include "train/server/coding.h"
#include "train/server/protocol.h"
#include "train/server/server.h"
#include "train/server/worker/local.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef struct traffic {
    const tally_network *net;
    int servers, workers;
    int hosts;          /* that take the servers in turn; 1: the first ranks serve */
    double gradients;   /* between two pushes */
    double compute;     /* seconds for them, with encoding */
    double own_compute; /* those seconds on the rank of a single server */
    double push, reply; /* bytes between a worker and one server */
    double service;     /* seconds of a server's processor for a push and its reply */
    double updates;     /* of the server's optimizer, for each push */
    double in_flight;   /* 0: on demand */
    double max_lead;    /* 0: no limit */
    bool is_synchronous, is_bounded, shares_links;
    bool server_computes; /* a single one, among several ranks */
    bool adapts_turns;
} traffic;

/* ---- the time between two pushes ---- */

static double batches_in_flight(const traffic *t, double round_trip, double link)
{
    if (t->in_flight > 0) return t->in_flight;
    return tally_server_overlap_pays(t->compute + round_trip, fmax(t->compute, link))
               ? 2
               : 1;
}

static double asynchronous_period(const traffic *t, double round_trip, double link)
{
    return fmax(fmax(t->compute, link),
                (t->compute + round_trip) / batches_in_flight(t, round_trip, link));
}

/* The time of a cycle through a delay, both directions of a shared link and the server's processor, by
 * mean-value analysis (Reiser and Lavenberg 1980). */
static double queueing_cycle(double delay, double transfer, double service,
                             long customers)
{
    enum { MAX_CUSTOMERS = 4096 }; /* more are close to the asymptotic bounds */

    double on_link = 0, on_server = 0, cycle = delay;

    if (customers > MAX_CUSTOMERS)
        return fmax(delay + 2 * transfer + service,
                    (double)customers * fmax(transfer, service));
    for (long n = 1; n <= customers; n++) {
        const double link = transfer * (1 + on_link),
                     server = service * (1 + on_server);

        cycle = delay + 2 * link + server;
        on_link = (double)n * link / cycle;
        on_server = (double)n * server / cycle;
    }
    return cycle;
}

/* Every rank serves and works, so its link carries both pushes and replies.  Turns end at
 * different times, so that a push also waits for the replies to other ranks. */
static double colocated_period(const traffic *t)
{
    const tally_hop hop =
        tally_hop_of(t->net, 1, t->servers, t->servers - 1, (t->push + t->reply) / 2);
    const double round_trip = (t->adapts_turns ? 3 : 2) * tally_hop_seconds(hop, 1);

    return t->is_synchronous ? t->compute + round_trip
                             : asynchronous_period(t, round_trip, 2 * hop.busy);
}

/* messages: that cross the busiest link in each direction when every worker pushes once. */
static double dedicated_period(const traffic *t, tally_link_cost link, double messages)
{
    const double round_trip =
        2 * link.alpha + t->servers * (t->push + t->reply) * link.beta + t->service;
    const double each = fmax(t->push, t->reply) * link.beta + link.gap;

    if (t->is_synchronous)
        return t->compute + round_trip + fmax(messages - t->servers, 0) * each;
    const double busy = fmax(fmax(messages, t->servers) * each,
                             (t->workers - t->server_computes) * t->service);
    const double period = asynchronous_period(t, round_trip, busy),
                 k = batches_in_flight(t, round_trip, busy);

    if (!t->shares_links) return period;
    return fmax(period, queueing_cycle(t->compute + 2 * link.alpha,
                                       (t->push + t->reply) / 2 * link.beta, t->service,
                                       lround(k * messages)) /
                            k);
}

/* ---- workers with unequal links ---- */

/* On the rank of a single server, on the servers' host, on another host, and on a slow one. */
enum { OWN, NEAR, FAR, SLOW, PLACES };

typedef struct worker_group {
    double count;
    double period; /* between two pushes, if turns have their mean length */
    double pushes; /* of a worker, while all together compute one mean turn each */
} worker_group;

/* A slow host delays only its own workers, unless it serves or staleness is bounded.  Returns the
 * seconds for which a push of each remote worker occupies the servers' link.
 *  Spread servers leave no worker near all of them.  The link of a server's host then also carries
 * the messages between that host's workers and the other servers. */
static double place_workers(const traffic *t, worker_group g[PLACES])
{
    enum { ITERATIONS = 3 };

    const tally_slow_hosts *slow = &t->net->slow;
    const bool is_spread = t->hosts > 1;
    const double node = tally_ranks_per_node(t->net),
                 own = fmin(ceil((double)t->servers / t->hosts), node);
    const double near = is_spread ? 0 : node - own,
                 remote = t->net->ranks - t->servers - near;
    const double sharers = /* messages on the busiest link for each remote worker */
        is_spread ? own + (node - own) * (t->servers - 2 * own) / remote : own;
    const double slowed = slow->first * node >= t->servers && !t->is_bounded
                              ? fmin(slow->count * node, remote)
                              : 0;
    const tally_network others = slowed > 0 ? tally_network_healthy(t->net) : *t->net;
    const tally_link_cost link = tally_network_slowest(&others);

    g[OWN] = (worker_group){t->server_computes, t->own_compute + t->service};
    g[NEAR] = (worker_group){near, dedicated_period(t, tally_link_at(t->net, 0), near)};
    g[FAR] =
        (worker_group){remote - slowed, dedicated_period(t, link, remote * sharers)};
    g[SLOW] = (worker_group){slowed, g[FAR].period};
    for (int i = 0; i < ITERATIONS && slowed > 0; i++) {
        g[SLOW].period =
            fmax(g[FAR].period, dedicated_period(t, t->net->link[TALLY_BETWEEN_NODES],
                                                 node * t->servers));
        g[FAR].period = dedicated_period(
            t, link,
            sharers * (g[FAR].count + slowed * g[FAR].period / g[SLOW].period));
    }
    return remote * sharers * (fmax(t->push, t->reply) * link.beta + link.gap);
}

/* The mean turns that all workers compute in so many seconds; it also sets their pushes.  Adapted turns
 * fill the time that a push leaves, so that all push once, unless even one step takes longer. */
static double turns_within(const traffic *t, double seconds, worker_group g[PLACES])
{
    const int unlimited = g[FAR].count + g[SLOW].count > 0 ? FAR : NEAR;
    double sum = 0, workers = 0, mean = 0;

    for (int k = PLACES; k-- > 0;) {
        if (!(g[k].count > 0)) continue;
        const double waiting = g[k].period - t->compute;
        double available = seconds;

        for (int other = NEAR; k == OWN && other < PLACES; other++)
            available -= g[other].count * g[other].pushes * t->service;
        const double max_pushes =
            fmin(seconds / (waiting + t->compute / t->gradients), 1);
        double turns = t->adapts_turns ? fmax((available - waiting) / t->compute,
                                              max_pushes / t->gradients)
                                       : fmax(available, 0) / g[k].period;

        if (k < unlimited && t->server_computes && t->max_lead > 0)
            turns =
                fmin(turns, t->max_lead * mean *
                                (k == OWN ? fmax(t->compute / t->own_compute, 1) : 1));
        g[k].pushes = t->adapts_turns ? max_pushes : turns;
        sum += g[k].count * turns;
        workers += g[k].count;
        if (k >= unlimited) mean = sum / workers;
    }
    return sum;
}

/* The time in which the workers compute one mean turn each, by bisection. */
static double mean_period(const traffic *t, worker_group g[PLACES])
{
    enum { BISECTIONS = 40 };

    const double link = place_workers(t, g);
    double slowest = 0;

    for (int k = NEAR; k < PLACES; k++) {
        g[k].pushes = 1;
        if (g[k].count > 0) slowest = fmax(slowest, g[k].period);
    }
    if (t->is_bounded || !(t->compute > 0) || !isfinite(2 * slowest)) return slowest;
    double low = t->adapts_turns ? link : 0, high = fmax(2 * slowest, low);

    for (int i = 0; i < BISECTIONS; i++) {
        const double middle = (low + high) / 2;

        *(turns_within(t, middle, g) < t->workers ? &low : &high) = middle;
    }
    return high;
}

/* That time, with the pushes to a server of another rank in place of bytes. */
static tally_transfer pushes_of_turn(const traffic *t)
{
    worker_group g[PLACES];

    if (t->servers == t->net->ranks) {
        const double pushes = t->workers * (t->servers - 1.0);

        return (tally_transfer){colocated_period(t), pushes,
                                pushes * tally_local_fraction(t->net, 1, t->servers)};
    }
    tally_transfer turn = {.seconds = mean_period(t, g)};

    for (int k = NEAR; k < PLACES; k++)
        turn.bytes += t->servers * g[k].count * g[k].pushes;
    turn.local = t->servers * g[NEAR].count * g[NEAR].pushes;
    const double
        beside = /* the workers on a server's host, if the servers are spread */
        tally_ranks_per_node(t->net) - fmax((double)t->servers / t->hosts, 1);

    if (t->hosts > 1) turn.local = turn.bytes * fmax(beside, 0) / t->workers;
    return turn;
}

/* The worker beside a single server is the only one that waits for no link, so its speed counts apart from
 * the mean speed of the others.  Adapted turns take the same time on every worker. */
static void divide_compute(traffic *t, double mean, double first_rank_speed)
{
    t->compute = t->own_compute = mean;
    if (!t->server_computes || t->is_bounded || t->adapts_turns ||
        !(first_rank_speed > 0))
        return;
    t->own_compute /= first_rank_speed;
    t->compute *= (t->workers - 1) / (t->workers - first_rank_speed);
}

/* ---- the options ---- */

static tally_status read_roles(const tally_server *o, traffic *t)
{
    const int ranks = t->net->ranks;
    char *end;
    const long servers = strtol(o->servers, &end, 10);

    t->servers = t->workers = ranks;
    if (strcmp(o->servers, "all") == 0 || (servers == 1 && ranks == 1)) return TALLY_OK;
    if (*end || servers < 1 || servers >= ranks)
        return TALLY_FAIL(
            OPTION,
            "trainer server: servers=%s is neither all nor in [1, %d), for %d ranks",
            o->servers, ranks, ranks);
    t->servers = (int)servers;
    t->workers = ranks - t->servers;
    t->hosts = servers > 1 && o->spread >= 1 ? server_count_hosts(t->net) : 1;
    return TALLY_OK;
}

static tally_status read_consistency(const char *spec, const tally_server *o,
                                     traffic *t)
{
    const tally_about *about;
    void *options;
    uint64_t pushes_per_pull = 1;

    TALLY_TRY(tally_family_open(&tally_consistency_family, spec, &about, &options));
    const tally_consistency_ops *c = (const void *)about;

    if (c->becomes) c = c->becomes(options);
    t->server_computes = t->servers < t->net->ranks && tally_server_computes(o, c);
    t->workers += t->server_computes;
    t->adapts_turns = tally_provides(about, options, "asynchronous_rounds");
    t->updates = c->local ? 0 : 1;
    if (c->need) t->updates /= t->workers;
    if (tally_provides(about, options, "predicted_weights"))
        t->updates /= (double)tally_lookahead_pushes(0, (uint64_t)t->workers);
    t->is_synchronous = c->need != NULL;
    t->is_bounded = c->need || c->may_start;
    t->gradients = c->local ? (double)c->local->turn(options) : 1;
    while (c->local && c->local->pulls && !c->local->pulls(options, pushes_per_pull))
        pushes_per_pull++;
    t->reply = t->push / (double)pushes_per_pull;
    if (!c->overlaps_by_default || t->net->nodes == 1)
        t->in_flight = fmax(t->in_flight, 1);
    tally_options_close(about, options);
    return c->trainer ? TALLY_FAIL(UNSUPPORTED, "--consistency %s has no cost model",
                                   about->name)
                      : TALLY_OK;
}

int server_count_workers(const void *chosen, const char *consistency, int ranks)
{
    traffic t = {.net = &(tally_network){.ranks = ranks}};

    if (!read_roles(chosen, &t) && !read_consistency(consistency, chosen, &t))
        return t.workers;
    tally_error_clear();
    return 0;
}

/* ---- the processor ---- */

/* Each side decodes its own message in place of the other's.  v has the values, the weights as the
 * worker knows them, and the message. */
static tally_status time_side(tally_coding *c, bool serves, size_t n, tally_real *v,
                              double *seconds)
{
    enum { REPEATS = 3 };

    tally_real *known = v + n, *message = known + n;
    size_t bytes;

    *seconds = (double)INFINITY;
    for (uint64_t i = 0; i < REPEATS; i++) {
        const tally_piece piece = {i, 0, n};
        const double start = tally_thread_seconds();

        TALLY_TRY(serves ? tally_coding_reply(c, piece, (tally_prediction){v}, known,
                                              message, &bytes)
                         : tally_coding_push(c, piece, 1, v, NULL, message, &bytes));
        TALLY_TRY(serves ? tally_coding_follow(c, piece, message, bytes, known)
                         : tally_codec_decode(&c->up, piece, message, bytes, known));
        *seconds = fmin(*seconds, tally_thread_seconds() - start);
    }
    return TALLY_OK;
}

tally_status server_time_push(const char *codec, size_t values, double *worker,
                              double *server)
{
    const server_job job = {.comm = &(tally_comm){.size = 1},
                            .codec = codec,
                            .consistency = &tally_consistency_lookahead};
    __attribute__((cleanup(tally_coding_close))) tally_coding coding = {0};
    TALLY_SCOPED tally_real *v = tally_allocate(6 * values, sizeof *v);

    if (!v) return TALLY_FAIL(MEMORY, "no memory to time %zu values", values);
    for (size_t i = 0; i < values; i++)
        v[i] = (tally_real)(i * 7919 % 1009) / 1009 - (tally_real)0.5;
    TALLY_TRY(tally_coding_open(&coding, &job, values, values));
    TALLY_TRY(time_side(&coding, false, values, v, worker));
    tally_coding_prefer_nearest(&coding);
    return time_side(&coding, true, values, v, server);
}

/* The service time of one server.  It checks a push, adds it up and predicts the weights, all
 * outside the cache.  A push and a reply have two messages each. */
static double service_seconds(const traffic *t, const cost_job *job, double messages)
{
    enum { PASSES = 10 };

    return (job->serve + PASSES * job->pass + t->updates * job->update) / t->servers +
           messages;
}

tally_status server_cost(const void *chosen, const cost_job *job, step_cost *cost)
{
    const tally_server *o = chosen;
    traffic t = {.net = &job->network,
                 .in_flight = (double)o->in_flight,
                 .max_lead = server_max_lead(o),
                 .shares_links = job->pass > 0 && !job->is_modeled};

    TALLY_TRY(read_roles(o, &t));
    const size_t slice = tally_divide_up(job->sizes.weights, (size_t)t.servers);

    t.push = (double)(slice * sizeof(tally_real));
    if (tally_coding_wanted(job->options->codec))
        TALLY_TRY(exchange_message_bytes(job->options->codec, slice, &t.push));
    TALLY_TRY(read_consistency(job->options->consistency, o, &t));
    const bool colocated = t.servers == t.net->ranks;

    cost->workers = t.workers;
    const double tcp = cost_message_seconds(job, 2);
    /* train_cost charges the workers for their bytes. */
    const tally_transfer served = {.bytes = colocated ? 0 : (t.push + t.reply) / 2};

    /* Every push waits for server 0, which also exchanges the buffers and announces the steps. */
    const double buffers = cost_message_seconds(job, job->sizes.buffers > 0),
                 notes = cost_message_seconds(job, t.gradients * (t.servers - 1) / 2 /
                                                       t.workers);

    t.service =
        service_seconds(&t, job, tcp + buffers + notes + cost_tcp_seconds(job, served));
    cost->service = service_seconds(&t, job, 0);
    if (t.updates > 0) cost->compute = cost_gradient_seconds(job);
    cost->work = (cost_of_push_coding(job, t.servers * (t.push + t.reply)) +
                  t.servers * tcp + buffers + (colocated ? t.workers * t.service : 0)) /
                 t.gradients;
    const double compute = t.gradients * (cost->compute + cost->work);

    divide_compute(&t, compute, job->first_rank_speed);
    const tally_transfer turn = pushes_of_turn(&t);
    const tally_transfer messages = /* per rank and step */
        tally_transfer_scale((tally_transfer){0, turn.bytes, turn.local},
                             1 / t.gradients / t.net->ranks);

    cost->exchange = tally_transfer_scale(messages, t.push + t.reply);
    cost->exchange.messages = 2 * (messages.bytes - messages.local);
    cost->exchange.seconds = fmax(turn.seconds - compute, 0) / t.gradients;
    cost->control =
        tally_transfer_scale(messages, sizeof(tally_push) + sizeof(tally_reply));
    cost->statistics = tally_transfer_scale(
        messages, 2.0 / t.servers * (double)(job->sizes.buffers * sizeof(tally_real)));
    return TALLY_OK;
}
