/* padded.c — removes the padding from rows of token ids. */

#include "data/labeled/padded.h"

#include "base/scalar.h"

/* Enough for a usual batch of sentences in one pass. */
enum { MICRO_BATCH_TOKENS = 2048 };

size_t tally_padded_length(const tally_real *row, size_t width)
{
    size_t n = 1;

    while (n < width && !(row[n] < 0))
        n++;
    return n;
}

size_t tally_padded_capacity(size_t width, size_t batch)
{
    return tally_max(width, tally_min(batch * width, MICRO_BATCH_TOKENS));
}

tally_status tally_unpadded_fetch(tally_unpadded *u, const tally_source *source,
                                  tally_split split, const uint64_t *rows, size_t n)
{
    size_t used = 0;

    u->tokens.n = u->starts.n = u->labels.n = 0;
    size_t *start = tally_strbuf_extend(&u->starts, (n + 1) * sizeof *start);
    int32_t *label = tally_strbuf_extend(&u->labels, (n + 1) * sizeof *label);

    if (!start || !label) return TALLY_FAIL(MEMORY, "no memory for %zu texts", n);
    for (size_t i = 0; i < n; i++) {
        tally_real *row =
            tally_strbuf_extend(&u->tokens, source->features * sizeof *row);

        if (!row) return tally_strbuf_status(&u->tokens);
        TALLY_TRY(source->ops->fetch(source, split, &rows[i], 1, row, &label[i]));
        start[i] = used;
        used += tally_padded_length(row, source->features);
        u->tokens.n = used * sizeof *row;
    }
    start[n] = used;
    return TALLY_OK;
}

void tally_unpadded_close(tally_unpadded *u)
{
    tally_strbuf_close(&u->tokens);
    tally_strbuf_close(&u->starts);
    tally_strbuf_close(&u->labels);
}
