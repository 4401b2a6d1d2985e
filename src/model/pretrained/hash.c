/* hash.c — identifies a pretrained model, so that a run notices when it is given another.
 *
 * The hash covers the tensors and the settings that are not visible in their shapes.  It does
 * not depend on the folder's path, on sharding, or on how config.json is written. */

#include "model/pretrained/pretrained.h"

#include <xxhash.h>

static uint64_t hash_settings(const tally_decoder *d)
{
    const double settings[] = {d->epsilon,
                               (double)d->heads,
                               (double)d->window,
                               d->rope.theta,
                               (double)d->rope.scaling,
                               d->rope.factor,
                               d->rope.low,
                               d->rope.high,
                               d->rope.context,
                               d->unscaled,
                               d->scaled_by_layer};

    return XXH3_64bits_withSeed(d->windowed, d->layers * sizeof *d->windowed,
                                XXH3_64bits(settings, sizeof settings));
}

uint64_t tally_pretrained_hash(const tally_pretrained *p)
{
    uint64_t hash = hash_settings(&p->config.decoder);

    for (size_t i = 0; i < p->count; i++) {
        const tally_pretrained_tensor *t = &p->tensors[i];
        const size_t count = t->shape[0] * (t->dimensions == 2 ? t->shape[1] : 1);

        hash = XXH3_64bits_withSeed(t->values.at,
                                    count * tally_stored_size(t->values.type), hash);
        tally_weight_files_release(&p->files); /* a pipeline stage needs only some */
    }
    return hash;
}
