/* chat.h — chat formats: how the turns of a conversation become one text. */

#ifndef TALLY_DATA_TEXT_CHAT_H
#define TALLY_DATA_TEXT_CHAT_H

#include "data/text/encode.h"

typedef enum tally_role {
    TALLY_ROLE_SYSTEM,
    TALLY_ROLE_USER,
    TALLY_ROLE_ASSISTANT
} tally_role;

typedef struct tally_message {
    tally_role role;
    bool is_context; /* an answer that the loss does not count */
    tally_passage content;
    tally_passage reasoning; /* of an answer; usually empty */
} tally_message;

typedef struct tally_chat {
    const tally_tokens *tokens;       /* borrowed */
    struct tally_chat_format *format; /* owned */
    const char *name;                 /* of the format */
    uint32_t end_of_turn;             /* the token after an answer */
    /* The Jinja template to export with the model: its own if that is what is used. */
    const char *jinja;
    bool is_models; /* the format is that of the model's template */
} tally_chat;

/* name: a format, or "model"; NULL: the one that the run was trained with, or else the
 * model's.  A model without a template gets the format whose tokens it has, or "roles".
 * Close c also after a failure.  Returns TALLY_UNSUPPORTED for a template that is not
 * recognized, TALLY_OPTION or TALLY_MEMORY. */
tally_status tally_chat_open(tally_chat *c, const tally_tokens *t, const char *name);
void tally_chat_close(tally_chat *c);

/* Tokenizes a conversation and the start of the next answer, with BOS if the format has
 * one.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_chat_prompt(const tally_chat *c, const tally_message *messages,
                               size_t count, tally_token_sink to);

/* Appends the tokens of a conversation to `tokens`, up to the end of the last answer.
 * Those of answers, with their end-of-turn token, get TALLY_COUNTED.  So does a token
 * that spans a prompt and its answer.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_chat_encode(const tally_chat *c, tally_encoder *e,
                               const tally_message *messages, size_t count,
                               tally_strbuf *tokens);

/* Whether the format leaves out the system message of this conversation, as Mistral's
 * later templates do unless the user speaks last. */
bool tally_chat_drops_system(const tally_chat *c, const tally_message *messages,
                             size_t count);

#endif
