/* prediction.c — the methods that --strategy auto chooses from, and their time to a given loss.
 *
 *     time = seconds of a step x steps relative to all-reduce
 *
 *     synchronous    step = C + W + max(T - B (1 - 1 / buckets), T of one bucket)
 *     local steps    step = C + (W + max(T - tau C, 0)) / H + A / max(H, 30)
 *                    steps = S + D log2 H + (L H + 8 tau) / length of the run, at most 2
 *
 * C: computing, of which B is the backward pass; W: compression; T: the collective and A: the
 * agreement on a step, by comm/collective/cost.h; H: steps per round, tau of them overlapped.
 *
 * A few steps cannot show how fast a method converges.  S, D and L are rounded from runs of an MLP and
 * a GPT: bench/results/auto.md.  Overlapping more than half of a round slowed the MLP down. */

#include "run/auto/prediction.h"

#include "base/digits.h"
#include "base/scalar.h"
#include "base/text.h"
#include "comm/collective/cost.h"
#include "parallel/exchange/vote_route.h"

#include <math.h>
#include <stdio.h>

/* clang-format off */
const auto_method auto_methods[AUTO_METHODS] = {
    {"all-reduce", "--strategy allreduce", AUTO_ALL_REDUCE, false, 1},
    {"bf16 gradients", "--strategy allreduce --exchange gather:back=coded --compression bf16",
     AUTO_SHARDED, false, 1},
    {"the majority vote", "--strategy allreduce --exchange vote", AUTO_VOTE, false, 1.1},
    {"PowerSGD", "--strategy powersgd", AUTO_LOW_RANK, false, 1.6},
    {"local SGD", "--strategy allreduce --mix streaming:fragments=1,merge=carry",
     AUTO_ALL_REDUCE, true, 1, 0.08, 8},
    {"SparseLoCo", "--strategy sparseloco --compression.k 0.125", AUTO_GATHER, true, 1.05, 0.08, 8},
    {"SparseLoCo", "--strategy sparseloco", AUTO_GATHER, true, 1, 0.1, 16},
};
/* clang-format on */

static const double exact_margin = 1.1; /* by which all-reduce may be slower */
static const double steps_per_overlap = 8;
/* Of a core, for TCP to send a byte and receive one.  No overlap hides it. */
static const double host_seconds_per_byte = 6e-9;
/* The length of the run is the user's, so a method that needs more steps ends at a higher loss. */
static const double max_steps = 2;

enum {
    MAX_DOUBLINGS = 9,    /* of H */
    AGREEMENT_STEPS = 30, /* of mix streaming */
    RECORD_BYTES = 88,    /* of an agreement */
    ROUND_PASSES = 4      /* over the weights, to send and merge a round */
};

/* ---- one exchange ---- */

/* `sent` of the run's buckets. */
static double transfer(const auto_conditions *c, size_t method, size_t sent)
{
    const tally_network *net = &c->network;
    const size_t values = tally_divide_up(c->weights, c->buckets);
    const double ranks = net->ranks,
                 bytes = c->terms[method].bytes / (double)c->buckets;
    const double plain = (double)(values * sizeof(float));

    switch (auto_methods[method].pattern) {
    case AUTO_VOTE:
        return tally_cost_vote(net, values, sent);
    case AUTO_LOW_RANK:
        return tally_cost_all_reduce(net, c->factors[0] * sizeof(tally_real), 1) +
               tally_cost_all_reduce(net, c->factors[1] * sizeof(tally_real), 1);
    case AUTO_SHARDED:
        return tally_cost_sharded(net, bytes / ranks, bytes / ranks, sent);
    case AUTO_GATHER:
        return bytes * ranks < bytes + plain
                   ? tally_cost_all_gather(net, bytes, sent)
                   : tally_cost_sharded(net, bytes / ranks, plain / ranks, sent);
    case AUTO_ALL_REDUCE:
        break;
    }
    return tally_cost_all_reduce(net, values * sizeof(tally_real), sent);
}

/* A rank that gathers decodes and adds the message of every other. */
static double work(const auto_conditions *c, size_t method)
{
    const bool gathers = auto_methods[method].pattern == AUTO_GATHER;

    return c->terms[method].work + (gathers ? 2 * (c->network.ranks - 1) * c->pass : 0);
}

static double message_bytes(const auto_conditions *c, size_t method)
{
    if (auto_methods[method].pattern == AUTO_LOW_RANK)
        return (double)((c->factors[0] + c->factors[1]) * sizeof(tally_real));
    if (method == AUTO_EXACT) return (double)(c->weights * sizeof(tally_real));
    return c->terms[method].bytes;
}

