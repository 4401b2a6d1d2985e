/* cifar.h — CIFAR-10 and CIFAR-100, in their binary format. */

#ifndef TALLY_DATA_IMAGE_CIFAR_H
#define TALLY_DATA_IMAGE_CIFAR_H

#include "data/image/splits.h"

enum { TALLY_CIFAR_FILES = 6 };

typedef struct tally_cifar {
    struct {
        uint8_t *at; /* mapped */
        size_t bytes;
    } file[TALLY_CIFAR_FILES];
} tally_cifar;

/* Whether a folder holds CIFAR files. */
bool tally_cifar_is_in(const char *folder);

/* Returns TALLY_FORMAT if the folder holds the Python version instead. */
tally_status tally_cifar_check(const char *folder);

/* Fills the empty s with the images of the folder; c owns the pixels.
 *
 * coarse  use the 20 superclasses of CIFAR-100
 * schema  its classes must match, if it has any; otherwise they are set
 *
 * Close c also after a failure.  Returns TALLY_FILE, TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_cifar_open(tally_cifar *c, tally_image_splits *s, const char *folder,
                              bool coarse, tally_image_schema *schema);

/* The pixels at a sample's place. */
const uint8_t *tally_cifar_pixels(const tally_cifar *c, uint64_t place);

void tally_cifar_close(tally_cifar *c);

#endif
