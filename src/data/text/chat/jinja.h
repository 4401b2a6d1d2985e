/* jinja.h — runs a chat template in Jinja2, and tokenizes its text. */

#ifndef TALLY_DATA_TEXT_CHAT_JINJA_H
#define TALLY_DATA_TEXT_CHAT_JINJA_H

#include "data/text/chat.h"

/* Encodes a conversation with its Jinja template, as tally_chat_encode does; is_prompt: with
 * the start of the next answer, and nothing counted. */
tally_status tally_jinja_encode(tally_chat *c, tally_encoder *e,
                                tally_conversation talk, bool is_prompt,
                                tally_strbuf *tokens);

#endif
