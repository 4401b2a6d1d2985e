/* text_encoder.h — a text or a pair of texts as the token ids that a classifier reads. */

#ifndef TALLY_DATA_LABELED_TEXT_ENCODER_H
#define TALLY_DATA_LABELED_TEXT_ENCODER_H

#include "tally/layout.h"

#include "data/labeled/text_schema.h"
#include "data/text/encode.h"

/* It does not move once it is open.  Another thread sets encoder.tokens and length in a zeroed one. */
typedef struct tally_text_encoder {
    tally_tokens tokens;
    tally_encoder encoder;
    tally_strbuf text, part[2];
    size_t length;
    size_t truncated; /* rows so far */
} tally_text_encoder;

/* Reads the tokenizer of a model's folder.  It must be the schema's, which learns it otherwise.
 * e starts zeroed, and is closed also after a failure. */
tally_status tally_text_encoder_open(tally_text_encoder *e, const char *folder,
                                     tally_text_schema *schema);

/* Appends the tokens of one text or a pair as uint32_t: data/labeled/padded.h. */
tally_status tally_text_encoder_run(tally_text_encoder *e, const tally_cell text[2],
                                    size_t texts, tally_strbuf *to);

void tally_text_encoder_close(tally_text_encoder *e);

/* row <- n tokens, padded to `width`. */
void tally_text_pad(const uint32_t *token, size_t n, size_t width, tally_real *row);

#endif
