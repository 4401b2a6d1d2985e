/* digits.c — 1,797 handwritten digits of 8 x 8 pixels, part of the library.
 *
 * Alpaydin and Kaynak, Optical Recognition of Handwritten Digits, UCI Machine Learning
 * Repository, 1998, as scikit-learn ships it: pixels from 0 to 16.  The first 1,437 are
 * the training set, the last 360, by other writers, the test set. */

#include "data/image/embedded.h"
#include "data/source.h"

static const uint8_t train_images[] = {
#embed "embedded/digits8x8-train-images-idx3-ubyte.gz"
};
static const uint8_t train_labels[] = {
#embed "embedded/digits8x8-train-labels-idx1-ubyte.gz"
};
static const uint8_t test_images[] = {
#embed "embedded/digits8x8-test-images-idx3-ubyte.gz"
};
static const uint8_t test_labels[] = {
#embed "embedded/digits8x8-test-labels-idx1-ubyte.gz"
};

static tally_status open(tally_source *s)
{
    const uint8_t *const files[] = {train_images, train_labels, test_images,
                                    test_labels};
    const size_t bytes[] = {sizeof train_images, sizeof train_labels,
                            sizeof test_images, sizeof test_labels};

    return tally_embedded_digits(s, "digits8x8", files, bytes, 16);
}

const tally_source_ops tally_source_digits = {
    .about = {.name = "digits",
              .brief = "1,797 handwritten digits, 8 x 8, built in",
              .paper = "Alpaydin and Kaynak, UCI, 1998",
              .options = tally_embedded_options,
              .options_size = sizeof(tally_embedded),
              .brings = "provides built_in_data\ndefines start scale"},
    .open = open,
    .fetch = tally_images_fetch,
    .close = tally_images_close,
};
