/* strbuf.h — a growing array of bytes. */

#ifndef TALLY_BASE_STRBUF_H
#define TALLY_BASE_STRBUF_H

#include "tally/status.h"

#include <stdint.h>

typedef struct tally_passage {
    const char *at;
    size_t n;
} tally_passage;

/* The passage that covers a string; NULL is empty. */
tally_passage tally_passage_of(const char *text);

/* A zeroed struct is empty.  After an allocation has failed, appending does nothing, so
 * one tally_strbuf_status checks a series of calls. */
typedef struct tally_strbuf {
    void *at; /* owned; n bytes and a NUL, or NULL */
    size_t n, capacity;
    bool failed;
} tally_strbuf;

/* Appends n uninitialized bytes and returns them, or NULL. */
void *tally_strbuf_extend(tally_strbuf *b, size_t n);

void tally_strbuf_add(tally_strbuf *b, const void *bytes, size_t n);
void tally_strbuf_add_text(tally_strbuf *b, const char *text);

/* Appends text, with `to` in place of each `from`, which is not empty. */
void tally_strbuf_add_replacing(tally_strbuf *b, tally_passage text, const char *from,
                                const char *to);

tally_passage tally_strbuf_text(const tally_strbuf *b);
tally_status tally_strbuf_status(const tally_strbuf *b); /* TALLY_MEMORY */
void tally_strbuf_close(tally_strbuf *b);

/* A local buffer that is closed on every return; it starts as {0}. */
#define TALLY_SCOPED_STRBUF __attribute__((cleanup(tally_strbuf_close))) tally_strbuf

#endif
