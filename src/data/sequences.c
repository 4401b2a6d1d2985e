/* sequences.c — the examples of a source whose samples are token sequences. */

#include "data/sequences.h"

#include "base/declaration.h"
#include "data/holdout.h"
#include "data/pairs.h"

#include <assert.h>

const tally_sequences *tally_sequences_of(const tally_source *s)
{
    return s->ops && tally_provides(&s->ops->about, NULL, "sequences") ? s->inner
                                                                       : NULL;
}

tally_span tally_sequence_at(const tally_source *s, tally_split split, uint64_t row)
{
    const tally_sequences *q = s->inner;
    const uint64_t *start = q->start + row + tally_stored_span(s, split).first;

    assert(row < tally_stored_span(s, split).count);
    return (tally_span){(size_t)start[0], (size_t)(start[1] - start[0])};
}

size_t tally_sequences_counted(const tally_source *s, tally_split split,
                               const uint64_t *rows, size_t n)
{
    const uint32_t *token = ((const tally_sequences *)s->inner)->token;
    size_t counted = 0;

    for (size_t i = 0; i < n; i++) {
        const tally_span example = tally_sequence_at(s, split, rows[i]);
        size_t own = 0;
        uint32_t flags = 0;

        for (size_t k = 1; k < example.count; k++) {
            own += (token[example.first + k] & TALLY_COUNTED) != 0;
            flags |= token[example.first + k];
        }
        counted += flags & TALLY_RESTARTS ? 1 : own;
    }
    return counted;
}

bool tally_source_has_pairs(const tally_source *s)
{
    const tally_sequences *q = tally_sequences_of(s);

    for (uint64_t k = 0; q && s->train_count && k < q->start[1]; k++)
        if (q->token[k] & TALLY_RESTARTS) return true;
    return false;
}
