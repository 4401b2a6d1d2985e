/* decoder.c — from the bytes of any text file to UTF-8.  iconv converts, and UTF-8 is checked in place. */

#include "data/io/decoder.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/locale/utf8.h"
#include "base/scalar.h"

#include <endian.h>
#include <errno.h>
#include <inttypes.h>

tally_encoding tally_split_encoding(tally_split split, const char *const path[3],
                                    const char *const name[3])
{
    static const char *const keys[] = {"encoding", "validation_encoding",
                                       "test_encoding"};

    if (!name[split] && (!path[split] || strcmp(path[split], *path) == 0))
        split = TALLY_TRAIN;
    return (tally_encoding){name[split], keys[split]};
}

/* The encoding that a byte-order mark declares, or NULL.  The name with the byte order keeps the mark in the text. */
static const char *find_mark(const char *head, size_t n, const char *given)
{
    static const struct {
        const char *bytes, *name, *ordered;
        size_t n;
    } marks[] = {
        {"\xef\xbb\xbf", "UTF-8",  "UTF-8",    3},
        {"\xff\xfe\0\0", "UTF-32", "UTF-32LE", 4},
        {"\0\0\xfe\xff", "UTF-32", "UTF-32BE", 4},
        {"\xff\xfe",     "UTF-16", "UTF-16LE", 2},
        {"\xfe\xff",     "UTF-16", "UTF-16BE", 2},
    };

    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (n >= marks[i].n && memcmp(head, marks[i].bytes, marks[i].n) == 0)
            return given && !strcasecmp(given, marks[i].ordered) ? given
                                                                 : marks[i].name;
    return NULL;
}

static tally_encoding resolve_undeclared(const char *head, size_t n)
{
    size_t zeros[2] = {0};

    for (size_t i = 0; i < n; i++)
        zeros[i % 2] += head[i] == 0;
    if (zeros[1] > n / 4 && !zeros[0]) return (tally_encoding){"UTF-16LE"};
    return (tally_encoding){zeros[0] > n / 4 && !zeros[1] ? "UTF-16BE" : NULL, NULL,
                            true};
}

tally_status tally_text_decoder_open(tally_text_decoder *d, const char *file,
                                     tally_encoding e, const char *head, size_t n)
{
    const char *mark = find_mark(head, n, e.name);

    if (tally_encoding_is_undeclared(e))
        e = resolve_undeclared(head, tally_min(n, 512));
    if (mark) e = (tally_encoding){mark, "", e.any_bytes};
    *d = (tally_text_decoder){
        file, e, tally_encoding_converts(e) ? iconv_open("UTF-8", e.name) : NULL};
    if ((intptr_t)d->converter != -1) return TALLY_OK;
    d->converter = NULL;
    return TALLY_FAIL(
        OPTION,
        "%s=%s is unknown; expected a name that `iconv -l` lists, such as windows-1252",
        e.key ? e.key : "encoding", e.name);
}

void tally_text_decoder_close(tally_text_decoder *d)
{
    if (d->converter) iconv_close(d->converter);
    d->converter = NULL;
}

/* Returns whether all bytes are ASCII.  Counters of one byte let the compiler use whole vectors. */
static bool count_lines(tally_text_decoder *d, const char *text, size_t n)
{
    enum { STEP = 192 };

    uint8_t bits = 0;

    for (size_t at = 0; at < n; at += STEP) {
        uint8_t line_feeds = 0, returns = 0;

        for (size_t i = at, end = tally_min(at + STEP, n); i < end; i++) {
            line_feeds = (uint8_t)(line_feeds + (text[i] == '\n'));
            returns = (uint8_t)(returns + (text[i] == '\r'));
            bits |= (uint8_t)text[i];
        }
        d->line_feeds += line_feeds;
        d->returns += returns;
    }
    return bits < 0x80;
}

/* Moves on by eight bytes at a time, so some ASCII may be left. */
static size_t skip_ascii(const char *text, size_t i, size_t n)
{
    for (uint64_t word; i + sizeof word <= n && !(text[i] & 0x80); i += sizeof word) {
        memcpy(&word, text + i, sizeof word);
        word &= 0x8080808080808080;
        if (word) return i + (size_t)__builtin_ctzll(le64toh(word)) / 8;
    }
    return i;
}

