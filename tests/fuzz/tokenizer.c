/* tokenizer.c — any bytes as tokenizer.json, its settings, a chat template and a text.
 *
 * Bytes 00 separate the four. */

#include "data/text/chat/format.h"
#include "data/text/tokenizer/definition.h"
#include "data/text/tokenizer/vocabulary.h"
#include "fuzz.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static void check_ids(void *context, const uint32_t *token, size_t n)
{
    const tally_tokens *t = context;

    for (size_t i = 0; i < n; i++)
        assert(token[i] < t->count);
}

static void use(tally_tokens *t, tally_passage text)
{
    const tally_message messages[] = {
        {TALLY_ROLE_SYSTEM,    .content = text},
        {TALLY_ROLE_USER,      .content = text},
        {TALLY_ROLE_ASSISTANT, .content = text}
    };
    const tally_token_sink sink = {check_ids, t};
    tally_status status = tally_tokens_encode(t, "input", text, sink);
    tally_vocabulary v;
    tally_chat c;

    assert(status == TALLY_OK || status == TALLY_FORMAT);
    t->chat_is_guessed = true; /* Jinja2 is not fuzzed here */
    if (tally_chat_open(&c, t, NULL) == TALLY_OK && c.format)
        tally_chat_prompt(&c, (tally_conversation){messages, 3}, sink);
    tally_chat_close(&c);
    t->model_vocabulary %= 4096; /* millions of unused IDs only take time */
    tally_vocabulary_open(&v, t);
    tally_vocabulary_close(&v);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    tally_passage part[4], rest = {(const char *)bytes, count};
    tally_tokens t;

    if (count == 0) return 0;
    for (size_t i = 0; i < 4; i++) {
        part[i] = (tally_passage){rest.at, i < 3 ? strnlen(rest.at, rest.n) : rest.n};
        const size_t n = part[i].n + (part[i].n < rest.n);

        rest = (tally_passage){rest.at + n, rest.n - n};
    }
    json_t *file = json_loadb(part[0].at, part[0].n, 0, NULL);
    json_t *settings = json_loadb(part[1].at, part[1].n, JSON_DECODE_INT_AS_REAL, NULL);

    json_object_set_new(settings, "chat_template", json_stringn(part[2].at, part[2].n));
    tally_status status = tally_definition_read(&t, file, settings, "input");

    assert(status == TALLY_OK || status == TALLY_FORMAT || status == TALLY_UNSUPPORTED);
    if (!status) use(&t, part[3]);
    tally_tokens_close(&t);
    json_decref(file);
    json_decref(settings);
    return 0;
}
