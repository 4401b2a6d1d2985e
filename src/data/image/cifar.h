/* cifar.h — CIFAR-10 and CIFAR-100, as their binary files have them. */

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

/* Whether a folder has such files. */
bool tally_cifar_is_in(const char *folder);

/* TALLY_FORMAT where it has those for Python instead. */
tally_status tally_cifar_check(const char *folder);

/* s, which is empty, <- all that the folder has; the pixels stay in c.
 *
 * coarse  the 20 classes of CIFAR-100, not its 100
 * schema  its classes must be those, when it has any; else it gets them
 *
 * c must be closed also after a failure.  Returns TALLY_FILE, TALLY_FORMAT or
 * TALLY_MEMORY. */
tally_status tally_cifar_open(tally_cifar *c, tally_image_splits *s, const char *folder,
                              bool coarse, tally_image_schema *schema);

void tally_cifar_close(tally_cifar *c);

#endif
