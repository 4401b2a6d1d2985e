/* base64.c — bytes as a JSON string, in base64 without padding. */

#include "data/files/base64.h"

#include "tally/layout.h"

#include "base/allocation.h"

#include <sodium/utils.h>
#include <string.h>

enum { VARIANT = sodium_base64_VARIANT_ORIGINAL_NO_PADDING };

json_t *tally_base64_encode(const uint8_t *bytes, size_t n)
{
    const size_t size = sodium_base64_encoded_len(n, VARIANT);
    TALLY_SCOPED char *text = tally_allocate(size, 1);

    return text ? json_string(sodium_bin2base64(text, size, bytes, n, VARIANT)) : NULL;
}

bool tally_base64_decode(const char *text, tally_strbuf *bytes)
{
    const size_t n = strlen(text);
    uint8_t *to = tally_strbuf_extend(bytes, n);

    return to && sodium_base642bin(to, n, text, n, NULL, &bytes->n, NULL, VARIANT) == 0;
}
