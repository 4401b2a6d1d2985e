/* config.h — the config.json of a Hugging Face model, as transformers 4 and 5 write it. */

#ifndef TALLY_MODEL_PRETRAINED_CONFIG_H
#define TALLY_MODEL_PRETRAINED_CONFIG_H

#include "model/pretrained/architecture.h"

enum {
    TALLY_CONFIG_BYTES_MOST = 1 << 20,
    TALLY_STOP_TOKENS_MOST = 32,
};

typedef struct tally_pretrained_config {
    const tally_architecture *architecture;
    tally_decoder decoder;   /* of a language model */
    tally_backbone backbone; /* of a classifier */
    uint32_t eos[TALLY_STOP_TOKENS_MOST];
    size_t eos_count;
} tally_pretrained_config;

/* Parses text[0..n); path is for error messages.  Keys that are absent get the defaults of
 * transformers.  Returns TALLY_FORMAT, or TALLY_UNSUPPORTED for a model type or a key that
 * is not implemented. */
tally_status tally_pretrained_config_parse(tally_pretrained_config *c, const char *path,
                                           const char *text, size_t n);

/* Parses the config.json of a folder, and its preprocessor_config.json or generation_config.json. */
tally_status tally_pretrained_config_read(tally_pretrained_config *c, const char *dir);

#endif
