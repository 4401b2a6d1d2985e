/* chat.h — how the turns of a conversation become tokens: by a built-in format, or by a chat
 * template. */

#ifndef TALLY_DATA_TEXT_CHAT_H
#define TALLY_DATA_TEXT_CHAT_H

#include "data/text/encode.h"

typedef enum tally_role {
    TALLY_ROLE_SYSTEM,
    TALLY_ROLE_USER,
    TALLY_ROLE_ASSISTANT,
    TALLY_ROLE_OTHER /* such as a tool; only a template can write it */
} tally_role;

/* Everything is borrowed. */
typedef struct tally_message {
    tally_role role;
    bool is_context; /* an answer that the loss does not count */
    tally_passage content;
    tally_passage reasoning; /* of an answer; usually empty */
    json_t *json;            /* as a template gets it; NULL: only role and content */
} tally_message;

typedef struct tally_conversation {
    const tally_message *message;
    size_t count;
    json_t *variables; /* of the template, such as "tools"; may be NULL */
} tally_conversation;

/* What the loss counts. */
typedef enum tally_chat_mask {
    TALLY_MASK_ANSWER, /* each answer with its end-of-turn token */
    TALLY_MASK_TURN,   /* also the separator after that */
    TALLY_MASK_ALL
} tally_chat_mask;

/* What the user should know of how a conversation was rendered. */
typedef enum tally_chat_remark {
    TALLY_OMITS_SYSTEM,
    TALLY_OMITS_REASONING,
    TALLY_OMITS_TEXT, /* beside tool calls */
    TALLY_JOINS_PARTS,
    TALLY_IGNORES_VARIABLE,
    TALLY_LACKS_END_OF_TURN,
    TALLY_HAS_NULL_ARGUMENT,
    TALLY_CHAT_REMARKS
} tally_chat_remark;

typedef struct tally_chat {
    const tally_tokens *tokens;       /* borrowed; NULL: the chat is closed */
    struct tally_chat_format *format; /* owned; NULL: only Jinja can render it */
    uint32_t end_of_turn;             /* of the format */
    const char *name;                 /* of the format, or NULL */
    const char *jinja;                /* the template to export with the model */
    bool is_template;                 /* `jinja` decides the text, and not a format */
    bool is_models;                   /* it is the model's own template */
    tally_chat_mask mask;             /* the caller may set it */
    unsigned remarks;                 /* bits, of the last conversation */

    json_t *templates;           /* owned; by name, with "default" */
    json_t *arguments;           /* owned; those of the run that a template mentions */
    struct tally_python *python; /* owned; NULL until a template is run */
} tally_chat;

/* The name under which a run records a template that it stores. */
#define TALLY_STORED_TEMPLATE "stored"

/* name: a format, "model", one of the model's named templates, or a file; NULL: what the run
 * was trained with, or else "model".  A model without a template gets the format whose tokens
 * it has, or "roles".  No template is run yet.  Close c also after a failure.  Returns
 * TALLY_OPTION, TALLY_FILE, TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_chat_open(tally_chat *c, const tally_tokens *t, const char *name);
void tally_chat_close(tally_chat *c);

/* Returns TALLY_OPTION if the templates mention one of these arguments nowhere. */
tally_status tally_chat_check_arguments(const tally_chat *c, json_t *arguments);

/* The functions below return TALLY_FORMAT if the template fails, TALLY_UNSUPPORTED if it cannot
 * be run or a format cannot write the conversation, or TALLY_MEMORY. */

/* Tokenizes a conversation and the start of the next answer. */
tally_status tally_chat_prompt(tally_chat *c, tally_conversation talk,
                               tally_token_sink to);

/* Appends the tokens of a conversation to `tokens`, at least up to the last counted one.
 * Counted tokens get TALLY_COUNTED.  So does a token that spans a prompt and its answer. */
tally_status tally_chat_encode(tally_chat *c, tally_encoder *e, tally_conversation talk,
                               tally_strbuf *tokens);

/* The first token of a chat, and the one that ends an answer. */
typedef struct tally_chat_ends {
    uint32_t first, end_of_turn; /* TALLY_NO_TOKEN: the template does not show it */
} tally_chat_ends;

tally_status tally_chat_find_ends(tally_chat *c, tally_chat_ends *ends);

#endif
