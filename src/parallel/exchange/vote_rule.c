/* vote_rule.c — an aggregation rule in place of the vote's majority.
 *
 *     a_i = sign(rule(s_1,i, ..., s_n,i))     s: the ballots as +1 or -1, and 0 for an abstention
 *
 * A result of zero or NaN is a tie.  Messages and error feedback are those of the vote. */

#include "parallel/exchange/vote_rule.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "kernels/bits/bits.h"
#include "parallel/plugin/context.h"

bool vote_rule_is_selected(const char *aggregate)
{
    return aggregate &&
           !tally_spec_provides(&tally_aggregate_family, aggregate, "plain_mean");
}

tally_status vote_rule_open(vote_rule *r, tally_exchange *x, size_t voters,
                            size_t words, tally_arena *arena)
{
    TALLY_TRY(tally_aggregate_open(&x->aggregator, x->aggregate, x->layout, voters, 1,
                                   x->seed));
    if (x->aggregator.ops->sums || x->aggregator.ops->remember)
        return TALLY_FAIL(OPTION, "exchange vote: aggregate %s needs whole vectors",
                          x->aggregator.ops->about.name);
    r->result =
        tally_arena_allocate(arena, 64 * words * (voters + 1), sizeof *r->result);
    r->rows = tally_arena_allocate(arena, voters, sizeof *r->rows);
    TALLY_TRY(tally_arena_check(arena, "the ballots of %zu voters", voters));
    for (size_t q = 0; q < voters; q++)
        r->rows[q] = r->result + 64 * words * (q + 1);
    return plugin_attach_aggregate(&x->aggregator,
                                   (plugin_context){x, x->comm, x->layout});
}

static void invert(const uint64_t *from, size_t words, uint64_t *to)
{
    for (size_t i = 0; i < words; i++)
        to[i] = ~from[i];
}

tally_status vote_rule_count(const vote_rule *r, tally_exchange *x, vote_ballots b,
                             uint64_t *minus, uint64_t *tie)
{
    const size_t words = b.words.count, first = 64 * b.words.first;

    if (words == 0) return TALLY_OK;
    const tally_span s = {0, tally_min(64 * words, x->layout->length - first)};

    for (size_t q = 0; q < x->aggregator.n; q++) {
        const uint64_t *bits = b.inputs[q];
        const uint64_t *mask = b.planes == VOTE_SIGNS_THEN_MASK ? bits + words : NULL;

        if (b.planes == VOTE_ABSTENTIONS_THEN_SIGNS) {
            invert(bits, words, tie);
            mask = tie;
            bits += words;
        }
        tally_bits_expand(bits, mask, s, 1, r->rows[q]);
    }
    TALLY_TRY(tally_aggregate_combine(
        &x->aggregator, (tally_rows){x->aggregator.n, first, s.count, b.step, r->rows},
        r->result));
    tally_bits_pack_masked(r->result, s, minus, tie);
    invert(tie, words, tie);
    return TALLY_OK;
}
