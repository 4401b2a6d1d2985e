/* adamw.c — Adam whose weight decay stays out of the moments.
 *
 *     w <- w - rate decay w,  then Adam's step without L2: see two_moments.c
 *
 * Loshchilov and Hutter, Decoupled Weight Decay Regularization, 2019, arXiv:1711.05101,
 * Algorithm 2, with the schedule inside rate.  State: 2 vectors.  Elementwise. */

#include "optim/optimizer/embedding_rate.h"
#include "optim/optimizer/output_rate.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/two_moments.h"

#include <stddef.h>

static const tally_option options[] = {
    TALLY_BETA_OPTIONS,
    TALLY_EPSILON_OPTION,
    TALLY_ADAMW_DECAY_OPTIONS,
    TALLY_NU_OPTION,
    TALLY_EMBEDDING_RATE_OPTION(tally_two_moments),
    TALLY_OUTPUT_RATE_OPTIONS(tally_two_moments),
    TALLY_END,
};

static tally_status move(tally_rule *r, const tally_step *t, tally_span s,
                         tally_real *w, tally_view agreed)
{
    const tally_two_moments *o = r->options;

    for (tally_span part; s.count > 0;) {
        tally_step scaled = *t;

        scaled.rate *=
            tally_embedding_rate_next(r->layout, o->embedding_ratio, &s, &part);
        TALLY_TRY(tally_two_moments_apply(r, &scaled, part, w, agreed));
    }
    return TALLY_OK;
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    const tally_two_moments *o = r->options;

    return tally_output_rate_apply(o->output_ratio, o->output, move, r, t, s, w,
                                   agreed);
}

const tally_rule_ops tally_rule_adamw = {
    .about =
        {.name = "adamw",
                .brief = "AdamW: Adam with decoupled weight decay",
                .paper = "arXiv:1711.05101",
                .options = options,
                .options_size = sizeof(tally_two_moments),
                .slots = tally_two_moments_slots,
                .brings =
             "rate=0.001\n"
             "provides derived_rate adam_steps row_updates sparse_adam output_layer_option optional_embedding_rate\n"
             "if !.output_ratio ignores rule.output: without output_ratio"},
    .apply = apply,
};
