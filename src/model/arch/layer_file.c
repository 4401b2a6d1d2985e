/* layer_file.c — parses a model file into layer specs.
 *
 *     line = kind {key = value} [# anything]
 *
 * It first decodes the bytes to ASCII, then turns each line into a spec for
 * tally_net_add, which checks that the layer exists. */

#include "model/arch/layer_file.h"

#include "base/allocation.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* ---- bytes to characters ---- */

/* The offset of the low byte of a UTF-16 character, 0 or 1; -1: not UTF-16.  Without a
 * byte order mark, the zero byte of the first character decides. */
static int find_low_byte(const uint8_t *b, size_t n)
{
    if (n < 2) return -1;
    if ((b[0] == 0xff && b[1] == 0xfe) || (b[0] && !b[1])) return 0;
    if ((b[0] == 0xfe && b[1] == 0xff) || (!b[0] && b[1])) return 1;
    return -1;
}

/* Characters outside ASCII, most likely in comments, become question marks. */
static size_t decode_wide(const uint8_t *b, size_t n, int low, char *to)
{
    size_t used = 0;

    for (size_t i = 0; i + 1 < n; i += 2) {
        unsigned c = b[i + (size_t)low] | (unsigned)b[i + 1 - (size_t)low] << 8;

        if (c == 0xfeff) continue; /* the byte order mark */
        to[used] = '?';
        if (c < 0x80) to[used] = (char)c;
        used++;
    }
    return used;
}

static size_t decode(const uint8_t *b, size_t n, char *to)
{
    int low = find_low_byte(b, n);
    size_t mark = n >= 3 && memcmp(b, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;

    if (low >= 0) return decode_wide(b, n, low, to);
    memcpy(to, b + mark, n - mark);
    return n - mark;
}

/* ---- a line to a spec ---- */

static bool is_gap(char c)
{
    return c == ' ' || c == '\t' || c == ',' || c == ':' || c == '\v' || c == '\f';
}

static char lower(char c)
{
    if (c < 'A' || c > 'Z') return c;
    return (char)(c - 'A' + 'a');
}

/* Writes the words of [p, end) as a spec, with a NUL no later than end.  Words are
 * separated by ':' and ',', except around an equals sign. */
static void write_spec(const char *p, const char *end, char *spec)
{
    char *to = spec, mark = ':';

    while (p < end) {
        bool joins = to == spec || *p == '=' || to[-1] == '=';

        if (is_gap(*p)) {
            p++;
            continue;
        }
        if (!joins) {
            *to++ = mark;
            mark = ',';
        }
        while (p < end && !is_gap(*p))
            *to++ = lower(*p++);
    }
    *to = '\0';
}

/* Each spec overwrites its line, which is never shorter. */
static tally_status split_lines(tally_lines *l, char *end)
{
    size_t number = 1, capacity = 0;

    for (char *p = l->text, *next; p < end; p = next, number++) {
        char *stop = p + strcspn(p, "\r\n");
        char *comment = memchr(p, '#', (size_t)(stop - p));

        next = stop + (stop[0] == '\r' && stop[1] == '\n' ? 2 : 1);
        write_spec(p, comment ? comment : stop, p);
        if (!*p) continue;
        TALLY_TRY(tally_array_reserve(&l->at, &capacity, l->count + 1, sizeof *l->at));
        l->at[l->count++] = (tally_line){number, p};
    }
    return TALLY_OK;
}

tally_status tally_lines_read(tally_lines *l, const char *name, const uint8_t *bytes,
                              size_t n)
{
    *l = (tally_lines){.text = malloc(n + 1)};
    if (!l->text) return TALLY_FAIL(MEMORY, "%s: no memory for %zu bytes", name, n);
    size_t length = decode(bytes, n, l->text);

    l->text[length] = '\0';
    if (strlen(l->text) < length)
        return TALLY_FAIL(FORMAT, "%s is not a text file: it contains NUL bytes", name);
    TALLY_TRY(split_lines(l, l->text + length));
    if (l->count == 0)
        return TALLY_FAIL(FORMAT, "%s contains no layer; expected one layer per line",
                          name);
    return TALLY_OK;
}

void tally_lines_close(tally_lines *l)
{
    free(l->at);
    free(l->text);
    *l = (tally_lines){0};
}
