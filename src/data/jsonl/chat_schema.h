/* chat_schema.h — how a run's examples are rendered, for its resumes, its prompts and exports. */

#ifndef TALLY_DATA_JSONL_CHAT_SCHEMA_H
#define TALLY_DATA_JSONL_CHAT_SCHEMA_H

#include "data/jsonl/tokenize.h"

/* The options of the source; each may be NULL. */
typedef struct tally_chat_options {
    const char *template, *templates, *arguments, *mask;
} tally_chat_options;

/* Before the examples are read: applies the options to t, which is z->tokens, and to z. */
tally_status tally_chat_schema_begin(tally_tokens *t, tally_tokenizing *z,
                                     const tally_chat_options *o);

/* Afterwards: records in t what was used.  Returns TALLY_OPTION for an option that was not. */
tally_status tally_chat_schema_finish(tally_tokens *t, tally_tokenizing *z,
                                      const tally_chat_options *o);

#endif
