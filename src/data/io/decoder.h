/* decoder.h — from the bytes of any text file to UTF-8.
 *
 * A byte-order mark decides the encoding, or else the option of that input, or else it is UTF-8. */

#ifndef TALLY_DATA_IO_DECODER_H
#define TALLY_DATA_IO_DECODER_H

#include "tally/source.h"

#include <iconv.h>
#include <string.h>
#include <strings.h>

/* The encoding that migrate.c gives to the data of a run that has declared none.  Zeros in every other byte
 * mean UTF-16.  Other bytes pass unchecked, since the run's hash and its blocks are of those. */
#define TALLY_UNDECLARED "undeclared"

/* A zeroed struct is the default of --data.encoding. */
typedef struct tally_encoding {
    const char *name; /* borrowed; as `iconv -l` lists it; NULL: UTF-8 */
    const char *key;  /* the option of --data that sets it; "": there is none */
    bool any_bytes;   /* bytes that are not converted need not be UTF-8 */
} tally_encoding;

#define TALLY_ENCODING_OPTION(type, key, input)                                        \
    TALLY_OPTION(TEXT, type, key, NULL, NULL,                                          \
                 "encoding of " input " if it has no byte-order mark, such as "        \
                 "windows-1252; default: UTF-8")

/* The encoding of a split, from the paths and the options of all three.  A split without a path of its own
 * is part of the training input. */
tally_encoding tally_split_encoding(tally_split split, const char *const path[3],
                                    const char *const name[3]);

/* The same for a struct of options with these six members. */
#define TALLY_SPLIT_ENCODING(o, split)                                                 \
    tally_split_encoding(                                                              \
        split, (const char *[]){(o)->train, (o)->validation, (o)->test},               \
        (const char *[]){(o)->encoding, (o)->validation_encoding, (o)->test_encoding})

static inline bool tally_encoding_is_undeclared(tally_encoding e)
{
    return e.name && strcmp(e.name, TALLY_UNDECLARED) == 0;
}

static inline bool tally_encoding_converts(tally_encoding e)
{
    return e.name && strcasecmp(e.name, "UTF-8") != 0 &&
           !tally_encoding_is_undeclared(e);
}

/* The length of the byte-order mark at the start of UTF-8. */
static inline size_t tally_mark_length(const void *text, size_t n)
{
    return n >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

typedef struct tally_text_decoder {
    const char *file;        /* borrowed; for messages */
    tally_encoding encoding; /* in effect */
    iconv_t converter;       /* owned; NULL: the bytes stay as they are */
    uint64_t line_feeds, returns;
    char partial[4]; /* a character that continues in the next piece */
    size_t partial_bytes;
} tally_text_decoder;

/* head: the first bytes of the file.  Returns TALLY_OPTION for an unknown name. */
tally_status tally_text_decoder_open(tally_text_decoder *d, const char *file,
                                     tally_encoding e, const char *head, size_t n);
void tally_text_decoder_close(tally_text_decoder *d);

/* Each piece of the file goes through one of these two, the second if d has a converter.  That one takes what
 * it can from the start of `in`, and *got is the room at `out` before.  Both return TALLY_FORMAT with the line. */
tally_status tally_text_decoder_check(tally_text_decoder *d, const char *text, size_t n,
                                      bool is_last);
tally_status tally_text_decoder_convert(tally_text_decoder *d, char *in, size_t *n,
                                        bool is_last, char *out, size_t *got);

/* *text <- a whole file without an option for its encoding, as a string without the mark; owned by the caller.
 * Both return TALLY_FORMAT, also for a NUL, and the second what tally_file_read does. */
tally_status tally_text_decode(const char *file, const char *bytes, size_t count,
                               char **text, size_t *n);
tally_status tally_text_file_read(const char *path, size_t max_bytes, char **text,
                                  size_t *n);

/* Turns CR LF and CR into LF, and returns the new length. */
size_t tally_normalize_newlines(char *text, size_t n);

#endif
