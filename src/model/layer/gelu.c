/* gelu.c — GELU activation: x times the standard normal CDF of x.
 *
 *     form=erf     y = x P(x),  P(x) = erfc(-x / sqrt 2) / 2
 *                  dx = dy (P(x) + x p(x)),  p(x) = e^(-x^2 / 2) / sqrt(2 pi)
 *     form=tanh    y = x (1 + t) / 2,  t = tanh u,  u = sqrt(2 / pi) (x + 0.044715 x^3)
 *                  dx = dy ((1 + t) / 2 + x (1 - t^2) u' / 2)
 *
 * Hendrycks and Gimpel, Gaussian Error Linear Units, 2016, arXiv:1606.08415, section 2;
 * erf is the definition, tanh the approximation that BERT and GPT-2 were trained with.
 * No weights. */

#include "model/layer/activation.h"

typedef struct gelu {
    int form;
} gelu;

enum { ERF, TANH };

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, gelu, form, "erf", "erf|tanh",
                 "erf: exact; tanh: the tanh approximation"),
    TALLY_END,
};

static tally_activation activation_of(const tally_layer *l)
{
    const gelu *o = l->options;

    return (tally_activation){.kind = o->form == ERF ? TALLY_ACTIVATION_GELU
                                                     : TALLY_ACTIVATION_GELU_TANH};
}

const tally_layer_ops tally_layer_gelu = {
    .about = {.name = "gelu",
              .brief = "GELU activation: x times the standard normal CDF of x",
              .paper = "arXiv:1606.08415",
              .options = options,
              .options_size = sizeof(gelu)},
    ACTIVATION_FUNCTIONS,
};
