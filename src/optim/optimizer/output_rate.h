/* output_rate.h — another learning rate for the output layer, for an elementwise optimizer. */

#ifndef TALLY_OPTIM_OPTIMIZER_OUTPUT_RATE_H
#define TALLY_OPTIM_OPTIMIZER_OUTPUT_RATE_H

#include "base/scalar.h"
#include "optim/optimizer/rule.h"

#include <string.h>

/* The options of the output layer's learning rate, for an options struct with `double
 * output_ratio` and `char *output`. */
#define TALLY_OUTPUT_RATE_OPTIONS(type)                                                \
    TALLY_OPTION(                                                                      \
        REAL, type, output_ratio, NULL, "(0, inf)",                                    \
        "learning rate of the output layer, as a multiple of --lr; default: 1"),       \
        TALLY_OPTION(                                                                  \
            TEXT, type, output, NULL, NULL,                                            \
            "with output_ratio: the name of that layer; default: the last with weights")

/* Empty if the layout, which may be a shard, has no part of the layer.  layer NULL: the last. */
static inline tally_span tally_output_span(const tally_layout *layout,
                                           const char *layer)
{
    const char *name = layer ? layer : layout->tensors[layout->count - 1].name;
    const char *dot = layer ? NULL : strrchr(name, '.');
    const size_t length = dot ? (size_t)(dot - name) : strlen(name);
    tally_span span = {0};

    for (size_t i = layout->count; i-- > 0;) {
        const tally_tensor *t = &layout->tensors[i];

        if (strncmp(t->name, name, length) == 0 &&
            (t->name[length] == '.' || !t->name[length]))
            span = (tally_span){t->span.first, span.count + t->span.count};
        else if (span.count)
            break;
    }
    return span;
}

/* Calls `apply` for the parts of s before, in and after the layer.  ratio NAN: for all of s. */
static inline tally_status tally_output_rate_apply(double ratio, const char *layer,
                                                   tally_rule_update *apply,
                                                   tally_rule *r, const tally_step *t,
                                                   tally_span s, tally_real *w,
                                                   tally_view agreed)
{
    if (!(ratio > 0) || s.count == 0) return apply(r, t, s, w, agreed);
    const tally_span output = tally_output_span(r->layout, layer);
    const size_t first = tally_max(output.first, s.first), end = s.first + s.count;
    const size_t past = tally_min(output.first + output.count, end);
    tally_step scaled = *t;

    if (first >= past) return apply(r, t, s, w, agreed);
    scaled.rate *= ratio;
    TALLY_TRY(apply(r, t, (tally_span){s.first, first - s.first}, w, agreed));
    TALLY_TRY(apply(r, &scaled, (tally_span){first, past - first}, w, agreed));
    return apply(r, t, (tally_span){past, end - past}, w, agreed);
}

#endif
