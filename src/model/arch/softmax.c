/* softmax.c — multinomial logistic regression: one dense layer.
 *
 *     z = W x + b,  with the cross entropy of softmax(z) as its usual loss
 *
 * Convex in W and b with that loss.  d = classes (features + 1). */

#include "model/arch/mlp.h"
#include "model/layer/init.h"
#include "model/model.h"

typedef struct softmax {
    int init;
    char *sparse;
} softmax;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, softmax, init, "glorot", TALLY_INIT_WORDS,
                 "weight initialization"),
    TALLY_MLP_SPARSE_OPTION(softmax),
    TALLY_END,
};

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    const softmax *o = chosen;
    const tally_sizes hidden = {.count = 0};

    (void)features;
    return tally_mlp_build(net, o->sparse, &hidden, (tally_mlp_between){0}, o->init,
                           classes);
}

const tally_model_ops tally_model_softmax = {
    .about =
        {.name = "softmax",
                .brief = "multinomial logistic regression: one dense layer",
                .paper = "",
                .options = options,
                .options_size = sizeof(softmax),
                .brings =
             "provides linear_model optional_table\n"
             "if sparse=true provides sparse_table\n"
             "if sparse=true ignores model.init: on sparse data, where the weights start at 0"},
    .build = build,
};
