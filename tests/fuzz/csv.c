/* csv.c — any bytes as a table: learned from, then read again by what was learned.
 *
 * Byte 0 chooses the options.  What opens must keep the promises of a source, and its
 * schema must be the same after a round through JSON. */

#include "data/tabular/blocks/statistics.h"
#include "data/tabular/csv/csv_parse.h"
#include "fuzz.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

static tally_status read_all(const tally_csv *o, tally_stream *s, tally_schema *schema,
                             tally_frame *f)
{
    tally_csv_reader r = {.options = o, .labelled = true, .values.file.stream = *s};

    *s = (tally_stream){0};
    tally_status status = tally_csv_reader_open(&r, schema, f);

    for (bool found = true; found && !status;)
        status = tally_csv_reader_next(&r, &found);
    tally_csv_reader_close(&r);
    return status;
}

static tally_status scale(const tally_frame *f, tally_schema *schema)
{
    __attribute__((cleanup(tally_arena_free))) tally_arena memory = {0};
    tally_row_statistics sums;

    TALLY_TRY(tally_row_statistics_open(&sums, f->width, false, &memory));
    for (size_t i = 0; i < f->count; i++)
        tally_row_statistics_add(&sums, f->cell + i * f->width);
    for (size_t k = 0; k < schema->count; k++) {
        if (schema->column[k].kind != TALLY_NUMBER) continue;
        const tally_number_summary s = {
            tally_row_statistics_of(&sums, f->place[k], f->base)};

        TALLY_TRY(tally_number_summaries_fit(&schema->column[k], &s, 1,
                                             TALLY_TABLE_STANDARD, false));
    }
    return TALLY_OK;
}

static void check_samples(const tally_frame *f, const tally_schema *schema)
{
    size_t features = tally_schema_features(schema);
    tally_real *x = malloc((features + 1) * sizeof *x);
    int32_t label;

    assert(x);
    for (size_t i = 0; i < f->count; i++) {
        tally_frame_convert(f, schema, f->cell + i * f->width, x, &label);
        for (size_t k = 0; k < features; k++)
            assert(isfinite(x[k]));
    }
    free(x);
}

static void check_again(const tally_csv *o, const uint8_t *bytes, size_t count,
                        const tally_schema *learned, size_t rows)
{
    char *text = tally_schema_print(learned), *again;
    tally_schema schema = {0};
    tally_frame f = {0};
    tally_stream s;

    if (!text) return; /* a word that is no UTF-8 */
    if (tally_schema_parse(&schema, text) == TALLY_OK) {
        again = tally_schema_print(&schema);
        assert(again && strcmp(text, again) == 0);
        free(again);
        if (tally_stream_over(&s, "input", bytes, count, NULL) == TALLY_OK &&
            read_all(o, &s, &schema, &f) == TALLY_OK)
            assert(f.count == rows);
        tally_stream_close(&s);
    }
    tally_frame_close(&f);
    tally_schema_close(&schema);
    free(text);
}

/* Column v is split as a stored schema says, and every cell is tried as a quantity. */
static void read_nested(const uint8_t *bytes, size_t count)
{
    char v[] = "v", first[] = "v[0]", second[] = "v[1]", field[] = "v.a",
         item[] = "v.b.c[0]";
    tally_column columns[] = {{first}, {second}, {field}, {item}};
    const tally_schema schema = {4, columns};
    TALLY_SCOPED_ROW_READER r = {.request.label = v};
    tally_nested nested = {0};
    bool found = !tally_stream_over(&r.stream, "input", bytes, count, NULL) &&
                 !tally_row_reader_open(&r, NULL) && !r.stream.binary &&
                 !tally_nested_open(&nested, &r, &schema);

    while (found && !tally_row_reader_next(&r, &found) && found) {
        tally_nested_fill(&nested, &r, NULL, 0);
        for (const tally_cell *c = r.record.cell; c < r.record.cell + r.dialect.columns;
             c++) {
            double seconds;

            assert(!tally_cell_duration(c, &seconds) || !isnan(seconds));
            tally_cell_has_unit(c);
        }
    }
    tally_nested_close(&nested);
}

static void read_texts(const uint8_t *bytes, size_t count, bool may_be_one_column)
{
    tally_unusable_rows unusable = {0};
    tally_row_reader r = {.unusable = &unusable};

    r.request = (tally_row_request){TALLY_ROWS_TEXTS, .quotes = TALLY_QUOTES_AUTO,
                                    .may_be_one_column = may_be_one_column};
    bool found = !tally_stream_over(&r.stream, "input", bytes, count, NULL) &&
                 !tally_row_reader_open(&r, NULL);

    while (found && !tally_row_reader_next(&r, &found))
        assert(!found || r.record.count >= r.dialect.columns);
    tally_row_reader_close(&r);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    char name[] = "y", number[] = "2";

    if (count == 0) return 0;
    read_nested(bytes + 1, count - 1);
    read_texts(bytes + 1, count - 1, bytes[0] & 64);
    tally_csv o = {.label = bytes[0] & 8 ? number : name,
                   .header = bytes[0] % 3,
                   .separator = bytes[0] & 16 ? 4 : 0,
                   .classes_most = 5,
                   .words_most = 4,
                   .dates = true};
    tally_schema schema = {.exact = bytes[0] & 32};
    tally_frame f = {0};
    tally_stream s;
    tally_status status = tally_stream_over(&s, "input", bytes + 1, count - 1, NULL);

    if (!status) status = read_all(&o, &s, &schema, &f);
    assert(status == TALLY_OK || status == TALLY_FORMAT || status == TALLY_OPTION);
    assert(status == TALLY_OK || *tally_error_sentence());
    if (!status && f.count > 0 && scale(&f, &schema) == TALLY_OK) {
        check_samples(&f, &schema);
        check_again(&o, bytes + 1, count - 1, &schema, f.count);
    }
    tally_stream_close(&s);
    tally_frame_close(&f);
    tally_schema_close(&schema);
    return 0;
}
