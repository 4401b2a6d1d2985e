/* normalize.c — the fixed normalization of each color channel that a published model expects.
 *
 *     y[c] = (x[c] - mean[c]) / deviation[c]
 *
 * A gray image is repeated in all channels.  No weights. */

#include "graph/graph.h"
#include "graph/op/op.h"
#include "model/layer/layer.h"

#include <math.h>
#include <stdlib.h>

enum { MAX_CHANNELS = 4 };

typedef struct normalize {
    char *mean, *deviation;
} normalize;

static const tally_option options[] = {
    TALLY_OPTION(TEXT, normalize, mean, "0", NULL,
                 "the mean of each channel, joined by +"),
    TALLY_OPTION(TEXT, normalize, deviation, "1", NULL,
                 "the standard deviation of each channel, joined by +"),
    TALLY_END,
};

/* Returns how many numbers the text has, or 0 if it is no such list. */
static size_t read_list(const char *text, double to[MAX_CHANNELS])
{
    size_t count = 0;

    for (char *end; *text; text = end + (*end == '+')) {
        if (count == MAX_CHANNELS) return 0;
        to[count] = strtod(text, &end);
        if (end == text || !isfinite(to[count++])) return 0;
    }
    return count;
}

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const normalize *o = l->options;
    double mean[MAX_CHANNELS], deviation[MAX_CHANNELS] = {0};
    const size_t channels = read_list(o->mean, mean);
    bool is_valid = channels > 0 && read_list(o->deviation, deviation) == channels;

    (void)layout;
    for (size_t i = 0; i < channels; i++)
        is_valid = is_valid && deviation[i] > 0;
    if (!is_valid)
        return TALLY_FAIL(
            OPTION,
            "layer %s: expected a mean and a positive deviation for each of 1 to %d channels",
            l->name, MAX_CHANNELS);
    if (l->from.count != 4 || (l->from.size[3] != 1 && l->from.size[3] != channels))
        return TALLY_FAIL(MISMATCH,
                          "layer %s needs images that are gray or have %zu channels",
                          l->name, channels);
    l->to = l->from;
    l->to.size[3] = channels;
    return TALLY_OK;
}

/* A kernel that broadcasts over 3 values at a time is slow, so it gets a whole row of pixels. */
static tally_node *per_channel(const tally_layer *l, tally_graph *g,
                               const double *values)
{
    const size_t channels = l->to.size[3];
    tally_node *each[MAX_CHANNELS];

    for (size_t i = 0; i < channels; i++)
        each[i] = tally_spread(g, tally_constant(g, values[i]),
                               tally_shape_of(1, &(size_t){1}));
    tally_node *pixel =
        tally_apply(g, &tally_op_concatenate, &channels, channels, each);

    return g->higher_order ? pixel
                           : tally_spread(g, pixel, tally_shape_of(2, l->to.size + 2));
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const normalize *o = l->options;
    double shift[MAX_CHANNELS] = {0}, factor[MAX_CHANNELS] = {0};

    (void)w;
    read_list(o->mean, shift);
    read_list(o->deviation, factor);
    for (size_t i = 0; i < l->to.size[3]; i++) {
        shift[i] = -shift[i];
        factor[i] = 1 / factor[i];
    }
    return tally_mul(g, tally_add(g, x[0], per_channel(l, g, shift)),
                     per_channel(l, g, factor));
}

const tally_layer_ops tally_layer_normalize = {
    .about =
        {.name = "normalize",
                .brief =
             "subtracts a fixed mean from each color channel and divides by a deviation",
                .paper = "",
                .options = options,
                .options_size = sizeof(normalize)},
    .shape = shape,
    .define = define,
    .takes_pictures = true,
};
