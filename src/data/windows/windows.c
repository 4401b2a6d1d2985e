/* windows.c — samples that are windows of a stream of tokens. */

#include "data/windows/windows.h"

#include "base/scalar.h"
#include "data/blocks/extents.h"
#include "data/blocks/hosts.h"
#include "data/source.h"
#include "data/text/text.h"

void tally_windows_begin(tally_windows of[3], uint64_t length, uint64_t stride)
{
    for (size_t i = 0; i < 3; i++) {
        of[i].length = length ? (size_t)length : TALLY_TEXT_LENGTH;
        of[i].stride = i == TALLY_TRAIN && stride ? (size_t)stride : of[i].length;
    }
}

/* The samples in so many tokens. */
static uint64_t count_samples(const tally_windows *w, uint64_t tokens)
{
    return tokens > w->length ? (tokens - w->length - 1) / w->stride + 1 : 0;
}

static size_t tokens_of(const tally_windows *w, size_t samples)
{
    return (samples - 1) * w->stride + w->length + 1;
}

static uint32_t token_at(const void *at, size_t width, size_t i)
{
    if (width == 1) return ((const uint8_t *)at)[i];
    return width == 2 ? ((const uint16_t *)at)[i] : ((const uint32_t *)at)[i];
}

tally_status tally_windows_write(const tally_windows *w, const tally_tokens *t,
                                 tally_block_array tokens, size_t width,
                                 tally_unit_writer *to, tally_window_counts *c)
{
    const size_t per_block = tally_divide_up(
        tally_max(w->input.block_bytes / width, 4 * w->length), w->stride);
    size_t largest = 0;

    c->tokens = tokens.bytes / width;
    c->samples = count_samples(w, c->tokens);
    c->labels = c->samples ? tokens_of(w, c->samples) - 1 : 0;
    c->hash = XXH3_64bits(tokens.at, tokens.bytes);
    for (size_t i = 0; i < tokens.bytes / width; i++)
        largest = tally_max(largest, token_at(tokens.at, width, i));
    c->largest = largest;
    for (size_t i = 1; t->count && i <= c->labels; i++)
        c->label_bytes += tally_token_text(t, token_at(tokens.at, width, i)).n;
    for (size_t first = 0; first < c->samples; first += per_block) {
        const size_t rows = tally_min(per_block, c->samples - first),
                     offset = first * w->stride * width;
        const tally_block_array block = {(const char *)tokens.at + offset,
                                         tokens_of(w, rows) * width, tokens.in_place,
                                         tokens.offset + offset};

        TALLY_TRY(tally_unit_add_block(to, rows, &block, 1));
    }
    return TALLY_OK;
}

void tally_window_counts_add(tally_window_counts *c, const tally_window_counts *more)
{
    c->tokens += more->tokens;
    c->samples += more->samples;
    c->labels += more->labels;
    c->label_bytes += more->label_bytes;
    c->largest = tally_max(c->largest, more->largest);
    c->bytes += more->bytes;

    c->hash =
        XXH3_64bits_withSeed(&more->hash, sizeof more->hash, c->hash + c->samples);
}

static void add_units(const void *context, void *sum)
{
    const tally_store_index *index = context;

    for (size_t i = 0; i < index->own_units; i++)
        tally_window_counts_add(
            sum, (const void *)index->unit[index->first_own + i].summary.at);
}

tally_status tally_windows_prepare(tally_source *s, tally_split split,
                                   tally_store_input how)
{
    tally_windows *w = (tally_windows *)s->inner + split;
    const uint64_t sizes[] = {w->length, w->stride};

    how.settings = XXH3_64bits_withSeed(sizes, sizeof sizes, how.settings);
    TALLY_TRY(tally_input_prepare(&w->input, how));
    w->store = w->input.store;
    w->counts.hash = s->hash;
    TALLY_TRY(tally_hosts_in_turn("token counts", &w->counts, sizeof w->counts,
                                  add_units, tally_store_index_of(w->store)));
    s->hash = w->counts.hash;
    return TALLY_OK;
}

tally_status tally_windows_publish(tally_source *s)
{
    const tally_windows *of = s->inner;

    s->features = s->labels = of->length;
    s->overlaps = of[TALLY_TRAIN].stride < of->length;
    s->train_count = of[TALLY_TRAIN].counts.samples;
    s->validate_count = of[TALLY_VALIDATE].counts.samples;
    s->test_count = of[TALLY_TEST].counts.samples;
    for (tally_split i = 0; i < 3; i++) {
        const tally_window_counts *c = &of[i].counts;

        s->label_bytes[i] = c->labels ? (double)c->label_bytes / (double)c->labels : 0;
        TALLY_TRY(
            tally_source_add_row_extents(s, i, of[i].store, of[i].first, c->samples));
    }
    if (!s->validate_count)
        s->label_bytes[TALLY_VALIDATE] = s->label_bytes[TALLY_TRAIN];
    return TALLY_OK;
}

tally_status tally_windows_fetch(const tally_source *s, tally_split split,
                                 const uint64_t *rows, size_t n, tally_real *x,
                                 int32_t *label)
{
    const tally_windows *w =
        (const tally_windows *)s->inner +
        (split == TALLY_VALIDATE && !s->validate_count ? TALLY_TRAIN : split);
    tally_cursor c = {0};
    size_t largest = 0;

    TALLY_TRY(tally_source_check_rows(s, rows, n, w->counts.samples));
    for (size_t i = 0; i < n; i++, x += w->length, label += w->length) {
        TALLY_TRY(tally_store_seek(w->store, w->first + rows[i], &c));
        const size_t width = c.array->bytes / tokens_of(w, c.rows);

        for (size_t k = 0; k <= w->length; k++) {
            const uint32_t token = token_at(c.array->at, width, c.row * w->stride + k);

            if (k < w->length) x[k] = (tally_real)token;
            if (k > 0) label[k - 1] = (int32_t)token;
            largest = tally_max(largest, token);
        }
    }
    if (largest < s->classes) return TALLY_OK;
    return TALLY_FAIL(
        FILE, "data %s has changed during the run: token %zu is outside the vocabulary",
        s->ops->about.name, largest);
}
