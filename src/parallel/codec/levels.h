/* levels.h — quantizers with up to four levels, for the values that top-k keeps. */

#ifndef TALLY_CODEC_LEVELS_H
#define TALLY_CODEC_LEVELS_H

#include "parallel/codec/rice.h"

typedef enum tally_quantizer {
    TALLY_SIGN_AND_MAGNITUDE,
    TALLY_SIGN_ONLY,
    TALLY_DEVIATIONS
} tally_quantizer;

enum { TALLY_MAX_LEVELS = 4 };

/* Bits of a value's code, and of the table that decodes the codes. */
unsigned tally_levels_code_bits(tally_quantizer q);
unsigned tally_levels_table_bits(tally_quantizer q);

/* code[0 .. c) <- the codes of v[0 .. c), c > 0; writes their table.  The table is not finite
 * if a value is not. */
void tally_levels_write(tally_quantizer q, const float *v, size_t c,
                        unsigned char *code, tally_packer *to);

/* level[code] <- the value of each code. */
void tally_levels_read(tally_quantizer q, tally_bit_reader *from,
                       float level[TALLY_MAX_LEVELS]);

#endif
