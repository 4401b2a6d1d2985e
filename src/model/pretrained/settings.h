/* settings.h — readers of the keys of config.json that several architectures have. */

#ifndef TALLY_MODEL_PRETRAINED_SETTINGS_H
#define TALLY_MODEL_PRETRAINED_SETTINGS_H

#include "model/pretrained/architecture.h"

enum { TALLY_MAX_HEADS = 1 << 16 };

/* ---- settings.c ---- */

/* The defaults of an architecture.  kv_heads or head_width 0: from the other sizes. */
typedef struct tally_default_sizes {
    size_t vocabulary, context, layers, width, hidden, heads, kv_heads, head_width;
    bool tied;
} tally_default_sizes;

/* Reads the sizes, by the keys that Llama has for them. */
void tally_read_sizes(tally_keys *r, tally_decoder *d, tally_default_sizes absent);

/* sliding_window and layer_types.  d->windowed has the default of the latter. */
void tally_read_windows(tally_keys *r, tally_decoder *d, bool enabled, size_t absent);

/* pad_token_id, for an architecture that does not train its embedding; absent < 0: none. */
void tally_read_padding(tally_keys *r, tally_decoder *d, int64_t absent);

/* The activation function of a feed-forward network without a gate, as d->activation. */
const char *tally_read_activation(tally_keys *r, const char *key, const char *absent);

/* The name that transformers has for such a value. */
const char *tally_activation_name(const char *activation);

/* Whether the window of some layer is shorter than the context. */
bool tally_has_windows(const tally_decoder *d);

/* The least n such that exactly every n-th layer has no window; 0 if there is none. */
size_t tally_window_period(const tally_decoder *d);

/* ---- rotary.c ---- */

/* What an architecture's config class makes of the keys outside the rotary parameters. */
typedef struct tally_default_rope {
    double theta;
    double fraction; /* of a head that is rotated; 0: only all of it can be */
    /* context: replaces the parameters' original_max_position_embeddings, unless 0. */
    size_t context;
    bool yarn_is_longrope;
} tally_default_rope;

/* rope_theta, partial_rotary_factor, original_max_position_embeddings.  fraction: as above. */
tally_default_rope tally_read_default_rope(tally_keys *r, double theta,
                                           double fraction);

/* rope_parameters, or rope_scaling as transformers 4 wrote it; after the sizes. */
void tally_read_rope(tally_keys *r, tally_decoder *d, tally_default_rope absent);

/* Reads the rotary settings of an object, which may be NULL, that `key` names in error
 * messages. */
tally_rope tally_read_rope_of(tally_keys *top, const char *key, json_t *parameters,
                              tally_decoder *d, tally_default_rope absent);

#endif
