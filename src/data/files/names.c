/* names.c — a list of file names as JSON, compressed if it is long.
 *
 * A few names in UTF-8 are an array.  In any other list, each byte that equals the one at its place in
 * the previous name is swapped with 0, so that numbered names are mostly zeros.  The result is
 * compressed by zlib and written in base64 without padding. */

#include "data/files/names.h"

#include "tally/layout.h"

#include "base/allocation.h"
#include "data/files/base64.h"

#include <string.h>
#include <zlib.h>

enum { PLAIN_NAMES_MAX = 32, TEXT_BYTES_MAX = 1 << 30 };

/* Encodes `plain` to `coded`, or decodes if `to` is `plain`. */
static void swap_repeats(const char *from, char *to, const char *plain, size_t n)
{
    for (size_t i = 0, start = 0, previous = 0; i < n; i++) {
        const size_t above = previous + i - start;
        const int expected = above < start ? plain[above] : 0;

        to[i] = (char)(from[i] == expected ? 0 : from[i] ? from[i] : expected);
        if (plain[i]) continue;
        previous = start;
        start = i + 1;
    }
}

static json_t *pack_plain(tally_passage names)
{
    json_auto_t *array = json_array();

    for (size_t at = 0; at < names.n; at += strlen(names.at + at) + 1)
        if (json_array_size(array) == PLAIN_NAMES_MAX ||
            json_array_append_new(array, json_string(names.at + at)) != 0)
            return NULL;
    return json_incref(array);
}

json_t *tally_names_pack(tally_passage names)
{
    json_t *plain = pack_plain(names);

    if (plain) return plain;
    uLongf n = compressBound(names.n);
    TALLY_SCOPED char *coded = tally_allocate(names.n + 1, 1);
    TALLY_SCOPED uint8_t *packed = tally_allocate(n, 1);

    if (!coded || !packed) return NULL;
    swap_repeats(names.at, coded, names.at, names.n);
    return compress(packed, &n, (const Bytef *)coded, names.n) == Z_OK
               ? tally_base64_encode(packed, n)
               : NULL;
}

static bool decompress(const tally_strbuf *packed, tally_strbuf *text)
{
    z_stream z = {.next_in = packed->at, .avail_in = (uInt)packed->n};
    Bytef piece[1 << 14];
    int code = inflateInit(&z);

    while (code == Z_OK && text->n < TEXT_BYTES_MAX && !text->failed) {
        z.next_out = piece;
        z.avail_out = sizeof piece;
        code = inflate(&z, Z_NO_FLUSH);
        tally_strbuf_add(text, piece, sizeof piece - z.avail_out);
    }
    inflateEnd(&z);
    return code == Z_STREAM_END;
}

tally_status tally_names_unpack(const json_t *json, tally_strbuf *names)
{
    TALLY_SCOPED_STRBUF packed = {0};
    bool is_valid = json_is_array(json);

    for (size_t i = 0; is_valid && i < json_array_size(json); i++) {
        const char *name = json_string_value(json_array_get(json, i));

        is_valid = name != NULL;
        if (name) tally_strbuf_add(names, name, strlen(name) + 1);
    }
    if (json_is_string(json) && tally_base64_decode(json_string_value(json), &packed) &&
        decompress(&packed, names) && names->n) {
        char *text = names->at;

        swap_repeats(text, text, text, names->n);
        is_valid = text[names->n - 1] == '\0';
    }
    TALLY_TRY(tally_strbuf_status(&packed));
    TALLY_TRY(tally_strbuf_status(names));
    return is_valid ? TALLY_OK
                    : TALLY_FAIL(FORMAT, "the run's list of files is damaged");
}
