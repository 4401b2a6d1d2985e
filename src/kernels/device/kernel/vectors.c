/* vectors.c — passes over flat vectors: for error feedback, rounds of local steps, and a server's worker. */

#include "kernels/device/blocks.h"
#include "kernels/vector/descent.h"

/* For this thread's coordinates of a span. */
// NOLINTBEGIN(bugprone-macro-parentheses): it declares i
#define EACH_IN_SPAN(i, span)                                                          \
    for (size_t i = (span).first + THREAD; i < (span).first + (span).count;            \
         i += THREADS)

// NOLINTEND(bugprone-macro-parentheses)

INLINE void combine_span(const combine_arguments *a, tally_span span)
{
    EACH_IN_SPAN (i, span) {
        tally_real sum = a->factor * a->y[i];

        if (a->divisor != 1) sum /= a->divisor;
        if (a->x) sum = a->x[i] + sum;
        a->to[i] = a->scale * sum;
    }
}

KERNEL_FUNCTION kernel_combine(const void *arguments, size_t first, size_t end)
{
    const combine_arguments a = *(const combine_arguments *)arguments;

    if (!a.units) combine_span(&a, span_of_items(a.span, first, end));
    for (size_t item = first; a.units && item < end; item++)
        combine_span(&a, a.units[item].span);
}

INLINE tally_lane_bits bits_of_real(tally_real x)
{
    tally_lane_bits bits;

    memcpy(&bits, &x, sizeof x);
    return bits;
}

KERNEL_FUNCTION kernel_inspect(const void *arguments, size_t first, size_t end)
{
    const inspect_arguments a = *(const inspect_arguments *)arguments;
    const tally_span part = span_of_items(a.span, first, end);
    bool is_found = false;

    EACH_IN_SPAN (i, part)
        is_found |=
            a.y ? bits_of_real(a.x[i]) != bits_of_real(a.y[i]) : !isfinite(a.x[i]);
    if (is_found) *a.flag = 1;
}

KERNEL_FUNCTION kernel_transpose(const void *arguments, size_t first, size_t end)
{
    const transpose_arguments a = *(const transpose_arguments *)arguments;

    for (size_t item = first; item < end; item++) {
        const transposed_part part = a.parts[item];
        const size_t origin = part.bucket.first, rows = part.bucket.count / a.columns,
                     longer = part.bucket.count % a.columns;

        EACH_IN_SPAN (i, part.span) {
            const size_t column = (i - origin) % a.columns;
            const size_t j = origin + column * rows + least(column, longer) +
                             (i - origin) / a.columns;

            a.to[a.undoes ? i : j] = a.from[a.undoes ? j : i];
        }
    }
}

KERNEL_FUNCTION kernel_descend(const void *arguments, size_t first, size_t end)
{
    const descend_arguments a = *(const descend_arguments *)arguments;
    const tally_span part = span_of_items(a.span, first, end);
    const tally_nesterov_weights weights = tally_nesterov_buffer(a.beta, a.rate);

    EACH_IN_SPAN (i, part)
        a.w[i] = a.m ? tally_nesterov_step(weights, a.w[i], a.g[i], a.m + i, 0, 0)
                     : tally_sgd_step(a.w[i], a.g[i], a.rate, 0, 0);
}

KERNEL_FUNCTION kernel_round_change(const void *arguments, size_t first, size_t end)
{
    const round_change_arguments a = *(const round_change_arguments *)arguments;
    const tally_span part = span_of_items(a.span, first, end);

    EACH_IN_SPAN (i, part) {
        const tally_real change = round_anchor_at(a.y, i) - a.w[i];

        a.change[i] = isfinite(change) ? change : 0;
    }
    if (!a.sent) return;
    EACH_IN_SPAN (i, part)
        a.sent[i] = a.w[i];
}

KERNEL_FUNCTION kernel_round_merge(const void *arguments, size_t first, size_t end)
{
    const round_merge_arguments a = *(const round_merge_arguments *)arguments;
    const tally_span part = span_of_items(a.span, first, end);

    if (a.sent) {
        EACH_IN_SPAN (i, part)
            a.w[i] = round_anchor_at(a.y, i) + (a.w[i] - a.sent[i]);
    } else {
        EACH_IN_SPAN (i, part)
            a.w[i] =
                round_anchor_at(a.y, i) + a.alpha * (a.w[i] - round_anchor_at(a.y, i));
    }
}
