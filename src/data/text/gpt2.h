/* gpt2.h — a vocabulary in the files of GPT-2. */

#ifndef TALLY_DATA_TEXT_GPT2_H
#define TALLY_DATA_TEXT_GPT2_H

#include "data/text/tokens.h"

/* t <- folder/vocab.json and folder/merges.txt; it must be closed also after a failure.
 * TALLY_FILE, TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_gpt2_read(tally_tokens *t, const char *folder);

/* The same of files in memory; the names begin error sentences. */
tally_status tally_gpt2_parse(tally_tokens *t, const char *names[2],
                              const tally_passage files[2]);

#endif
