/* json_members.c — any bytes as a JSON object: its cells, or its error, are those of Jansson. */

#include "json_members.h"

#include "fuzz.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    const outcome o = compare_with_jansson((tally_passage){(const char *)bytes, count});

    assert(o != DIFFERENT);
    return 0;
}
