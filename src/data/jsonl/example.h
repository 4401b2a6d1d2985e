/* example.h — a JSON object as a text or a conversation. */

#ifndef TALLY_DATA_JSONL_EXAMPLE_H
#define TALLY_DATA_JSONL_EXAMPLE_H

#include "data/text/chat.h"

typedef enum tally_example_kind {
    TALLY_EXAMPLE_MESSAGES,
    TALLY_EXAMPLE_COMPLETION,
    TALLY_EXAMPLE_ALPACA,
    TALLY_EXAMPLE_TEXT /* one message, the text */
} tally_example_kind;

/* Zero-initialize it and reuse it.  Its texts are borrowed from the record. */
typedef struct tally_example {
    tally_example_kind kind;
    const tally_message *message;
    size_t count;
    tally_strbuf messages, instruction;
} tally_example;

/* alpaca_prompt: Alpaca examples will be rendered with Alpaca's prompt.  Returns
 * TALLY_FORMAT, TALLY_UNSUPPORTED or TALLY_MEMORY. */
tally_status tally_example_read(tally_example *x, json_t *record, bool alpaca_prompt);
void tally_example_close(tally_example *x);

#endif