/* Simulated ranks spend no time on it. */
static double host_seconds(const auto_conditions *c, size_t method)
{
    const double peers = c->network.ranks - 1;
    const double bytes = message_bytes(c, method);
    const double copies = auto_methods[method].pattern == AUTO_GATHER
                              ? peers
                              : 2 * peers / c->network.ranks;

    return c->pass > 0 ? copies * bytes * host_seconds_per_byte : 0;
}

/* ---- one method ---- */

static auto_plan predict_synchronous(const auto_conditions *c, size_t method)
{
    const double hidden = c->backward * (1 - 1 / (double)c->buckets);
    const double sending = transfer(c, method, c->buckets);
    const double waiting = fmax(sending - hidden, transfer(c, method, 1));
    const double exposed = fmin(waiting + host_seconds(c, method), sending);

    return (auto_plan){.method = method,
                       .step_seconds = c->compute + work(c, method) + exposed,
                       .steps = auto_methods[method].steps};
}

static double time_of(auto_plan plan)
{
    return plan.step_seconds * plan.steps;
}

static auto_plan predict_local(const auto_conditions *c, size_t method)
{
    const auto_method *m = &auto_methods[method];
    const double sending = transfer(c, method, c->buckets);
    const double unhidden = fmin(host_seconds(c, method), sending);
    const double working = work(c, method) + ROUND_PASSES * c->pass;
    const double agreeing = tally_cost_gather(&c->network, RECORD_BYTES);
    auto_plan best = {.method = method, .step_seconds = (double)INFINITY, .steps = 1};

    for (unsigned k = 1; k <= MAX_DOUBLINGS; k++) {
        const uint64_t every = (uint64_t)1 << k;

        for (uint64_t overlap = 0; overlap <= every / 2;
             overlap += overlap ? overlap : 1) {
            const double exposed =
                fmax(sending - (double)overlap * c->compute, unhidden);
            const auto_plan plan = {
                .method = method,
                .every = every,
                .overlap = overlap,
                .step_seconds =
                    c->compute + (working + exposed) / (double)every +
                    agreeing / (double)tally_round_up(AGREEMENT_STEPS, every),
                .steps = m->steps + m->steps_per_doubling * k +
                         (m->rounds_lost * (double)every +
                          steps_per_overlap * (double)overlap) /
                             (double)c->steps};

            if (plan.steps <= max_steps && time_of(plan) < time_of(best)) best = plan;
        }
    }
    return best;
}

auto_plan auto_predict(const auto_conditions *c, size_t method)
{
    return auto_methods[method].local ? predict_local(c, method)
                                      : predict_synchronous(c, method);
}

auto_plan auto_best_plan(const auto_conditions *c)
{
    const auto_plan exact = auto_predict(c, AUTO_EXACT);
    auto_plan best = exact;

    for (size_t m = 0; m < AUTO_METHODS; m++) {
        if (!c->terms[m].usable) continue;
        const auto_plan plan = auto_predict(c, m);

        if (time_of(plan) < time_of(best)) best = plan;
    }
    return time_of(exact) <= exact_margin * time_of(best) ? exact : best;
}

/* ---- in words ---- */

#define MILLISECONDS(seconds) TALLY_DIGITS(1e3 * (seconds), 3)

void auto_explain(const auto_conditions *c, const auto_plan *plan, auto_choice *choice)
{
    const auto_method *method = &auto_methods[plan->method];
    const tally_link_cost link = tally_network_slowest(&c->network);
    char *text = choice->reason;
    const size_t size = sizeof choice->reason;
    size_t used = 0;

    tally_text_append(choice->flags, sizeof choice->flags, &used, "%s", method->flags);
    if (method->local)
        tally_text_append(choice->flags, sizeof choice->flags, &used,
                          " --mix.every %llu --mix.overlap %llu",
                          (unsigned long long)plan->every,
                          (unsigned long long)plan->overlap);
    used = 0;
    tally_text_append(text, size, &used,
                      "a step computes for %s ms; at %s Mbit/s and %s ms latency it "
                      "takes %s ms with all-reduce",
                      MILLISECONDS(c->compute),
                      link.beta > 0 ? TALLY_DIGITS(8e-6 / link.beta, 3) : "unlimited",
                      MILLISECONDS(link.alpha),
                      MILLISECONDS(auto_predict(c, AUTO_EXACT).step_seconds));
    if (plan->method == AUTO_EXACT)
        tally_text_append(text, size, &used,
                          ", which is exact, and no compatible method is expected to "
                          "save more than %.0f %%",
                          100 * (exact_margin - 1));
    else
        tally_text_append(text, size, &used,
                          ", and %s ms with %s, which is expected to need %.1f times "
                          "the steps",
                          MILLISECONDS(plan->step_seconds), method->name, plan->steps);
    tally_text_append(text, size, &used, " (measured in %s ms)",
                      MILLISECONDS(choice->seconds));
}
