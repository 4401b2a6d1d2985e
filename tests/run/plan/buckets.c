/* buckets.c — the planned size of the buckets, and the predicted exchange with it. */

#include "base/scalar.h"
#include "parallel/exchange/cost.h"
#include "plan/plan.h"
#include "run/config/config.h"
#include "run/plan/flags.h"
#include "run/plan/request.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include <stdlib.h>

enum { GPT_WEIGHTS = 3 << 22, GPT_KIB = GPT_WEIGHTS / 1024 * sizeof(tally_real) };

static const char fp32[] = "--strategy allreduce", vote[] = "--strategy vote",
                  bf16[] = "--compression bf16", topk[] = "--compression topk";

static void must(tally_status status)
{
    if (status) cr_fatal("%s", tally_error_sentence());
}

static size_t bucket_kib(const char *method, size_t weights, int ranks, int hosts)
{
    const plan_facts facts = {
        .rows = 1e7,
        .features = 64,
        .columns = 64,
        .classes = 2,
        .tokens = 1,
        .model = {700, 256, (double)weights, 3, 1, 1e3},
        .ranks = ranks,
        .hosts = hosts,
        .workers = ranks
    };
    settings run = {0}, plan = {0};

    must(tally_settings_set(&run, "data", "digits"));
    must(request_prepare(&run));
    must(plan_with_flags(&run, &facts, method, &plan));
    if (!plan.resolved) abort();
    const size_t kib = plan.resolved->bucket;

    tally_settings_close(&plan);
    tally_settings_close(&run);
    return kib;
}

Test(buckets, grow_with_the_model_the_ranks_and_the_compression)
{
    cr_expect(eq(sz, bucket_kib(fp32, GPT_WEIGHTS, 4, 4), 1024));
    cr_expect(eq(sz, bucket_kib(fp32, GPT_WEIGHTS, 8, 8), 2048));
    cr_expect(eq(sz, bucket_kib(bf16, GPT_WEIGHTS, 8, 8), 4096));
    cr_expect(eq(sz, bucket_kib(vote, GPT_WEIGHTS, 8, 8), GPT_KIB / 8));
    cr_expect(eq(sz, bucket_kib(vote, GPT_WEIGHTS / 2, 8, 8), GPT_KIB / 16));
}

Test(buckets, of_a_compressor_depend_on_no_host_and_stay_for_a_small_model)
{
    cr_expect(eq(sz, bucket_kib(topk, GPT_WEIGHTS, 8, 1), GPT_KIB / 8));
    cr_expect(eq(sz, bucket_kib(topk, GPT_WEIGHTS, 8, 8), GPT_KIB / 8));
    cr_expect(eq(sz, bucket_kib(topk, 1 << 20, 32, 32), 1024));
}

Test(buckets, of_zero_on_virtual_ranks_depend_on_no_host)
{
    cr_expect(eq(sz, bucket_kib("--zero true --ranks 8", GPT_WEIGHTS, 8, 1), 2048));
    cr_expect(eq(sz, bucket_kib("--zero true --ranks 8", GPT_WEIGHTS, 8, 3), 2048));
}

static double seconds_of(const char *exchange, const tally_network *net, size_t weights,
                         size_t kib)
{
    const size_t buckets = tally_divide_up(weights * sizeof(tally_real), kib * 1024);
    const exchange_job job = {
        .network = net, .values = weights / buckets, .buckets = buckets};
    exchange_cost cost;

    must(exchange_cost_of(exchange, &job, &cost));
    return cost.transfer.seconds;
}

/* The costs per message are those of the simulator and of TCP. */
static void expect_faster_vote(size_t weights, int ranks, int hosts)
{
    static const double gbits[] = {1, 10, 25, 100}, gaps[] = {2e-6, 10e-6};
    const size_t of_vote = bucket_kib(vote, weights, ranks, hosts),
                 of_fp32 = bucket_kib(fp32, weights, ranks, hosts);

    for (size_t k = 0; k < 2 * (sizeof gbits / sizeof *gbits); k++) {
        const tally_link_cost link = {25e-6, 8e-9 / gbits[k / 2], gaps[k % 2]};
        const tally_network net = {
            ranks, hosts, 1, {{0.5e-6, 1e-10, 0.1e-6}, link, link},
               .known = true
        };
        const double voted = seconds_of("vote", &net, weights, of_vote),
                     summed = seconds_of("allreduce", &net, weights, of_fp32);

        cr_expect(
            voted <= summed,
            "%zu weights, %d ranks, %d hosts, %g Gbit/s, gap %g: %g s against %g s",
            weights, ranks, hosts, gbits[k / 2], link.gap, voted, summed);
    }
}

Test(buckets, make_the_vote_no_slower_than_fp32_up_to_4096_ranks)
{
    static const size_t weights[] = {300000, GPT_WEIGHTS, 1000000000};
    static const int ranks[] = {2, 16, 100, 1024, 3000, 4096},
                     per_host[] = {1, 2, 7, 16, 64, 128};

    for (size_t w = 0; w < sizeof weights / sizeof *weights; w++)
        for (size_t n = 0; n < sizeof ranks / sizeof *ranks; n++)
            for (size_t m = 0; m < sizeof per_host / sizeof *per_host; m++)
                expect_faster_vote(weights[w], ranks[n],
                                   (ranks[n] + per_host[m] - 1) / per_host[m]);
}
