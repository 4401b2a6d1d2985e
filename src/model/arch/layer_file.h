/* layer_file.h — parses a model file, with one layer per line, into layer specs.
 *
 *     conv out=16 size=3      # a comment
 *     relu
 *
 * becomes "conv:out=16,size=3" and "relu". */

#ifndef TALLY_MODEL_ARCH_LAYER_FILE_H
#define TALLY_MODEL_ARCH_LAYER_FILE_H

#include "tally/status.h"

#include <stdint.h>

typedef struct tally_line {
    size_t number;    /* in the file, from 1 */
    const char *spec; /* in lower case */
} tally_line;

typedef struct tally_lines {
    char *text;     /* owned; holds the specs */
    tally_line *at; /* owned; lines without a layer are left out */
    size_t count;
} tally_lines;

/* Parses bytes[0..n) of the file `name`.  Accepts what the decoder does, any line
 * endings, any letter case, tabs, commas, and spaces around an equals sign.  Returns
 * TALLY_FORMAT if it is not text, or TALLY_MEMORY; l must then still be closed. */
tally_status tally_lines_read(tally_lines *l, const char *name, const uint8_t *bytes,
                              size_t n);
void tally_lines_close(tally_lines *l);

#endif
