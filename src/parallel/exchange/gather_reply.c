/* gather_reply.c — the compressor with which the owner of a shard returns the sum.
 *
 * Uncompressed replies are half of an all-reduce's bytes, however short the messages are.  1-bit Adam
 * and BytePS compress them like the messages.  That suits only some compressors: a sum of sparse
 * vectors is denser, a fixed threshold or range is meant for one sender's values, and the noise of a
 * reply is not averaged over the senders.
 *
 *     messages                     replies under back=auto
 *     16 bits, QSGD with norm=inf  the same
 *     scaled signs                 the same, with error feedback
 *     top-k of less than 0.8 %     top-k of ten times as many values, with error feedback
 *     others                       4 bits of QSGD with norm=inf, or 8, 16 or 32 if the messages have as many */

#include "base/declaration.h"
#include "base/spec/pairs.h"
#include "parallel/exchange/cost.h"
#include "parallel/exchange/gather.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const double reply_density_ratio = 10;
static const double max_reply_density = 0.08; /* from which 4 bits are shorter */

/* The exchange reports a bad spec. */
static const char *quantizer_for(const char *codec)
{
    enum { VALUES = 1 << 16 };

    double bytes = 0;

    if (exchange_message_bytes(codec, VALUES, &bytes)) tally_error_clear();
    if (bytes >= 2 * VALUES) return bytes >= 4 * VALUES ? "fp32" : "bf16";
    return bytes >= VALUES ? "qsgd:levels=127,norm=inf" : "qsgd:levels=7,norm=inf";
}

static bool provides(const char *codec, const char *capability)
{
    const tally_about *about;
    void *keys;

    if (tally_family_open(&tally_codec_family, codec, &about, &keys)) {
        tally_error_clear();
        return false;
    }
    const bool has_it = tally_provides(about, keys, capability);

    tally_options_close(about, keys);
    return has_it;
}

const char *gather_reply_spec(const gather *g, const char *codec, const char *aggregate,
                              char text[REPLY_SPEC_MAX])
{
    const bool has_feedback = g->back == AUTO_BACK && g->memory != NONE;
    const char *k = tally_spec_value(NULL, codec, "k").at;
    const double density = k ? reply_density_ratio * strtod(k, NULL) : 1;

    if (g->back == CODED) return codec;
    if (g->back == FULL || provides(codec, "uncompressed") ||
        !tally_spec_provides(&tally_aggregate_family, aggregate, "plain_mean"))
        return "fp32";
    if (provides(codec, "low_distortion") ||
        (has_feedback && provides(codec, "scaled_signs")))
        return codec;
    if (!has_feedback || !provides(codec, "largest_values") ||
        density >= max_reply_density)
        return quantizer_for(codec);
    snprintf(text, REPLY_SPEC_MAX, "%.*s:k=%g", (int)strcspn(codec, ":"), codec,
             density);
    return text;
}
