/* rows.c — the fingerprints of a source's rows.
 *
 * They cover what the model gets.  A run that builds on another reads its data with that run's schema, so a
 * sample has the same fingerprint in any file, format and position. */

#include "data/split/rows.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "data/holdout.h"
#include "data/image/pictures.h"
#include "data/sequences.h"
#include "data/sparse_rows.h"
#include "data/split/renumbered.h"

#include <stdlib.h>

static const double max_dense_values = 0x1p28;

static bool is_dense(const tally_source *s)
{
    return !tally_sequences_of(s) && !tally_sparse_source_of(s) &&
           !tally_source_is_pictures(s);
}

bool tally_source_has_fingerprints(const tally_source *s)
{
    return s->ops &&
           (!is_dense(s) || (s->labels <= 1 && !(s->label_bytes[TALLY_TRAIN] > 0) &&
                             !tally_provides(&s->ops->about, NULL, "graph_nodes")));
}

bool tally_source_fits_record(const tally_source *s)
{
    return s->train_count <= TALLY_RECORDED_SAMPLES_MAX &&
           (!is_dense(s) ||
            (double)s->train_count * (double)s->features <= max_dense_values);
}

/* ---- one row ---- */

typedef struct reader {
    const tally_source *source;
    tally_split split;
    tally_real *dense;
    tally_sparse_batch sparse;
    tally_strbuf tokens;
} reader;

static void close_reader(reader *r)
{
    free(r->dense);
    tally_sparse_batch_close(&r->sparse);
    tally_strbuf_close(&r->tokens);
}

static tally_status mark_sequence(reader *r, tally_marked_row *m)
{
    tally_sequence example;

    TALLY_TRY(tally_sequence_read(r->source, r->split, m->row, &example));
    r->tokens.n = 0;
    uint32_t *token = tally_strbuf_extend(&r->tokens, example.count * sizeof *token);

    TALLY_TRY(tally_strbuf_status(&r->tokens));
    for (size_t i = 0; i < example.count; i++)
        token[i] = example.token[i] & ~TALLY_COUNTED;
    m->fingerprint = tally_fingerprint(token, r->tokens.n, 0);
    return TALLY_OK;
}

/* The entries may come in any order. */
static tally_status mark_sparse(reader *r, tally_marked_row *m)
{
    const tally_sparse_batch *x = &r->sparse;
    uint64_t sum = 0;

    TALLY_TRY(
        tally_sparse_fetch(r->source, r->split, &m->row, 1, &r->sparse, &m->label));
    for (size_t k = 0; k < x->entries; k++)
        sum += tally_fingerprint(&x->value[k], sizeof *x->value, x->index[k]);
    m->fingerprint = tally_fingerprint(&sum, sizeof sum, 0);
    return TALLY_OK;
}

static tally_status mark_image(reader *r, tally_marked_row *m)
{
    uint64_t row, hash;

    row = *tally_original_rows(r->source, r->split, &m->row, 1, &row);
    TALLY_TRY(tally_pictures_hash(r->source, r->split, row, &hash, &m->label));
    m->fingerprint = tally_fingerprint(&hash, sizeof hash, 0);
    return TALLY_OK;
}

/* The padding of a text depends on the other texts. */
static tally_status mark_dense(reader *r, tally_marked_row *m)
{
    const tally_source *s = r->source;
    const bool is_padded = !s->shape[0] && s->shape[2];
    size_t n = s->features;

    TALLY_TRY(s->ops->fetch(s, r->split, &m->row, 1, r->dense, &m->label));
    while (is_padded && n > 0 && r->dense[n - 1] < 0)
        n--;
    m->fingerprint = tally_fingerprint(r->dense, n * sizeof *r->dense, 0);
    return TALLY_OK;
}

/* ---- all rows ---- */

static uint64_t hash_position(const tally_source *s, tally_split split,
                              const tally_marked_row *m)
{
    uint64_t original;
    const uint64_t facts[] = {*tally_original_rows(s, split, &m->row, 1, &original),
                              (uint64_t)m->label};

    return tally_fingerprint(facts, sizeof facts, m->fingerprint);
}

tally_status tally_marked_rows_read(tally_marked_rows *m, const tally_source *s,
                                    tally_split split)
{
    const size_t counts[] = {[TALLY_TRAIN] = s->train_count,
                             [TALLY_VALIDATE] = s->validate_count,
                             [TALLY_TEST] = s->test_count};
    tally_status (*const mark)(reader *, tally_marked_row *) =
        tally_sequences_of(s)         ? mark_sequence
        : tally_sparse_source_of(s)   ? mark_sparse
        : tally_source_is_pictures(s) ? mark_image
                                      : mark_dense;
    __attribute__((cleanup(close_reader)))
    reader r = {s, split,
                tally_allocate(mark == mark_dense ? s->features : 0, sizeof *r.dense)};

    *m = (tally_marked_rows){tally_allocate(counts[split], sizeof *m->at),
                             counts[split]};
    if (!m->at || !r.dense)
        return TALLY_FAIL(MEMORY, "no memory for the hashes of %zu samples", m->count);
    for (size_t i = 0; i < m->count; i++) {
        m->at[i] = (tally_marked_row){.row = i};
        TALLY_TRY(mark(&r, &m->at[i]));
        if (!tally_source_has_classes(s)) m->at[i].label = 0;
        m->order ^= hash_position(s, split, &m->at[i]);
    }
    return TALLY_OK;
}

void tally_marked_rows_close(tally_marked_rows *m)
{
    free(m->at);
    *m = (tally_marked_rows){0};
}
