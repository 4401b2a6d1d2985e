/* vote_coins.c — random signs for the zeros and ties of a vote.
 *
 * With an even number of ranks nearly every word has a tie, so the numbers are drawn in vectors. */

#include "parallel/exchange/vote_coins.h"

#include "base/scalar.h"
#include "kernels/machine/isa.h"

enum { BLOCK = 32 }; /* words */

typedef typeof(tally_random_run) random_run;
random_run tally_random_run_avx2, tally_random_run_avx512;

void vote_coins_toss(vote_coins coins, tally_span words, const uint64_t *mask,
                     bool inverted, uint64_t *bits)
{
    static random_run *const runs[] = TALLY_EACH_ISA(tally_random_run);
    random_run *const draw = runs[tally_isa_used()];
    const uint64_t flip = inverted ? UINT64_MAX : 0;
    const bool repeats = coins.is_antithetic && coins.step % 2 == 1;
    const uint64_t invert = repeats ? UINT64_MAX : 0;

    for (size_t at = 0; at < words.count; at += BLOCK) {
        const size_t n = tally_min(BLOCK, words.count - at);
        uint64_t random[BLOCK], any = 0;

        for (size_t i = 0; i < n; i++)
            any |= mask[at + i] ^ flip;
        if (!any) continue;
        draw(coins.seed, coins.purpose, coins.step - repeats, words.first + at, n,
             random);
        for (size_t i = 0; i < n; i++)
            bits[at + i] |= (mask[at + i] ^ flip) & (random[i] ^ invert);
    }
}
