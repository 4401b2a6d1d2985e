/* bmp.c — a BMP file is decoded or refused.  Unlike in file_type.c, the decoder reads
 * the fuzzer's own buffer, so that a single byte beyond the file is an error. */

#include "data/image/decode/formats.h"
#include "data/io/file_type.h"
#include "fuzz.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    tally_resample to = {
        .format.shape = {3, 2, 2}
    };
    uint8_t pixels[3 * 2 * 2];

    if (tally_file_type_of(bytes, count).kind != TALLY_FILE_BMP) return 0;
    const tally_status status = tally_bmp_read(bytes, count, &to);

    assert(status == TALLY_OK || status == TALLY_FORMAT);
    if (status == TALLY_OK) tally_resample_end(&to, pixels);
    tally_resample_close(&to);
    return 0;
}
