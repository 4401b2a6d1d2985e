/* explanation.c — the choice of --strategy auto in words. */

#include "base/digits.h"
#include "base/text.h"
#include "plan/cost/search.h"

#define MILLISECONDS(seconds) TALLY_DIGITS(1e3 * (seconds), 3)
#define APPEND(...)                                                                    \
    tally_text_append(choice->reason, AUTO_REASON_MAX, used, __VA_ARGS__)

static void describe_default(const auto_conditions *c, const auto_plan *all,
                             auto_choice *choice, size_t *used)
{
    const tally_link_cost link = tally_network_slowest(&c->job.network);

    APPEND("a step computes for %s ms", MILLISECONDS(all->compute));
    if (c->job.network.nodes > 1)
        APPEND("; at %s Mbit/s and %s ms latency it takes %s ms with %s",
               link.beta > 0 ? TALLY_DIGITS(8e-6 / link.beta, 3) : "unlimited",
               MILLISECONDS(link.alpha), MILLISECONDS(all->step_seconds),
               auto_methods[c->base].name);
    if (c->speeds.differ)
        APPEND(" on hosts of %s speed", c->speeds.waiting > 0 ? "varying" : "unequal");
    if (c->max_clients > 0) APPEND("; fewer servers would not fit in memory");
}

static void explain_plan(const auto_conditions *c, const auto_plan *plan,
                         auto_choice *choice, size_t *used)
{
    APPEND(". With %s%s on %d %s%s, ", plan->balances ? "balanced " : "",
           auto_methods[plan->method].name, plan->hosts,
           auto_host_word(c->job.network.nodes),
           tally_text_plural((uint64_t)plan->hosts));
    if (c->base == AUTO_SERVER) { /* the run's own forecast follows */
        APPEND("it takes %.0f steps of %s ms", plan->steps,
               MILLISECONDS(plan->step_seconds));
        return;
    }
    APPEND("%.0f steps of %s ms should end in %s s", plan->steps,
           MILLISECONDS(plan->step_seconds), TALLY_DIGITS(choice->expected_seconds, 3));
    if (choice->one_host_seconds > 0)
        APPEND(", against %s s with the defaults on one %s",
               TALLY_DIGITS(choice->one_host_seconds, 3),
               auto_host_word(c->job.network.nodes));
    if (plan->step_factor > 1.05 && auto_has_fixed_length(c))
        APPEND("; the same loss may need %.1f times the given steps",
               plan->step_factor);
    if (choice->seconds > 0)
        APPEND(" (measured in %s ms)", MILLISECONDS(choice->seconds));
}

void auto_explain(const auto_conditions *c, const auto_plan *plan, auto_choice *choice)
{
    const auto_plan all = auto_default_plan(c, auto_count_hosts(c));
    const tally_network net = auto_network_on(c, plan->hosts);
    const int stages = (int)c->request->resolved->pipeline;
    size_t used = 0;

    auto_choice_set(choice, auto_candidate_of(c, plan), c->base == AUTO_SERVER);
    choice->ranks = net.ranks * stages;
    choice->hosts = stages > 1 && c->facts ? c->facts->hosts : net.nodes;
    choice->idle_ranks = c->job.network.ranks - net.ranks;
    choice->expected_seconds = choice->seconds + plan->seconds;
    if (c->facts && stages == 1)
        choice->one_host_seconds =
            auto_one_host_seconds(c, all.steps * all.global_batch);
    describe_default(c, &all, choice, &used);
    explain_plan(c, plan, choice, &used);
}
