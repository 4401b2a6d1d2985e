/* example.h — a JSON object as a text, a conversation or a preference pair. */

#ifndef TALLY_DATA_JSONL_EXAMPLE_H
#define TALLY_DATA_JSONL_EXAMPLE_H

#include "data/jsonl/messages.h"

typedef enum tally_example_kind {
    TALLY_EXAMPLE_MESSAGES,
    TALLY_EXAMPLE_COMPLETION,
    TALLY_EXAMPLE_ALPACA,
    TALLY_EXAMPLE_TEXT /* one message, the text */
} tally_example_kind;

/* Zero-initialize it and reuse it.  Its texts are borrowed from the record. */
typedef struct tally_example {
    bool alpaca_prompt; /* set by the caller: instructions get Alpaca's prompt */
    tally_example_kind kind;
    tally_conversation talk;
    tally_messages messages;
} tally_example;

bool tally_example_is_pair(const json_t *record);

/* answer: "chosen" or "rejected", of a pair; otherwise NULL.  Returns TALLY_FORMAT,
 * TALLY_UNSUPPORTED or TALLY_MEMORY. */
tally_status tally_example_read(tally_example *x, json_t *record, const char *answer);

#endif
