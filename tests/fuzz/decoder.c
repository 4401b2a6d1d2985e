/* decoder.c — any bytes as a text file: the result is UTF-8, and a check in two pieces agrees with one of the whole. */

#include "data/io/decoder.h"

#include "fuzz.h"

#include <assert.h>
#include <stdlib.h>

static bool is_utf8(const char *text, size_t n, size_t cut)
{
    tally_text_decoder d = {"input"};

    return !tally_text_decoder_check(&d, text, cut, false) &&
           !tally_text_decoder_check(&d, text + cut, n - cut, true);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    const char *input = (const char *)bytes;
    char *text;
    size_t n;

    assert(is_utf8(input, count, 0) == is_utf8(input, count, count / 2));
    if (tally_text_decode("input", input, count, &text, &n) != TALLY_OK) return 0;
    assert(strlen(text) == n && is_utf8(text, n, 0));
    free(text);
    return 0;
}
