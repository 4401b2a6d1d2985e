/* encode.h — tokenizes many texts with one cache. */

#ifndef TALLY_DATA_TEXT_ENCODE_H
#define TALLY_DATA_TEXT_ENCODE_H

#include "data/text/lexicon.h"
#include "data/text/tokenizer/steps.h"
#include "data/text/tokens.h"

/* Set `tokens` in a zeroed struct; the rest is scratch space.  One thread at a time. */
typedef struct tally_encoder {
    const tally_tokens *tokens; /* borrowed */
    tally_token_sink to;
    tally_steps_workspace steps;
    tally_bpe_workspace bpe;
    tally_lexicon pieces; /* to their offset in `cached` */
    tally_strbuf cached;  /* for each piece a count and its tokens */
    tally_strbuf spelling;
} tally_encoder;

/* Encodes a passage as tally_tokens_encode does.  is_first: the passage starts its text;
 * otherwise it follows an added token. */
tally_status tally_encoder_run(tally_encoder *e, const char *name,
                               tally_passage passage, bool is_first,
                               tally_token_sink to);

void tally_encoder_close(tally_encoder *e);

/* A sink that appends to a buffer of uint32_t. */
tally_token_sink tally_sink_into(tally_strbuf *b);

#endif
