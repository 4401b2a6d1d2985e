/* sequences.c — the examples of a source whose samples are token sequences. */

#include "data/sequences.h"

#include "base/declaration.h"

#include <assert.h>

const tally_sequences *tally_sequences_of(const tally_source *s)
{
    return s->ops && tally_provides(&s->ops->about, NULL, "sequences") ? s->inner
                                                                       : NULL;
}

tally_span tally_sequence_at(const tally_source *s, tally_split split, uint64_t row)
{
    const tally_sequences *q = s->inner;
    const uint64_t *start = q->start + row + (split == TALLY_TEST ? s->train_count : 0);

    assert(row < (split == TALLY_TEST ? s->test_count : s->train_count));
    return (tally_span){(size_t)start[0], (size_t)(start[1] - start[0])};
}

size_t tally_sequences_counted(const tally_source *s, tally_split split,
                               const uint64_t *rows, size_t n)
{
    const uint32_t *token = ((const tally_sequences *)s->inner)->token;
    size_t counted = 0;

    for (size_t i = 0; i < n; i++) {
        const tally_span example = tally_sequence_at(s, split, rows[i]);

        for (size_t k = 1; k < example.count; k++)
            counted += (token[example.first + k] & TALLY_COUNTED) != 0;
    }
    return counted;
}
