/* holdout.c — the size of a held-out validation set, and its stratification.
 *
 *     quota[c] = count rows[c] / rows, rounded by largest remainder
 *
 * The sampler holds out the end of a keyed permutation and keeps no table.  To stratify,
 * each held-out row beyond its class's quota swaps its number with a training row of a
 * class that is short.  Only these pairs are stored, about sqrt(count classes) of them.
 * The last sample of a class stays in the training set. */

#include "data/holdout.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "base/text.h"
#include "data/source.h"
#include "data/sparse_rows.h"
#include "data/split/renumbered.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { CHUNK = 64 }; /* rows of one fetch */

/* ---- the size ---- */

tally_status tally_holdout_parse(const char *text, double *size)
{
    size_t length = strlen(text);
    bool percent = length > 0 && text[length - 1] == '%';
    char number[64];
    uint64_t count;

    *size = (double)NAN;
    if (strcmp(text, "auto") == 0) return TALLY_OK;
    if (tally_text_count(text, &count)) {
        *size = (double)count;
        return TALLY_OK;
    }
    snprintf(number, sizeof number, "%.*s", (int)(length - percent), text);
    if (length < sizeof number && tally_text_real(number, size)) {
        if (percent) *size /= 100;
        if (*size >= 0 && *size < 1) return TALLY_OK;
    }
    return TALLY_FAIL(OPTION,
                      "validate=%s is not a number of samples such as 200, a fraction "
                      "below 1 such as 0.1, or auto",
                      text);
}

double tally_holdout_default(const tally_source *s)
{
    bool tiny = s->train_count < TALLY_HOLDOUT_ROWS_LEAST;

    return tiny || s->validate_count || s->overlaps ? 0 : 0.1;
}

uint64_t tally_holdout_count(double size, uint64_t rows)
{
    if (size > 0 && size < 1) size = fmax(1, round(size * (double)rows));
    return size < 0x1p64 ? (uint64_t)size : UINT64_MAX;
}

const tally_split tally_stored_splits[] = {TALLY_TRAIN, TALLY_TEST, TALLY_VALIDATE};

tally_span tally_stored_span(const tally_source *s, tally_split split)
{
    if (split == TALLY_TEST) return (tally_span){s->train_count, s->test_count};
    if (split == TALLY_TRAIN || !s->validate_count)
        return (tally_span){0, s->train_count};
    return (tally_span){s->train_count + s->test_count, s->validate_count};
}

/* ---- labels ---- */

bool tally_source_has_classes(const tally_source *s)
{
    return s->classes > 1 && s->labels <= 1 && !(s->label_bytes[TALLY_TRAIN] > 0);
}

tally_status tally_source_labels(const tally_source *s, tally_split split,
                                 const uint64_t *rows, size_t n, int32_t *label)
{
    TALLY_SCOPED tally_real *x =
        tally_allocate(tally_sparse_source_of(s) ? 0 : CHUNK * s->features, sizeof *x);
    uint64_t chunk[CHUNK];

    if (!x) return TALLY_FAIL(MEMORY, "no memory to read labels");
    for (size_t first = 0; first < n; first += CHUNK) {
        size_t count = tally_min(n - first, CHUNK);

        for (size_t i = 0; i < count; i++)
            chunk[i] = rows ? rows[first + i] : first + i;
        TALLY_TRY(tally_fetch_labels(s, split, chunk, count, x, label + first));
    }
    return TALLY_OK;
}

/* ---- choosing the rows ---- */

void tally_strata_set_quotas(tally_stratum *of, size_t classes, uint64_t rows,
                             uint64_t count)
{
    uint64_t left = count;

    for (tally_stratum *c = of; c < of + classes; c++) {
        double share = (double)c->rows * (double)count / (double)rows;

        c->quota = (uint64_t)share;
        c->owed = share - (double)c->quota;
        left -= c->quota;
    }
    for (; left > 0; left--) {
        tally_stratum *next = NULL;

        for (tally_stratum *c = of; c < of + classes; c++)
            if (c->quota + 1 < c->rows && (!next || c->owed > next->owed)) next = c;
        if (!next) return;
        next->quota++;
        next->owed--;
    }
}

bool tally_stratum_admit(tally_stratum *c)
{
    if (c->quota == 0) return false;
    c->quota--;
    return true;
}

/* Returns their number, at most twice the held-out rows. */
static size_t choose_swaps(tally_row_swap *swaps, const tally_sampler *p,
                           const int32_t *label, tally_stratum *of)
{
    size_t surplus = 0, count = 0;
    uint64_t row;

    for (uint64_t i = 0; i < p->validate_count; i++) {
        tally_sampler_rows(p, TALLY_VALIDATE, 0, i, 1, &row);
        if (!tally_stratum_admit(&of[label[row]]))
            swaps[2 * surplus++] = (tally_row_swap){.row = row, .split = TALLY_TRAIN};
    }
    for (uint64_t i = 0; i < p->train_count && count < 2 * surplus; i++) {
        tally_sampler_rows(p, TALLY_TRAIN, 0, i, 1, &row);
        if (!tally_stratum_admit(&of[label[row]])) continue;
        swaps[count].becomes = row;
        swaps[count + 1] = (tally_row_swap){row, swaps[count].row, TALLY_TRAIN};
        count += 2;
    }
    return count;
}

tally_status tally_source_stratify(tally_source *s, uint64_t seed, double size)
{
    if (!tally_source_has_classes(s) || !(size > 0 && size < 1)) return TALLY_OK;
    const uint64_t count = tally_holdout_count(size, s->train_count);
    TALLY_SCOPED int32_t *label = tally_allocate(s->train_count, sizeof *label);
    TALLY_SCOPED tally_stratum *of = tally_allocate(s->classes, sizeof *of);
    tally_sampler sampler;

    TALLY_TRY(tally_sampler_open(&sampler, s, seed, count, 1, 1));
    if (!label || !of)
        return TALLY_FAIL(MEMORY, "no memory for %zu labels", s->train_count);
    TALLY_TRY(tally_source_labels(s, TALLY_TRAIN, NULL, s->train_count, label));
    for (size_t i = 0; i < s->train_count; i++)
        of[label[i]].rows++;
    tally_strata_set_quotas(of, s->classes, s->train_count, count);
    TALLY_SCOPED tally_row_swap *swaps = tally_allocate(2 * count, sizeof *swaps);

    if (!swaps) return TALLY_FAIL(MEMORY, "no memory for a stratified validation set");
    return tally_source_renumber(s, swaps, choose_swaps(swaps, &sampler, label, of));
}
