/* network.c — a network on random samples, and what its listener heard. */

#include "support/network.h"

#include "support/arrays.h"
#include "support/expect.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { FEATURES = 6, CLASSES = 4 };

/* Rows become texts of tokens, each of which has a label: what a transformer reads. */
static void write_texts(network *n, size_t count)
{
    n->samples.labels = n->source.labels = FEATURES;
    memset(n->source.shape, 0, sizeof n->source.shape);
    for (size_t i = 0; i < count * FEATURES; i++) {
        n->x[i] = (tally_real)((i * i / 3) % CLASSES);
        n->label[i] = (int32_t)(i * i / 5 % CLASSES);
    }
}

void network_open(network *n, const char *model, const char *loss, size_t count,
                  size_t batch)
{
    const bool square = strncmp(model, "image_classifier", 16) == 0;
    const size_t features = square ? 4 * 4 : FEATURES;

    *n = (network){.x = random_reals(9, count * features)};
    cr_assert(count <= sizeof n->rows / sizeof *n->rows);
    for (size_t i = 0; i < count; i++) {
        n->label[i] = (int32_t)(i % CLASSES);
        n->rows[i] = i;
    }
    n->samples = (memory_samples){count, features, CLASSES, n->x, n->label};
    n->source = memory_source(&n->samples);
    memcpy(n->source.shape, (size_t[]){1, square ? 4 : 2, square ? 4 : 3},
           sizeof n->source.shape);
    if (strncmp(model, "transformer", 11) == 0) write_texts(n, count);
    if (strncmp(model, "text_classifier", 15) == 0) {
        write_texts(n, count);
        n->samples.labels = n->source.labels = 0; /* one for each text */
        n->source.shape[2] = FEATURES;
    }
    expect_ok(tally_net_open(&n->f, model, loss, &n->source, batch));
    size_t length = n->f.layout.length;

    n->w = random_reals(10, length);
    n->g = random_reals(11, length);
    n->heard_g = random_reals(12, length);
    expect_ok(n->f.ops->init(&n->f, 1, n->w));
    for (size_t i = 0; i < length; i++)
        n->g[i] = (tally_real)NAN;
}

void network_close(network *n)
{
    tally_objective_close(&n->f);
    free(n->x);
    free(n->w);
    free(n->g);
    free(n->heard_g);
}

tally_samples network_samples(const network *n, size_t count)
{
    return (tally_samples){.split = TALLY_TRAIN,
                           .rows = count ? n->rows : NULL,
                           .count = count,
                           .weight = count ? 1 / (double)count : 0};
}

static tally_status hear(void *context, tally_span s)
{
    network *n = context;

    cr_assert(lt(sz, n->heard_count, HEARD_MOST));
    n->heard[n->heard_count++] = s;
    memcpy(n->heard_g + s.first, n->g + s.first, s.count * sizeof *n->g);
    return TALLY_OK;
}

tally_status network_gradient(network *n, size_t count, tally_score *score)
{
    n->heard_count = 0;
    TALLY_TRY(n->f.ops->gradient(&n->f, n->w, network_samples(n, count), n->g,
                                 (tally_listener){hear, n}, score));
    return TALLY_OK;
}
