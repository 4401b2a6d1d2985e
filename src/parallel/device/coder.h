/* coder.h — what messages.c needs to know of a compressor. */

#ifndef TALLY_PARALLEL_DEVICE_CODER_H
#define TALLY_PARALLEL_DEVICE_CODER_H

#include "base/spec/option_value.h"
#include "parallel/device/messages.h"

#include <string.h>

typedef struct device_coder {
    /* Whether it has kernels for m->plan.codec.  If so, it sets m's format, or density and chunk. */
    bool (*describe)(device_messages *m);
    device_kernel encode, decode;
    /* Returns TALLY_FORMAT unless message i can be decoded.  bytes: a host's copy of all messages. */
    tally_status (*check)(const device_messages *m, size_t i,
                          const unsigned char *bytes);

    /* A dense coder adds the offsets of a unit, which begins at value `at` of a message of `count`. */
    void (*locate)(const device_messages *m, size_t count, size_t at,
                   device_unit *unit);

    /* A sparse one has none, and knows the bytes for a selection of `count` values. */
    size_t (*selection_bytes)(const device_messages *m, size_t count);

    /* Only if the kernels' form is not the one that is sent.  join returns the size, and split also checks. */
    size_t (*join)(const device_messages *m, size_t i, unsigned char *message);
    tally_status (*split)(const device_messages *m, size_t i,
                          const unsigned char *message, size_t size,
                          unsigned char *bytes);
} device_coder;

extern const device_coder device_coder_floats, device_coder_signs, device_coder_qsgd,
    device_coder_topk, device_coder_chunk_topk;

static inline bool coder_is_for(const device_messages *m, const char *name)
{
    return strcmp(m->plan.codec->ops->about.name, name) == 0;
}

static inline double coder_number(const device_messages *m, const char *option)
{
    return tally_options_number(&m->plan.codec->ops->about, m->plan.codec->options,
                                option);
}

static inline bool coder_has_choice(const device_messages *m, const char *option,
                                    const char *choice)
{
    char text[TALLY_OPTION_TEXT_MOST];

    return strcmp(tally_options_get(&m->plan.codec->ops->about, m->plan.codec->options,
                                    option, text),
                  choice) == 0;
}

#endif
