/* mnist1k.c — 1,000 pictures of MNIST, part of the library.
 *
 * LeCun, Bottou, Bengio and Haffner, Gradient-based learning applied to document
 * recognition, 1998.  The first 80 of each digit of the training set and the first 20
 * of each of the test set, in their order.  For tests and first runs; accuracy on it
 * is not accuracy on MNIST. */

#include "data/image/embedded.h"
#include "data/source.h"

typedef struct mnist1k {
    int scale;
} mnist1k;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, mnist1k, scale, "standard", TALLY_SCALES, TALLY_SCALE_HELP),
    TALLY_END,
};

static tally_status open(tally_source *s)
{
    const mnist1k *o = s->options;

    return tally_embedded_digits(s, "mnist1k", o->scale, 255);
}

const tally_source_ops tally_source_mnist1k = {
    .about = {.name = "mnist1k",
              .brief = "1,000 MNIST images, 28 x 28, built in",
              .paper = "LeCun et al., Proceedings of the IEEE 86, 1998",
              .options = options,
              .options_size = sizeof(mnist1k),
              .brings = "provides built_in_data\ndefines start scale"},
    .open = open,
    .fetch = tally_images_fetch,
    .close = tally_images_close,
};
