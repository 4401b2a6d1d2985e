/* messages.h — collects the messages of an example. */

#ifndef TALLY_DATA_JSONL_MESSAGES_H
#define TALLY_DATA_JSONL_MESSAGES_H

#include "data/text/chat.h"

/* Zero-initialize it and reuse it.  Texts are borrowed from the record, or kept here. */
typedef struct tally_messages {
    tally_strbuf list; /* of tally_message */
    json_t *kept;      /* owned: values that the messages point into */
} tally_messages;

void tally_messages_clear(tally_messages *m);
void tally_messages_close(tally_messages *m);

/* Takes the reference to a value, which lives until the next clear, and returns it. */
json_t *tally_messages_keep(tally_messages *m, json_t *value);

/* The value, or what it spells if it is a string of JSON, as tables store nested values. */
json_t *tally_messages_decode(tally_messages *m, json_t *value);

void tally_messages_add_text(tally_messages *m, tally_role role, tally_passage text);

/* A message in the form of OpenAI or of ShareGPT.  Returns TALLY_FORMAT, TALLY_UNSUPPORTED or
 * TALLY_MEMORY. */
tally_status tally_messages_add(tally_messages *m, json_t *message, bool is_context);

/* The role of such a message; TALLY_ROLE_OTHER also if it has none. */
tally_role tally_role_of(const json_t *message);

#endif
