/* strbuf.c — a growing array of bytes. */

#include "base/strbuf.h"

#include "base/system/memory.h"

#include <stdlib.h>
#include <string.h>

tally_passage tally_passage_of(const char *text)
{
    return text ? (tally_passage){text, strlen(text)} : (tally_passage){"", 0};
}

void *tally_strbuf_extend(tally_strbuf *b, size_t n)
{
    if (!b->failed && n >= b->capacity - b->n) {
        const size_t capacity = b->n + n + b->n / 2 + 256;
        void *grown =
            tally_memory_allows(capacity - b->n) ? realloc(b->at, capacity) : NULL;

        b->failed = !grown;
        if (grown) b->at = grown;
        if (grown) b->capacity = capacity;
    }
    if (b->failed) return NULL;
    char *added = (char *)b->at + b->n;

    b->n += n;
    added[n] = '\0';
    return added;
}

void tally_strbuf_add(tally_strbuf *b, const void *bytes, size_t n)
{
    void *to = tally_strbuf_extend(b, n);

    if (to && n) memcpy(to, bytes, n);
}

void tally_strbuf_add_text(tally_strbuf *b, const char *text)
{
    if (text) tally_strbuf_add(b, text, strlen(text));
}

void tally_strbuf_add_replacing(tally_strbuf *b, tally_passage text, const char *from,
                                const char *to)
{
    const char *p = text.at, *end = p + text.n, *found;
    const size_t n = strlen(from);

    while ((found = memmem(p, (size_t)(end - p), from, n))) {
        tally_strbuf_add(b, p, (size_t)(found - p));
        tally_strbuf_add_text(b, to);
        p = found + n;
    }
    tally_strbuf_add(b, p, (size_t)(end - p));
}

tally_passage tally_strbuf_text(const tally_strbuf *b)
{
    return (tally_passage){b->at ? b->at : "", b->n};
}

tally_status tally_strbuf_status(const tally_strbuf *b)
{
    return b->failed ? TALLY_FAIL(MEMORY, "no memory for over %zu bytes", b->n)
                     : TALLY_OK;
}

void tally_strbuf_close(tally_strbuf *b)
{
    free(b->at);
    *b = (tally_strbuf){0};
}
