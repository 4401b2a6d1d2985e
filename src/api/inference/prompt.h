/* prompt.h — the tokens that generation starts from: a text, or a conversation. */

#ifndef TALLY_API_INFERENCE_PROMPT_H
#define TALLY_API_INFERENCE_PROMPT_H

#include "tally/inference.h"

#include "data/text/tokens.h"

typedef struct tally_prompt {
    uint32_t *token; /* owned; at least one */
    size_t count;
    uint32_t end_of_turn; /* ends an answer; TALLY_NO_TOKEN: the prompt is no chat */
    bool starts_text;     /* what follows is the start of a text or of an answer */
} tally_prompt;

/* The caller frees p->token, also after a failure.  Returns TALLY_OPTION, TALLY_FORMAT,
 * TALLY_UNSUPPORTED or TALLY_MEMORY. */
tally_status tally_prompt_encode(tally_prompt *p, const tally_tokens *t,
                                 const tally_completion *o);

#endif
