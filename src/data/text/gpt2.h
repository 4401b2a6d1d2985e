/* gpt2.h — reads a tokenizer in GPT-2's file format. */

#ifndef TALLY_DATA_TEXT_GPT2_H
#define TALLY_DATA_TEXT_GPT2_H

#include "data/text/tokens.h"

/* Reads folder/vocab.json and folder/merges.txt.  Close t also after a failure.
 * Returns TALLY_FILE, TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_gpt2_read(tally_tokens *t, const char *folder);

/* Parses vocab.json and merges.txt from memory; the names are for error messages. */
tally_status tally_gpt2_parse(tally_tokens *t, const char *names[2],
                              const tally_passage files[2]);

#endif
