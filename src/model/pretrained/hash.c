/* hash.c — identifies a pretrained model, so that a run notices when it is given another.
 *
 * The hash covers the tensors, and the options of the layers, so no setting can be left out.
 * It does not depend on the folder's path, on sharding, or on how config.json is written.
 * Architectures with has_fixed_hash contribute a fixed list of settings in place of the layers' options. */

#include "base/option.h"
#include "kernels/quantized/quantized.h"
#include "model/pretrained/pretrained.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

static uint64_t hash_text(const char *text, uint64_t hash)
{
    return XXH3_64bits_withSeed(text, strlen(text), hash);
}

static bool has_default(const tally_option *o, const char *value)
{
    char *end;

    if (!o->initial) return !*value;
    if (o->kind != TALLY_REAL) return strcmp(value, o->initial) == 0;
    return !(fabs(strtod(value, &end) - strtod(o->initial, &end)) > 0);
}

/* Options that have their default do not count, so that a layer can gain some; nor do those
 * of random initial weights. */
uint64_t tally_layers_hash(const tally_layer *layers, size_t count)
{
    char value[16 * TALLY_ROPE_MAX_DIVISORS + 1];
    uint64_t hash = 0;

    for (const tally_layer *l = layers; l < layers + count; l++) {
        hash = hash_text(l->ops->about.name, hash);
        for (const tally_option *o = l->ops->about.options; o && o->name; o++) {
            value[0] = '\0';
            tally_option_print(o, l->options, value, sizeof value);
            if (!has_default(o, value) && !strstr(o->name, "deviation"))
                hash = hash_text(value, hash_text(o->name, hash));
        }
    }
    return hash;
}

static uint64_t hash_fixed_settings(const tally_decoder *d)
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

static uint64_t hash_quantization(const tally_pretrained *p)
{
    if (!tally_pretrained_is_quantized(p)) return 0;
    return hash_text(tally_stored_quantized(p->quantized)->about.name, 0);
}

uint64_t tally_pretrained_hash_requantized(uint64_t hash, const char *from,
                                           const char *to)
{
    for (const tally_about *const *type = tally_quantized_members; *type; type++)
        if ((strcmp((*type)->name, from) == 0) != (strcmp((*type)->name, to) == 0))
            hash ^= hash_text((*type)->name, 0);
    return hash;
}

const char *tally_pretrained_quantization_for(const tally_pretrained *p, uint64_t hash,
                                              uint64_t wanted)
{
    const uint64_t difference = hash ^ hash_quantization(p) ^ wanted;

    for (const tally_about *const *type = tally_quantized_members; *type; type++)
        if (difference == hash_text((*type)->name, 0)) return (*type)->name;
    return difference ? NULL : "none";
}

uint64_t tally_pretrained_hash(const tally_pretrained *p)
{
    const tally_decoder *d = &p->config.decoder;
    uint64_t hash =
        p->config.architecture->has_fixed_hash && d->rope.scaling <= TALLY_ROPE_LLAMA3
            ? hash_fixed_settings(d)
            : p->layers_hash;

    for (size_t i = 0; i < p->count - p->is_untied; i++) {
        const tally_pretrained_tensor *t = &p->tensors[i];
        const size_t count = tally_pretrained_values(t);

        if (!t->values.at) continue; /* the files have no such head */
        hash = XXH3_64bits_withSeed(t->values.at,
                                    count * tally_stored_size(t->values.type), hash);
        tally_weight_files_release(&p->files); /* a pipeline stage needs only some */
    }
    return hash ^ hash_quantization(p);
}
