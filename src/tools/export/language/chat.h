/* chat.h — what an export says about chats: its templates, and how a prompt is tokenized. */

#ifndef TALLY_TOOLS_EXPORT_LANGUAGE_CHAT_H
#define TALLY_TOOLS_EXPORT_LANGUAGE_CHAT_H

#include "api/inference/inference.h"
#include "data/text/chat.h"

typedef struct export_chat {
    json_t *templates;    /* owned: by name, with "default" unless there is none */
    bool is_changed;      /* they are not those in the tokenizer's files */
    tally_chat_ends ends; /* TALLY_NO_TOKEN: the run was not trained on chats */
} export_chat;

/* Close c also after a failure.  May add to m->warning. */
tally_status export_chat_open(export_chat *c, tally_inference *m);
void export_chat_close(export_chat *c);

/* What llama.cpp adds to a prompt, which for a chat must be what training added. */
typedef struct llama_cpp_additions {
    bool bos, eos, space;
} llama_cpp_additions;

/* Adds to m->warning if no choice gives the tokens of a chat. */
llama_cpp_additions export_chat_for_llama_cpp(const export_chat *c, tally_inference *m);

/* The general.name under which llama.cpp strips white space beside added tokens as the tokenizer
 * does; NULL if it needs none.  Adds to m->warning where no name does that. */
const char *export_name_for_llama_cpp(tally_inference *m);

#endif
