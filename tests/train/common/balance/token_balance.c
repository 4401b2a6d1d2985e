#include "train/common/balance/token_balance.h"

#include "data/sequences.h"
#include "data/source.h"
#include "data/units/ragged.h"
#include "support/expect.h"

#include <math.h>

enum { TEXTS = 1301, BATCH = 8 };

static const tally_source_ops ops = {
    .about = {.name = "texts", .brings = "provides sequences"}
};

/* Their lengths are exponential, as those of chats roughly are. */
static tally_status write_texts(void *context, size_t unit, void *workspace,
                                tally_unit_writer *to)
{
    static const uint32_t tokens[2048];
    TALLY_SCOPED_RAGGED_WRITER rows = {to, 1 << 16};
    uint64_t *start = context;

    (void)unit, (void)workspace;
    for (size_t i = 0; i < TEXTS; i++) {
        const size_t n = 30 + (size_t)(100 * log(TEXTS / ((double)i + 1)));

        start[i + 1] = start[i] + n;
        tally_strbuf_add(&rows.array[TALLY_RAGGED_IDS], tokens, n * sizeof *tokens);
        TALLY_TRY(tally_ragged_end_row(&rows, 0));
    }
    return tally_ragged_flush(&rows);
}

/* Checks that each step of an epoch keeps its texts.  Returns the tokens of the fullest rank over
 * the mean. */
static double imbalance(int ranks)
{
    static uint64_t start[TEXTS + 1];
    tally_sequences sequences = {.of[TALLY_TRAIN].unit_start = start};
    const tally_store_input input = {
        "texts",          .units = &(tally_unit){.bytes = 1},
        .count = 1,       .build = write_texts,
        .context = start, .transient = true};
    const tally_source source = {
        .ops = &ops, .inner = &sequences, .train_count = TEXTS};
    tally_sampler sampler;
    double fullest = 0, total = 0;

    expect_ok(tally_block_store_open(&sequences.of[TALLY_TRAIN].store, &input));
    expect_ok(tally_sampler_open(&sampler, &source, 5, 20, BATCH, ranks));
    for (uint64_t step = 0; step < tally_sampler_steps(&sampler); step++) {
        int surplus[TEXTS] = {0}, wrong = 0;
        double max = 0;

        for (int r = 0; r < ranks; r++) {
            TALLY_SCOPED_ARENA memory = {0};
            token_balance b = {&source, &sampler, NULL, r};
            uint64_t plain[BATCH], rows[BATCH] = {0};
            const size_t count = tally_sampler_train(&sampler, step, r, plain);
            double tokens = 0;

            expect_ok(token_balance_open(&b, BATCH, &memory));
            token_balance_rows(&b, step, rows);
            for (size_t i = 0; i < count; i++) {
                surplus[plain[i]]--;
                surplus[rows[i]]++;
                tokens += (double)(start[rows[i] + 1] - start[rows[i]] - 1);
            }
            max = fmax(max, tokens);
            total += tokens;
        }
        for (size_t i = 0; i < TEXTS; i++)
            wrong += surplus[i] != 0;
        cr_assert(eq(int, wrong, 0));
        fullest += max;
    }
    tally_block_store_close(sequences.of[TALLY_TRAIN].store);
    return fullest * ranks / total;
}

Test(token_balance, ranks_get_the_same_texts_in_nearly_equal_parts)
{
    cr_expect(lt(dbl, imbalance(3), 1.03));
    cr_expect(lt(dbl, imbalance(16), 1.04));
    cr_expect(lt(dbl, imbalance(81), 1.12));
}
