/* utf8.h — decodes and encodes one character.  The Unicode Standard 15, section 3.9. */

#ifndef TALLY_BASE_LOCALE_UTF8_H
#define TALLY_BASE_LOCALE_UTF8_H

#include <stddef.h>
#include <stdint.h>

enum { TALLY_UTF8_MAX = 4 }; /* bytes of a character */

/* The bytes that encode a code point; 0 for a surrogate, and beyond Unicode. */
static inline size_t tally_utf8_length(uint32_t code)
{
    if (code < 0x800) return code < 0x80 ? 1 : 2;
    if (code < 0x10000) return code >= 0xd800 && code < 0xe000 ? 0 : 3;
    return code < 0x110000 ? 4 : 0;
}

/* *code <- the first character of text[0, n), n > 0.  Returns its length; 0 if it is ill-formed. */
static inline size_t tally_utf8_read(const char *text, size_t n, uint32_t *code)
{
    const uint8_t *bytes = (const uint8_t *)text;

    *code = *bytes;
    if (*bytes < 0x80) return 1;
    const size_t length = *bytes < 0xe0 ? 2 : *bytes < 0xf0 ? 3 : 4;

    if (*bytes < 0xc2 || *bytes > 0xf4 || length > n) return 0;
    *code &= 0x7fU >> length;
    for (size_t i = 1; i < length; i++) {
        if ((bytes[i] & 0xc0) != 0x80) return 0;
        *code = *code << 6 | (bytes[i] & 0x3fU);
    }
    return tally_utf8_length(*code) == length ? length : 0;
}

/* Writes tally_utf8_length(code) bytes, and returns that number. */
static inline size_t tally_utf8_write(void *to, uint32_t code)
{
    const size_t length = tally_utf8_length(code);
    uint8_t *bytes = to;

    for (size_t i = length; i > 1; i--, code >>= 6)
        bytes[i - 1] = (uint8_t)(0x80 | (code & 0x3f));
    if (length) *bytes = (uint8_t)(length == 1 ? code : 0xff00U >> length | code);
    return length;
}

#endif