/* `before`: the text since the last count. */
static tally_status refuse(tally_text_decoder *d, const char *before, size_t n,
                           char byte)
{
    const char *key = d->encoding.key ? d->encoding.key : "encoding";

    count_lines(d, before, n);
    return TALLY_FAIL(FORMAT, "%s:%" PRIu64 ": byte 0x%02x is not valid in %s; %s%s%s",
                      d->file, tally_max(d->line_feeds, d->returns) + 1,
                      (unsigned)(uint8_t)byte,
                      d->encoding.name ? d->encoding.name : "UTF-8",
                      *key ? "name the file's encoding, which is usually --data."
                           : "save the file as UTF-8",
                      key, *key ? " windows-1252" : "");
}

tally_status tally_text_decoder_check(tally_text_decoder *d, const char *text, size_t n,
                                      bool is_last)
{
    tally_text_decoder start = *d;
    size_t i = 0, length = 1;
    uint32_t code;

    if (d->encoding.any_bytes) return TALLY_OK;
    while (d->partial_bytes && d->partial_bytes < TALLY_UTF8_MAX && i < n &&
           (text[i] & 0xc0) == 0x80) {
        d->partial[d->partial_bytes++] = text[i++];
        if (tally_utf8_read(d->partial, d->partial_bytes, &code)) d->partial_bytes = 0;
    }
    if (d->partial_bytes && (i < n || is_last)) return refuse(d, text, 0, *d->partial);
    if (count_lines(d, text, n)) return TALLY_OK;
    while ((i = skip_ascii(text, i, n)) < n &&
           (length = tally_utf8_read(text + i, n - i, &code)))
        i += length;
    if (length) return TALLY_OK;
    if (is_last || n - i >= TALLY_UTF8_MAX || memchr(text + i, '\n', n - i))
        return refuse(&start, text, i, text[i]);
    memcpy(d->partial, text + i, d->partial_bytes = n - i);
    return TALLY_OK;
}

tally_status tally_text_decoder_convert(tally_text_decoder *d, char *in, size_t *n,
                                        bool is_last, char *out, size_t *got)
{
    char *from = in, *to = out;

    if (iconv(d->converter, &from, n, &to, got) == (size_t)-1 &&
        (errno == EILSEQ || (errno == EINVAL && is_last)))
        return refuse(d, out, (size_t)(to - out), *from);
    /* Encodings with combining marks hold back their last letter. */
    if (is_last && !*n) iconv(d->converter, NULL, NULL, &to, got);
    memmove(in, from, *n);
    *got = (size_t)(to - out);
    count_lines(d, out, *got);
    return TALLY_OK;
}

/* ---- whole files ---- */

size_t tally_normalize_newlines(char *text, size_t n)
{
    char *to = memchr(text, '\r', n), before = '\0';

    if (!to) return n;
    for (const char *p = to, *end = text + n; p < end; p++) {
        char c = *p;
        bool second = c == '\n' && before == '\r';

        before = c;
        if (c == '\r') c = '\n';
        if (!second) *to++ = c;
    }
    return (size_t)(to - text);
}

tally_status tally_text_decode(const char *file, const char *bytes, size_t count,
                               char **text, size_t *n)
{
    __attribute__((cleanup(tally_text_decoder_close))) tally_text_decoder d = {0};

    *text = NULL;
    TALLY_TRY(
        tally_text_decoder_open(&d, file, (tally_encoding){.key = ""}, bytes, count));
    TALLY_SCOPED char *copy = tally_allocate((d.converter ? 3 : 1) * count + 1, 1);

    if (!copy) return TALLY_FAIL(MEMORY, "no memory to read %s", file);
    char *out = d.converter ? copy + count : copy;

    memcpy(copy, bytes, count);
    *n = d.converter ? 2 * count : count;
    TALLY_TRY(d.converter ? tally_text_decoder_convert(&d, copy, &count, true, out, n)
                          : tally_text_decoder_check(&d, copy, count, true));
    if (memchr(out, '\0', *n))
        return TALLY_FAIL(
            FORMAT,
            "%s has NUL bytes, so it is no text, or UTF-16 without a byte-order mark; save the file as UTF-8",
            file);
    const size_t mark = tally_mark_length(out, *n);

    *text = strndup(out + mark, *n -= mark);
    return *text ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory to read %s", file);
}

tally_status tally_text_file_read(const char *path, size_t max_bytes, char **text,
                                  size_t *n)
{
    TALLY_SCOPED char *bytes = NULL;

    *text = NULL;
    TALLY_TRY(tally_file_read(path, max_bytes, &bytes, n));
    return tally_text_decode(path, bytes, *n, text, n);
}
