/* continued.c — the split of a source that shares samples with an earlier run.
 *
 *     trained on before     training
 *     held out before       validation
 *     new                   validation for a stratified share of them, else training
 *     new or edited         training
 *
 * Duplicates stay together.  A sample that has moved from the training set into the source's own validation or
 * test set is omitted there, as is any trained sample in a set that is new to an evaluation. */

#include "data/split/continued.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "data/compare.h"
#include "data/holdout.h"
#include "data/order/layout.h"
#include "data/source.h"
#include "data/split/renumbered.h"

#include <stdlib.h>
#include <string.h>

static tally_status refuse_memory(const tally_source *s)
{
    return TALLY_FAIL(MEMORY, "no memory to split %zu samples", s->train_count);
}

static void add_swap(tally_strbuf *swaps, tally_split split, uint64_t a, uint64_t b)
{
    const tally_row_swap both[] = {
        {a, b, split},
        {b, a, split}
    };

    tally_strbuf_add(swaps, both, sizeof both);
}

/* ---- the source's own validation and test sets ---- */

/* A duplicate of a present training row has not moved: the user has put it into both sets. */
static void mark_moved(bool *is_omitted, const tally_marked_rows *m,
                       const tally_split_record *earlier,
                       const tally_fingerprints *present)
{
    for (size_t i = 0; i < m->count; i++) {
        const uint64_t fingerprint = m->at[i].fingerprint;

        is_omitted[i] =
            tally_fingerprints_has(&earlier->of[TALLY_TEST], fingerprint) ||
            (tally_fingerprints_has(&earlier->of[TALLY_TRAIN], fingerprint) &&
             !tally_fingerprints_has(present, fingerprint));
    }
}

/* An evaluation scores the run's own set as the run did.  Data with few distinct samples has duplicates in any
 * set, and omitting them would bias the score.  If a set is mostly training data, the user means to score that. */
static void mark_evaluated(bool *is_omitted, const tally_marked_rows *m,
                           const tally_continued_split *c, tally_split split,
                           tally_split_match *match)
{
    size_t trained = 0;

    for (size_t i = 0; i < m->count; i++)
        trained +=
            tally_fingerprints_has(&c->earlier->of[TALLY_TRAIN], m->at[i].fingerprint);
    const bool is_own = match->is_own[split] = m->order == c->summary.order[split];

    if (!is_own && m->order != c->summary.order[TALLY_TRAIN] &&
        tally_duplicates_are_chance(&c->summary, trained, m->count))
        return;
    match->is_trained[split] = !is_own && 2 * trained > m->count;
    if (match->is_trained[split]) return;
    for (size_t i = 0; i < m->count; i++)
        is_omitted[i] = tally_fingerprints_has(
            &c->earlier->of[is_own ? TALLY_TEST : TALLY_TRAIN], m->at[i].fingerprint);
}

/* Returns their number. */
static size_t move_to_end(const bool *is_omitted, size_t rows, tally_split split,
                          tally_strbuf *swaps)
{
    size_t count = 0;

    for (size_t i = 0; i < rows; i++)
        count += is_omitted[i];
    for (size_t i = 0, last = rows; i < rows - count; i++) {
        if (!is_omitted[i]) continue;
        while (is_omitted[last - 1])
            last--;
        add_swap(swaps, split, i, --last);
    }
    return count;
}

static tally_status omit_trained_rows(const tally_source *s,
                                      const tally_continued_split *c,
                                      const tally_marked_rows *training,
                                      uint64_t omitted[3], tally_split_match *match,
                                      tally_strbuf *swaps)
{
    TALLY_SCOPED_FINGERPRINTS present = {0};

    for (size_t i = 0; i < training->count; i++)
        tally_fingerprints_add(&present, training->at[i].fingerprint);
    TALLY_TRY(tally_fingerprints_sort(&present));
    for (tally_split split = TALLY_VALIDATE; split <= TALLY_TEST; split++) {
        TALLY_SCOPED_MARKED_ROWS m = {0};

        TALLY_TRY(tally_marked_rows_read(&m, s, split));
        TALLY_SCOPED bool *is_omitted = tally_allocate(m.count, sizeof *is_omitted);

        if (!is_omitted) return refuse_memory(s);
        if (c->is_evaluation)
            mark_evaluated(is_omitted, &m, c, split, match);
        else
            mark_moved(is_omitted, &m, c->earlier, &present);
        if (split == TALLY_TEST && c->omits_test) memset(is_omitted, true, m.count);
        omitted[split] = move_to_end(is_omitted, m.count, split, swaps);
    }
    return TALLY_OK;
}

