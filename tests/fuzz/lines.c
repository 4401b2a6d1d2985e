/* lines.c — any bytes as a model file: what is read is specs without blanks. */

#include "fuzz.h"
#include "model/arch/layer_file.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    tally_lines l;

    if (tally_lines_read(&l, "net", bytes, count) == TALLY_OK) {
        assert(l.count > 0);
        for (size_t i = 0; i < l.count; i++) {
            assert(l.at[i].spec[0] && !strpbrk(l.at[i].spec, " \t\r\n#"));
            assert(i == 0 || l.at[i].number > l.at[i - 1].number);
        }
    }
    tally_lines_close(&l);
    return 0;
}
