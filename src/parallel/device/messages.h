/* messages.h — the messages of a compressor for some spans of a vector on a device.
 *
 *     out   device_messages_encode, _download; after a wait, _get for each
 *     in    device_messages_put for each; then _upload, _decode
 *
 * They have the bits of tally_codec_encode, and decode as tally_codec_decode does. */

#ifndef TALLY_PARALLEL_DEVICE_MESSAGES_H
#define TALLY_PARALLEL_DEVICE_MESSAGES_H

#include "tally/codec.h"

#include "kernels/device/memory.h"

/* The messages [first, end). */
typedef struct message_range {
    size_t first, end;
} message_range;

/* Where the parts of a message begin in their arrays. */
typedef struct message_place {
    tally_span span;
    size_t unit, selection, entry;
    size_t byte, joined; /* as the kernels have it, and as it is sent if that differs */
} message_place;

typedef struct device_messages_plan {
    const tally_codec *codec; /* borrowed */
    size_t block; /* a message consists of one for each so many values; 0: it is one */
    const tally_span *spans;
    size_t count;
    size_t copies; /* the senders of each that it holds at a time */
    bool encodes;  /* into the first copy */
} device_messages_plan;

/* Starts as {0}, which can be closed. */
typedef struct device_messages {
    const struct device_coder *coder;
    device_messages_plan plan; /* without its spans */
    dense_format format;
    double density; /* of a sparse message */
    size_t chunk;   /* the values of a selection; 0: those of a message */
    device_arena arena;
    message_place *places; /* for each message, and for the end */
    device_mirror units, selections, bytes;
    sparse_arguments sparse; /* all but the fields that change */
    unsigned char *joined;
} device_messages;

/* A residual that is not finite must show in the messages, which plain floats do not check. */
bool device_messages_support(const tally_codec *codec, bool has_residual);

/* Whether the codec only converts to a 16-bit type, and to which. */
bool device_messages_are_halves(const tally_codec *codec, device_type *type);

/* The codec is supported.  Close m also after a failure, when no work is pending. */
tally_status device_messages_open(device_messages *m, device *d,
                                  device_messages_plan plan);
void device_messages_close(device_messages *m);

/* `values` is a flat vector, here and below.  step: that of a tally_piece. */
tally_status device_messages_encode(const device_messages *m, message_range r,
                                    tally_real *values, uint64_t step);
tally_status device_messages_download(const device_messages *m, message_range r);

/* Returns the size.  *message is valid until the next download of it. */
size_t device_messages_get(const device_messages *m, size_t i, const void **message);

/* Returns TALLY_FORMAT if a downloaded message cannot be decoded, since its values were not finite. */
tally_status device_messages_check(const device_messages *m, size_t i);

/* Returns TALLY_FORMAT for such a message too, and for a wrong size. */
tally_status device_messages_put(const device_messages *m, size_t copy, size_t i,
                                 const void *message, size_t bytes);
tally_status device_messages_upload(const device_messages *m, size_t copy,
                                    message_range r);

/* values <- factor times the decoded values, or with `adds` plus that. */
tally_status device_messages_decode(const device_messages *m, size_t copy,
                                    message_range r, tally_real *values,
                                    tally_real factor, bool adds);

/* Runs the kernel `combine` on the spans of these messages. */
tally_status device_messages_combine(const device_messages *m, message_range r,
                                     combine_arguments a);

/* residual <- rate (values - the decoded values of the first copy), as tally_memory_keep does. */
tally_status device_messages_keep(const device_messages *m, message_range r,
                                  const tally_real *values, tally_real *residual,
                                  double rate);

#endif
