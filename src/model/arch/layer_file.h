/* layer_file.h — a net as a text file, one layer a line, as the specs of its layers.
 *
 *     conv out=16 size=3      # what follows # is for people
 *     relu
 *
 * is "conv:out=16,size=3" and "relu". */

#ifndef TALLY_MODEL_ARCH_LAYER_FILE_H
#define TALLY_MODEL_ARCH_LAYER_FILE_H

#include "tally/status.h"

#include <stdint.h>

typedef struct tally_line {
    size_t number;    /* in the file, from 1 */
    const char *spec; /* in lower case */
} tally_line;

typedef struct tally_lines {
    char *text;     /* owned; the specs are in it */
    tally_line *at; /* owned; lines without a layer are left out */
    size_t count;
} tally_lines;

/* Reads bytes[0..n), a file called `name`, whatever editor wrote it: a byte order mark,
 * UTF-16, any line ends or none at the end, any letter case, tabs, commas, blanks
 * around an equals sign.  Returns TALLY_FORMAT when it is no text, or TALLY_MEMORY; l
 * must then still be closed. */
tally_status tally_lines_read(tally_lines *l, const char *name, const uint8_t *bytes,
                              size_t n);
void tally_lines_close(tally_lines *l);

#endif