/* ---- the training set ---- */

/* A rolling window has lost one end of the earlier rows, and has all its new rows beyond the other end.  Edited
 * rows would lie among the recorded ones, or in the place of an end. */
static bool is_window(const tally_marked_rows *m, const tally_continued_split *c,
                      size_t known, bool grows_at_end)
{
    const tally_marked_row *kept = grows_at_end ? m->at : m->at + m->count - known;
    const uint64_t oldest = grows_at_end ? c->summary.first : c->summary.last,
                   newest = grows_at_end ? c->summary.last : c->summary.first;

    for (size_t i = 0; i < known; i++)
        if (kept[i].fingerprint == oldest ||
            tally_split_record_find(c->earlier, kept[i].fingerprint) ==
                TALLY_UNRECORDED)
            return false;
    return known && kept[grows_at_end ? known - 1 : 0].fingerprint == newest;
}

tally_status tally_split_match_find(tally_split_match *m, const tally_source *s,
                                    const tally_continued_split *c)
{
    TALLY_SCOPED_MARKED_ROWS rows = {0};
    TALLY_SCOPED_FINGERPRINTS trained = {0};
    TALLY_SCOPED_STRBUF swaps = {0};
    uint64_t omitted[3] = {0};

    TALLY_TRY(tally_marked_rows_read(&rows, s, TALLY_TRAIN));
    *m = (tally_split_match){.order = rows.order};
    TALLY_TRY(omit_trained_rows(s, c, &rows, omitted, m, &swaps));
    m->moved = omitted[TALLY_VALIDATE] + omitted[TALLY_TEST];
    for (size_t i = 0; i < rows.count; i++) {
        const int split = tally_split_record_find(c->earlier, rows.at[i].fingerprint);

        if (split == TALLY_TRAIN)
            tally_fingerprints_add(&trained, rows.at[i].fingerprint);
        m->held_out += split == TALLY_VALIDATE;
        m->fresh += split == TALLY_UNRECORDED;
    }
    TALLY_TRY(tally_fingerprints_sort(&trained));
    const size_t found = tally_fingerprints_count(&trained),
                 known = rows.count - m->fresh;

    m->shares_most = 2 * found >= c->summary.trained &&
                     !tally_duplicates_are_chance(&c->summary, known, rows.count);
    m->replaces = m->fresh && found < c->summary.trained &&
                  !is_window(&rows, c, known, true) &&
                  !is_window(&rows, c, known, false);
    return TALLY_OK;
}

/* ---- the validation set ---- */

/* Rows with the same fingerprint. */
typedef struct sample {
    uint64_t rank; /* first: its place in a seeded random order */
    const tally_marked_row *rows;
    size_t count;
    bool was_held_out;
} sample;

typedef struct choice {
    sample *samples; /* those that have not been trained on */
    size_t count;
    bool *is_held_out; /* of each row */
    uint64_t held_out;
} choice;

static int compare_rows(const void *a, const void *b)
{
    const tally_marked_row *x = a, *y = b;
    const int order = tally_compare_uint64(&x->fingerprint, &y->fingerprint);

    return order ? order : tally_compare_uint64(&x->row, &y->row);
}

static void list_untrained(choice *k, tally_marked_rows *m,
                           const tally_continued_split *c)
{
    qsort(m->at, m->count, sizeof *m->at, compare_rows);
    for (size_t first = 0, end = 0; first < m->count; first = end) {
        const uint64_t fingerprint = m->at[first].fingerprint;
        const int split = tally_split_record_find(c->earlier, fingerprint);

        while (end < m->count && m->at[end].fingerprint == fingerprint)
            end++;
        if (split == TALLY_TRAIN) continue;
        k->samples[k->count++] =
            (sample){tally_fingerprint(&fingerprint, sizeof fingerprint, c->seed),
                     m->at + first, end - first, split == TALLY_VALIDATE};
    }
    qsort(k->samples, k->count, sizeof *k->samples, tally_compare_uint64);
}

/* One row stays for training. */
static void hold_out(choice *k, const sample *x, uint64_t rows)
{
    if (k->held_out + x->count >= rows) return;
    for (size_t i = 0; i < x->count; i++)
        k->is_held_out[x->rows[i].row] = true;
    k->held_out += x->count;
}

