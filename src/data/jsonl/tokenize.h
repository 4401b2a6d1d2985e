/* tokenize.h — turns records into token sequences. */

#ifndef TALLY_DATA_JSONL_TOKENIZE_H
#define TALLY_DATA_JSONL_TOKENIZE_H

#include "data/jsonl/columns.h"
#include "data/jsonl/example.h"
#include "data/jsonl/reader.h"
#include "data/sequences.h"
#include "data/units/ragged.h"

/* Counts of one split. */
typedef struct tally_example_counts {
    size_t examples;  /* that are kept */
    size_t truncated; /* of those */
    size_t divided;   /* texts that continue in further examples */
    size_t too_long;  /* dropped: no counted token within the length */
    size_t empty;     /* dropped: no counted token at all */
    size_t unquoted;  /* as in tally_row_counts */
    tally_unusable_rows unusable;
    tally_name_list empty_rows;
    size_t remarks[TALLY_CHAT_REMARKS];
    size_t tokens, counted, counted_bytes;
    size_t squared_inputs; /* the sum of (tokens - 1)^2 */
    size_t first_line;     /* of the first example */
    size_t longest;        /* in tokens, as kept */
    size_t longest_read;   /* of a sequence, before truncation */
} tally_example_counts;

/* Set the first group in a zeroed struct. */
typedef struct tally_tokenizing {
    const tally_tokens *tokens;
    const char *format; /* of all examples with a prompt; NULL: each kind has its own */
    size_t length;
    bool divides_texts; /* instead of truncating them */
    tally_chat_mask mask;
    tally_columns columns; /* owned */
    tally_ragged_writer rows;

    size_t records;
    bool are_pairs;
    bool lacks_chat; /* a chat format could not be opened, which is no error of a row */
    /* The chat format of each kind of example, opened by its first example.  With `format` the
     * first serves all kinds. */
    tally_chat chat[TALLY_EXAMPLE_TEXT];
    const tally_chat *first_chat; /* of the first example with a prompt, or NULL */
    unsigned used_chats;          /* bits, by place in `chat` */
    tally_encoder encoder;
    tally_example example;
    tally_strbuf sequence[2]; /* the second is that of a rejected answer */
} tally_tokenizing;

/* Appends all examples of a reader.  An error names the line.  Returns TALLY_FORMAT,
 * TALLY_UNSUPPORTED, TALLY_OPTION, TALLY_MISMATCH, TALLY_FILE or TALLY_MEMORY. */
tally_status tally_tokenize_records(tally_tokenizing *z, tally_record_reader *r,
                                    tally_example_counts *counts);

/* Opens z->chat[kind], unless it is open. */
tally_status tally_tokenizing_open_chat(tally_tokenizing *z, tally_example_kind kind);

/* Appends an example as text, with its counted tokens marked. */
void tally_example_preview(const tally_tokens *t, tally_sequence example, size_t line,
                           tally_strbuf *to);

void tally_tokenizing_close(tally_tokenizing *z);

/* t <- a byte-level BPE of up to `size` tokens, learned from the first examples of a reader,
 * with EOS and ChatML's tokens.  Close t also after a failure. */
tally_status tally_tokenizer_learn_from(tally_tokens *t, tally_record_reader *r,
                                        tally_columns *columns, size_t size);

#endif
