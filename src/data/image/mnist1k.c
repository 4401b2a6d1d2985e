/* mnist1k.c — 1,000 pictures of MNIST, part of the library.
 *
 * LeCun, Bottou, Bengio and Haffner, Gradient-based learning applied to document
 * recognition, 1998.  The first 80 of each digit of the training set and the first 20
 * of each of the test set, in their order.  For tests and first runs; accuracy on it
 * is not accuracy on MNIST. */

#include "data/image/embedded.h"
#include "data/source.h"

static const uint8_t train_images[] = {
#embed "embedded/mnist1k-train-images-idx3-ubyte.gz"
};
static const uint8_t train_labels[] = {
#embed "embedded/mnist1k-train-labels-idx1-ubyte.gz"
};
static const uint8_t test_images[] = {
#embed "embedded/mnist1k-test-images-idx3-ubyte.gz"
};
static const uint8_t test_labels[] = {
#embed "embedded/mnist1k-test-labels-idx1-ubyte.gz"
};

static tally_status open(tally_source *s)
{
    const uint8_t *const files[] = {train_images, train_labels, test_images,
                                    test_labels};
    const size_t bytes[] = {sizeof train_images, sizeof train_labels,
                            sizeof test_images, sizeof test_labels};

    return tally_embedded_digits(s, "mnist1k", files, bytes, 255);
}

const tally_source_ops tally_source_mnist1k = {
    .about = {.name = "mnist1k",
              .brief = "1,000 MNIST images, 28 x 28, built in",
              .paper = "LeCun et al., Proceedings of the IEEE 86, 1998",
              .options = tally_embedded_options,
              .options_size = sizeof(tally_embedded),
              .brings = "provides built_in_data\ndefines start scale"},
    .open = open,
    .fetch = tally_images_fetch,
    .close = tally_images_close,
};
