/* jsonl.c — any bytes as JSON Lines: each example that is kept fits the length, and ends
 * with a counted token.
 *
 * Byte 0 chooses the chat format and the length. */

#include "data/jsonl/tokenize.h"
#include "data/sequences.h"
#include "fuzz.h"

#include <assert.h>

static void check(const tally_tokenizing *z, const tally_example_counts *counts)
{
    if (!counts->examples) return;
    const uint32_t *token = z->rows.array[TALLY_RAGGED_IDS].at;
    const uint64_t *end = (const uint64_t *)z->rows.array[TALLY_RAGGED_STARTS].at + 1;

    assert(z->rows.rows == counts->examples);
    for (uint64_t i = 0, first = 0; i < counts->examples; first = end[i++]) {
        assert(end[i] - first >= 2 && end[i] - first <= z->length * (1 + z->are_pairs));
        assert(!(token[first] & TALLY_COUNTED) && token[end[i] - 1] & TALLY_COUNTED);
    }
}

static tally_status read(tally_tokenizing *z, tally_tokens *t,
                         tally_record_reader files[2], const uint8_t *bytes,
                         size_t count)
{
    tally_example_counts counts = {0};

    for (size_t i = 0; i < 2; i++) {
        files[i].rows.request.content = TALLY_ROWS_EXAMPLES;
        files[i].is_open = true;
        files[i].rows.unusable = &counts.unusable;
        TALLY_TRY(
            tally_stream_over(&files[i].rows.stream, "input", bytes, count, NULL));
        TALLY_TRY(tally_row_reader_open(&files[i].rows, NULL));
    }
    TALLY_TRY(tally_tokenizer_learn_from(t, &files[0], &z->columns, 270));
    TALLY_TRY(tally_tokenize_records(z, &files[1], &counts));
    check(z, &counts);
    return TALLY_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    static const char *const formats[] = {NULL, "qwen3", "alpaca", "roles"};
    tally_record_reader files[2] = {0};
    tally_tokens t = {0};

    if (count == 0) return 0;
    tally_tokenizing z = {&t, formats[bytes[0] % 4], 1 + (size_t)bytes[0],
                          bytes[0] & 4};
    tally_status status = read(&z, &t, files, bytes + 1, count - 1);

    assert(status == TALLY_OK || *tally_error_sentence());
    tally_tokenizing_close(&z);
    tally_tokens_close(&t);
    tally_record_reader_close(&files[0]);
    tally_record_reader_close(&files[1]);
    return 0;
}
