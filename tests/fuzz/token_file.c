/* token_file.c — any bytes as a token file, whose tokens must then end where it does. */

#include "data/windows/token_file.h"

#include "fuzz.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    const tally_passage head = {(const char *)bytes, count};
    tally_token_file f;

    for (size_t width = 0; width <= 8; width = width ? 2 * width : 2)
        if (tally_token_file_parse(&f, "input", head, count, width) == TALLY_OK)
            assert((f.width == 2 || f.width == 4 || f.width == 8) &&
                   f.offset + f.count * f.width == count);
    return 0;
}
