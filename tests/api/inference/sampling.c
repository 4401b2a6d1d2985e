/* Temperature, top-k and top-p give the distribution that transformers samples from. */

#include "api/inference/sampling.h"

#include "support/expect.h"

#include <math.h>
#include <string.h>

enum { TOKENS = 5, DRAWS = 20000 };

/* A frequency has a standard deviation of at most 0.5 / sqrt(DRAWS) = 0.0035. */
static void expect_frequencies(tally_completion o, const double wanted[TOKENS])
{
    static const double given[TOKENS] = {0.1, 0.4, 0.05, 0.3, 0.15};
    double count[TOKENS] = {0};

    for (uint64_t t = 0; t < DRAWS; t++) {
        tally_real p[TOKENS], scratch[TOKENS];

        for (size_t i = 0; i < TOKENS; i++)
            p[i] = (tally_real)given[i];
        count[tally_sample_token(&o, t, p, TOKENS, 1, scratch)]++;
    }
    for (size_t i = 0; i < TOKENS; i++)
        cr_expect(fabs(count[i] / DRAWS - wanted[i]) <= (wanted[i] > 0 ? 0.015 : 0),
                  "token %zu: %g, not %g", i, count[i] / DRAWS, wanted[i]);
}

Test(sampling, top_p_keeps_the_fewest_tokens_that_reach_it)
{
    tally_completion o = {.generation.temperature = 1, .top_p = 0.75};

    expect_frequencies(o, (double[]){0, 0.4 / 0.85, 0, 0.3 / 0.85, 0.15 / 0.85});
    o.top_p = 0.01;
    expect_frequencies(o, (double[]){0, 1, 0, 0, 0});
    o.top_p = 1;
    expect_frequencies(o, (double[]){0.1, 0.4, 0.05, 0.3, 0.15});
}

Test(sampling, top_p_comes_after_temperature_and_top_k)
{
    const tally_completion colder = {.generation.temperature = 0.5, .top_p = 0.75};
    const tally_completion fewer = {
        .generation = {.temperature = 1, .top_k = 3},
          .top_p = 0.75
    };

    expect_frequencies(colder, (double[]){0, 0.64, 0, 0.36, 0});
    expect_frequencies(fewer, (double[]){0, 4.0 / 7, 0, 3.0 / 7, 0});
}
