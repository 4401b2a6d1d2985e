/* sequences.c — the examples of a source whose samples are token sequences. */

#include "data/sequences.h"

#include "base/declaration.h"
#include "data/holdout.h"
#include "data/pairs.h"
#include "data/split/renumbered.h"
#include "data/units/ragged.h"

#include <assert.h>

const tally_sequences *tally_sequences_of(const tally_source *s)
{
    return s->ops && tally_provides(&s->ops->about, NULL, "sequences") ? s->inner
                                                                       : NULL;
}

const tally_token_sums *tally_token_sums_of(const tally_source *s)
{
    const tally_sequences *q = tally_sequences_of(s);
    const tally_token_sums *sums =
        q                                                                 ? &q->sums
        : s->ops && tally_provides(&s->ops->about, NULL, "labeled_texts") ? s->inner
                                                                          : NULL;

    return sums && sums->counted > 0 ? sums : NULL;
}

tally_status tally_sequence_read(const tally_source *s, tally_split split, uint64_t row,
                                 tally_sequence *example)
{
    const tally_sequences *q = s->inner;
    const tally_split stored =
        split == TALLY_VALIDATE && !s->validate_count ? TALLY_TRAIN : split;
    const tally_sequence_split *p = &q->of[stored];
    tally_cursor *c = &(tally_cursor){0};

    assert(row < tally_stored_span(s, split).count);
    TALLY_TRY(tally_store_seek(
        p->store, *tally_original_rows(s, stored, &row, 1, &(uint64_t){0}), c));
    const tally_span span = tally_ragged_row(c);
    const uint64_t *start = c->array[TALLY_RAGGED_STARTS].at;

    *example =
        (tally_sequence){(const uint32_t *)c->array[TALLY_RAGGED_IDS].at + span.first,
                         span.count, p->first + p->unit_start[c->unit] + start[c->row]};
    return TALLY_OK;
}

tally_span tally_sequence_at(const tally_source *s, tally_split split, uint64_t row)
{
    tally_sequence example = {0};

    if (tally_sequence_read(s, split, row, &example)) return (tally_span){0, 2};
    return (tally_span){example.first, example.count};
}

tally_split tally_stored_split_of(const tally_source *s, uint64_t example)
{
    if (example < s->train_count) return TALLY_TRAIN;
    return example < s->train_count + s->test_count ? TALLY_TEST : TALLY_VALIDATE;
}

size_t tally_sequences_counted(const tally_source *s, tally_split split,
                               const uint64_t *rows, size_t n)
{
    tally_sequence example = {0};
    size_t counted = 0;

    if (((const tally_sequences *)s->inner)->are_pairs) return n;
    for (size_t i = 0; i < n && !tally_sequence_read(s, split, rows[i], &example); i++)
        for (size_t k = 1; k < example.count; k++)
            counted += (example.token[k] & TALLY_COUNTED) != 0;
    return counted;
}

tally_status tally_sequences_check(const tally_source *s, tally_split split,
                                   const uint64_t *rows, size_t n)
{
    tally_sequence example = {0};

    for (size_t i = 0; i < n; i++)
        TALLY_TRY(tally_sequence_read(s, split, rows[i], &example));
    return TALLY_OK;
}

bool tally_source_has_pairs(const tally_source *s)
{
    const tally_sequences *q = tally_sequences_of(s);

    return q && q->are_pairs;
}