/* If most of the data is the earlier validation set, the user means to train on it. */
static void keep_earlier(choice *k, uint64_t rows, const tally_continued_split *c)
{
    const uint64_t wanted = tally_holdout_count(c->size, rows);
    const uint64_t most = c->is_new_run && c->size >= 1 ? wanted : rows;
    uint64_t earlier = 0;

    for (const sample *x = k->samples; x < k->samples + k->count; x++)
        earlier += x->was_held_out ? x->count : 0;
    const bool is_most = c->is_new_run && earlier > rows / 2 && earlier / 2 > wanted;

    for (sample *x = k->samples; x < k->samples + k->count; x++) {
        if (is_most) x->was_held_out = false;
        if (x->was_held_out && k->held_out < most) hold_out(k, x, rows);
    }
}

/* At least half of the new samples are trained on. */
static tally_status add_new(choice *k, const tally_source *s, double size)
{
    const size_t classes = tally_source_has_classes(s) ? s->classes : 1;
    TALLY_SCOPED tally_stratum *of = tally_allocate(classes, sizeof *of);
    uint64_t count = 0;

    if (!of) return refuse_memory(s);
    for (const sample *x = k->samples; x < k->samples + k->count; x++) {
        of[x->rows->label].rows += !x->was_held_out;
        count += !x->was_held_out;
    }
    if (!count) return TALLY_OK;
    uint64_t wanted = tally_holdout_count(size, count);

    if (size >= 1) wanted -= tally_min(wanted, k->held_out);
    tally_strata_set_quotas(of, classes, count, tally_min(wanted, count / 2));
    for (const sample *x = k->samples; x < k->samples + k->count; x++)
        if (!x->was_held_out && tally_stratum_admit(&of[x->rows->label]))
            hold_out(k, x, s->train_count);
    return TALLY_OK;
}

/* is_drawn <- whether the sampler will hold out each row. */
static tally_status find_drawn(const tally_source *s, const tally_continued_split *c,
                               bool *is_drawn)
{
    __attribute__((cleanup(order_layout_close))) order_layout layout = {0};
    tally_sampler sampler;
    uint64_t row;

    TALLY_TRY(tally_sampler_open(&sampler, s, c->seed, c->held_out, 1, 1));
    if (c->has_blocks) TALLY_TRY(order_layout_open(&layout, s, &sampler));
    for (uint64_t i = 0; i < c->held_out; i++) {
        if (c->has_blocks)
            row = order_block_row(order_block_at(&layout.of[TALLY_VALIDATE], i), i);
        else
            tally_sampler_rows(&sampler, TALLY_VALIDATE, 0, i, 1, &row);
        is_drawn[row] = true;
    }
    return TALLY_OK;
}

static tally_status choose_held_out(const tally_source *s, tally_marked_rows *m,
                                    tally_continued_split *c, tally_strbuf *swaps)
{
    TALLY_SCOPED sample *samples = tally_allocate(m->count, sizeof *samples);
    TALLY_SCOPED bool *is_held_out = tally_allocate(m->count, sizeof *is_held_out);
    TALLY_SCOPED bool *is_drawn = tally_allocate(m->count, sizeof *is_drawn);
    choice k = {.samples = samples, .is_held_out = is_held_out};

    if (!samples || !is_held_out || !is_drawn) return refuse_memory(s);
    list_untrained(&k, m, c);
    keep_earlier(&k, m->count, c);
    if (c->is_new_run && !c->may_be_edited) TALLY_TRY(add_new(&k, s, c->size));
    c->held_out = k.held_out;
    TALLY_TRY(find_drawn(s, c, is_drawn));
    for (size_t row = 0, other = 0; row < m->count; row++) {
        if (!is_held_out[row] || is_drawn[row]) continue;
        while (is_held_out[other] || !is_drawn[other])
            other++;
        add_swap(swaps, TALLY_TRAIN, row, other++);
    }
    return TALLY_OK;
}

tally_status tally_source_continue_split(tally_source *s, tally_continued_split *c)
{
    TALLY_SCOPED_MARKED_ROWS rows = {0};
    TALLY_SCOPED_STRBUF swaps = {0};

    TALLY_TRY(tally_marked_rows_read(&rows, s, TALLY_TRAIN));
    TALLY_TRY(
        omit_trained_rows(s, c, &rows, c->omitted, &(tally_split_match){0}, &swaps));
    if (c->size > 0) TALLY_TRY(choose_held_out(s, &rows, c, &swaps));
    TALLY_TRY(tally_strbuf_status(&swaps));
    return swaps.n
               ? tally_source_renumber(s, swaps.at, swaps.n / sizeof(tally_row_swap))
               : TALLY_OK;
}
