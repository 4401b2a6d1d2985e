/* digits.c — 1,797 handwritten digits of 8 x 8 pixels, part of the library.
 *
 * Alpaydin and Kaynak, Optical Recognition of Handwritten Digits, UCI Machine Learning
 * Repository, 1998, as scikit-learn ships it: pixels from 0 to 16.  The first 1,437 are
 * the training set, the last 360, by other writers, the test set. */

#include "data/image/embedded.h"
#include "data/source.h"

typedef struct digits {
    int scale;
} digits;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, digits, scale, "standard", TALLY_SCALES, TALLY_SCALE_HELP),
    TALLY_END,
};

static tally_status open(tally_source *s)
{
    const digits *o = s->options;

    return tally_embedded_digits(s, "digits8x8", o->scale, 16);
}

const tally_source_ops tally_source_digits = {
    .about = {.name = "digits",
              .brief = "1,797 handwritten digits, 8 x 8, built in",
              .paper = "Alpaydin and Kaynak, UCI, 1998",
              .options = options,
              .options_size = sizeof(digits),
              .brings = "provides built_in_data\ndefines start scale"},
    .open = open,
    .fetch = tally_images_fetch,
    .close = tally_images_close,
};
