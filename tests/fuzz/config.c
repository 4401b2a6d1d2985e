/* config.c — whatever the bytes of a config.json, it is refused or describes a decoder or a
 * classifier whose tensors are listed or refused. */

#include "fuzz.h"
#include "model/pretrained/pretrained.h"

#include <stdlib.h>

static void check_decoder(const tally_decoder *d)
{
    if (d->layers < 1 || d->layers > TALLY_DECODER_LAYERS_MOST || d->head_width == 0 ||
        d->heads % d->kv_heads != 0)
        abort();
    if (d->rotary &&
        ((d->rotated ? d->rotated : d->head_width) % 2 != 0 || !(d->rope.theta > 0)))
        abort();
    for (size_t i = 0; i < d->layers; i++)
        if (d->windowed[i] && d->window == 0) abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
    tally_pretrained p = {0};
    size_t min_tensors = TALLY_OUTPUT_TENSORS + 1;

    if (tally_pretrained_config_parse(&p.config, "fuzz", (const char *)bytes, n))
        return 0;
    if (p.config.eos_count > TALLY_STOP_TOKENS_MOST) abort();
    if (!tally_pretrained_classifies(&p)) {
        check_decoder(&p.config.decoder);
        min_tensors = 2 * p.config.decoder.layers;
    }
    if (tally_pretrained_list(&p) == TALLY_OK && p.count < min_tensors) abort();
    free(p.tensors);
    return 0;
}
