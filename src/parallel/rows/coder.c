/* coder.c — compresses the values of a row message.
 *
 * The values are cut into pieces, since a compressor is opened for a maximum length.  A piece has
 * either rows or further values, whose magnitudes differ.  A compressed payload is the step, then
 * for each piece its size and its bytes, all aligned to 8. */

#include "parallel/rows/coder.h"

#include "base/declaration.h"
#include "parallel/codec/memory.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { PIECE = 1 << 14, WORD = sizeof(uint64_t) };

static size_t piece_length(size_t width)
{
    return tally_max(PIECE / width, 1) * width;
}

tally_status row_coder_open(row_coder *c, const char *spec, size_t width, uint64_t seed,
                            uint64_t stream)
{
    *c = (row_coder){.width = width};
    if (!spec || tally_spec_provides(&tally_codec_family, spec, "uncompressed"))
        return TALLY_OK;
    c->residual = tally_allocate(piece_length(width), sizeof *c->residual);
    if (!c->residual) return TALLY_FAIL(MEMORY, "no memory to compress rows");
    return tally_codec_open(&c->codec, spec, piece_length(width), seed, stream);
}

void row_coder_close(row_coder *c)
{
    tally_codec_close(&c->codec);
    free(c->scratch.message);
    free(c->residual);
}

/* Advances p, which starts empty, to the next piece of m.  Returns false after the last. */
static bool next_piece(const row_coder *c, const row_message *m, size_t values,
                       tally_piece *p)
{
    const size_t in_rows = m->count * c->width;

    p->first += p->count;
    p->count =
        tally_min((p->first < in_rows ? in_rows : values) - p->first, c->codec.most);
    return p->count > 0;
}

static size_t payload_bound(const row_coder *c, const row_message *m, size_t values)
{
    size_t bytes = WORD;

    for (tally_piece p = {0}; next_piece(c, m, values, &p);)
        bytes += WORD + tally_round_up(tally_codec_bound(&c->codec, p.count), WORD);
    return bytes;
}

/* Copies the residuals of a piece to the workspace, or back. */
static void copy_residual(const row_coder *c, const row_message *m, tally_piece p,
                          const row_feedback *f, bool stores)
{
    const size_t in_rows = m->count * c->width,
                 run = p.first < in_rows ? c->width : p.count;

    for (size_t i = 0, k = p.first / c->width; i < p.count; i += run, k++) {
        tally_real *kept = p.first < in_rows
                               ? f->table + m->row[k] * f->stride * c->width
                               : f->tail + (p.first - in_rows);

        memcpy(stores ? kept : c->residual + i, stores ? c->residual + i : kept,
               run * sizeof *kept);
    }
}

/* to: NULL if the piece is sent uncompressed.  Nothing is kept of values that are not finite. */
static tally_status encode_piece(row_coder *c, row_message *m, tally_piece p,
                                 const row_feedback *f, void *to, size_t *bytes)
{
    tally_real *v = (tally_real *)row_message_payload(m) + p.first;
    const double rate = f->rate > 0 ? f->rate : 1;

    if (f->table) {
        copy_residual(c, m, p, f, false);
        tally_memory_add(c->residual, rate / f->decay, p.count, v);
    }
    if (to) TALLY_TRY(tally_codec_encode(&c->codec, p, v, to, bytes));
    if (!f->table) return TALLY_OK;
    const tally_status status =
        to ? tally_memory_keep(&c->codec, p, to, *bytes, rate, v, c->residual, NULL)
           : TALLY_OK;

    if (status && status != TALLY_FORMAT) return status;
    if (status) tally_error_clear();
    if (status || !to) memset(c->residual, 0, p.count * sizeof *c->residual);
    copy_residual(c, m, p, f, true);
    return TALLY_OK;
}

static tally_status copy_header(const row_message *m, size_t payload, row_buffer *to)
{
    TALLY_TRY(row_buffer_begin(to, m->count, payload));
    memcpy(to->message->row, m->row, m->count * sizeof *m->row);
    to->message->ticket = m->ticket;
    return TALLY_OK;
}

tally_status row_coder_encode(row_coder *c, row_buffer *b, uint64_t step,
                              row_feedback feedback)
{
    if (!c->codec.ops) return TALLY_OK;
    row_message *m = b->message;
    const size_t header = row_message_header_bytes(m->count),
                 values = (m->bytes - header) / sizeof(tally_real),
                 bound = payload_bound(c, m, values);
    tally_piece p = {step};
    size_t bytes = 0;

    if (header + bound >= m->bytes) {
        while (next_piece(c, m, values, &p))
            TALLY_TRY(encode_piece(c, m, p, &feedback, NULL, &bytes));
        return TALLY_OK;
    }
    TALLY_TRY(copy_header(m, bound, &c->scratch));
    const row_buffer coded = c->scratch;
    uint64_t *first = row_message_payload(coded.message), *to = first;

    for (*to++ = step; next_piece(c, m, values, &p);
         to += 1 + tally_divide_up(bytes, WORD)) {
        TALLY_TRY(encode_piece(c, m, p, &feedback, to + 1, &bytes));
        memset((char *)(to + 1) + bytes, 0, tally_round_up(bytes, WORD) - bytes);
        *to = bytes;
    }
    coded.message->bytes = header + (size_t)(to - first) * WORD;
    c->scratch = *b;
    *b = coded;
    return TALLY_OK;
}

tally_status row_coder_decode(row_coder *c, row_message **m, size_t values,
                              row_buffer *plain)
{
    const size_t bytes = values * sizeof(tally_real);

    if (!c->codec.ops || (*m)->bytes == row_message_header_bytes((*m)->count) + bytes)
        return TALLY_OK;
    const uint64_t *from = row_message_payload(*m);

    TALLY_TRY(copy_header(*m, bytes, plain));
    *m = plain->message;
    for (tally_piece p = {*from++}; next_piece(c, *m, values, &p);
         from += 1 + tally_divide_up(*from, WORD)) {
        tally_real *v = (tally_real *)row_message_payload(*m) + p.first;
        const tally_status status =
            tally_codec_decode(&c->codec, p, from + 1, *from, v);

        if (status && status != TALLY_FORMAT) return status;
        if (status) tally_error_clear();
        for (size_t i = 0; status && i < p.count; i++)
            v[i] = (tally_real)NAN;
    }
    return TALLY_OK;
}

tally_status row_coder_value_bytes(const char *spec, double *bytes)
{
    tally_codec k = {0};
    const tally_status status = spec ? tally_codec_open(&k, spec, 1, 0, 0) : TALLY_OK;

    *bytes = sizeof(tally_real);
    if (spec && !status)
        *bytes = fmin(*bytes, (double)tally_codec_bound(&k, PIECE) / PIECE);
    tally_codec_close(&k);
    return status;
}
