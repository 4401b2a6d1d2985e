/* fp16.c — half precision: 11 significant bits and a narrow range.
 *
 *     y = fp16(x) fp16(W)^T,   dW = fp16(S dy)^T fp16(x) / S,   dx = fp16(S dy) fp16(W) / S
 *
 * Values below 6e-8 underflow and values above 65504 overflow, so the loss is
 * multiplied by a dynamic scale S: see model/loss_scaling.c.  Micikevicius et al.,
 * Mixed Precision Training, 2017, arXiv:1710.03740.  Here weights, activations and sums stay
 * in fp32. */

#include "model/precision/narrow.h"
#include "model/precision/precision.h"

typedef struct fp16 {
    double scale, least;
    uint64_t interval;
} fp16;

static const tally_option options[] = {
    TALLY_OPTION(REAL, fp16, scale, "65536", "[1, 1e30]", "initial loss scale"),
    TALLY_OPTION(REAL, fp16, least, "1", "(0, 1e30]",
                 "minimum loss scale; an overflow at this scale ends the run"),
    TALLY_OPTION(COUNT, fp16, interval, "2000", "[1, 16777216]",
                 "number of gradients without overflow before the scale doubles"),
    TALLY_END,
};

static void round_range(const void *context, size_t first, size_t end)
{
    const precision_rounding r = *(const precision_rounding *)context;
    const precision_format half = {10, -14, 65504};
    const tally_real most = (tally_real)half.most;

    for (size_t i = first; i < end; i++) {
        tally_real size = precision_narrow((tally_real)fabs((double)r.x[i]), half);

        size = size <= most ? size : (tally_real)INFINITY;
        r.to[i] = r.x[i] < 0 ? -size : size;
    }
}

static void round_each(const void *context, const tally_real *x, size_t n,
                       tally_real *to)
{
    tally_share_range(n, 1, round_range, &(precision_rounding){context, x, to});
}

static tally_loss_scale loss_scale(const void *context)
{
    const fp16 *o = context;

    return (tally_loss_scale){o->scale, o->least, o->interval};
}

const tally_precision_ops tally_precision_fp16 = {
    .about = {.name = "fp16",
              .brief = "matrix multiplications in float16, with dynamic loss scaling",
              .paper = "arXiv:1710.03740",
              .options = options,
              .options_size = sizeof(fp16)},
    .round = round_each,
    .loss_scale = loss_scale,
};
