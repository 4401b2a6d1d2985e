/* file_names.c — any bytes as a packed list of names, and as names that must survive packing. */

#include "data/files/names.h"
#include "fuzz.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    TALLY_SCOPED_STRBUF read = {0}, names = {0}, again = {0};
    json_auto_t *text = json_stringn((const char *)bytes, count);

    if (tally_names_unpack(text, &read) == TALLY_OK)
        assert(((const char *)read.at)[read.n - 1] == '\0');
    tally_strbuf_add(&names, bytes, count);
    tally_strbuf_add(&names, "", 1);
    json_auto_t *packed = tally_names_pack(tally_strbuf_text(&names));
    const tally_status status = tally_names_unpack(packed, &again);

    assert(!status && again.n == names.n && memcmp(again.at, names.at, names.n) == 0);
    return 0;
}
