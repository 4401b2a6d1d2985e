/* checked_json.c — JSON whose last key is a checksum (XXH3-64) of all bytes before it. */

#include "run/checkpoint/checked_json.h"

#include "base/allocation.h"
#include "base/file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

static const char trailer[] = ",\n  \"manifest\": \"%016" PRIx64 "\"\n}\n";

enum { TRAILER_CAPACITY = 64 };

/* Prints the checksum key for text[0..n).  Returns its length, which is constant. */
static size_t print_trailer(char to[TRAILER_CAPACITY], const char *text, size_t n)
{
    return (size_t)snprintf(to, TRAILER_CAPACITY, trailer,
                            (uint64_t)XXH3_64bits(text, n));
}

tally_status tally_checked_json_print(const json_t *json, char **text)
{
    char *body = json ? json_dumps(json, JSON_INDENT(2)) : NULL;
    size_t length = body ? strlen(body) : 0;

    *text = body ? realloc(body, length + TRAILER_CAPACITY) : NULL;
    if (!*text) {
        free(body);
        return TALLY_FAIL(MEMORY, "no memory for the text of a manifest");
    }
    length -= 2; /* "\n}" goes behind the checksum */
    print_trailer(*text + length, *text, length);
    return TALLY_OK;
}

tally_status tally_checked_json_write(const json_t *json, const char *folder)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED char *text = NULL;

    TALLY_TRY(tally_path(path, "%s/manifest.json", folder));
    const tally_status status = tally_checked_json_print(json, &text);

    return text ? tally_file_replace(path, text, strlen(text)) : status;
}

bool tally_checked_json_verify(const char *text, size_t n)
{
    char expected[TRAILER_CAPACITY];
    size_t length = print_trailer(expected, "", 0);

    if (n <= length) return false;
    print_trailer(expected, text, n - length);
    return memcmp(text + n - length, expected, length) == 0;
}
