/* file_type.c — any bytes have a type, and those of a BMP file are decoded or refused.
 *
 * In other formats a few bytes may rightly decode to more than the memory limit. */

#include "data/image/decode/decode.h"
#include "fuzz.h"
#include "input_file.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    tally_image_decoder decoder = {
        .to.format = {.shape = {3, 2, 2}, .deep = count % 2}
    };
    tally_file_type type = tally_file_type_of(bytes, count);
    uint8_t pixels[24];
    bool unsupported;

    tally_file_type_refuse(type, "input", "text");
    if (type.kind != TALLY_FILE_BMP) return 0;
    if (tally_image_decode(&decoder, input_file(bytes, count), pixels, &unsupported))
        assert(*tally_error_sentence());
    tally_image_decoder_close(&decoder);
    return 0;
}
