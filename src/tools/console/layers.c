/* layers.c — a model on some data, layer by layer: shapes, weights and operations. */

#include "tools/console/layers.h"

#include "base/file.h"
#include "base/text.h"
#include "data/detect.h"
#include "data/text/text.h"
#include "model/model.h"
#include "model/net.h"
#include "plan/request/names.h"
#include "tools/console/table.h"

#include <stdio.h>

static const cli_column columns[] = {
    {"layer",   "layer", -14, 0},
    {"output",      "output", -14, 0},
    {"weights",         "weights", 10, 0},
    {"flops","FLOP/row", 12, 0},
    {.key = NULL       },
};

/* "28x28x16" */
static void spell(const tally_layer *l, char text[64])
{
    size_t used = 0;

    text[0] = '\0';
    for (size_t i = 1; i < l->to.count; i++)
        tally_text_append(text, 64, &used, "%s%zu", i > 1 ? "x" : "", l->to.size[i]);
}

static void print_row(cli_table *t, const char *name, const char *output,
                      size_t weights, double flops)
{
    cli_table_text(t, name);
    cli_table_text(t, output);
    cli_table_number(t, (double)weights);
    cli_table_number(t, flops);
}

static void print_layers(const tally_objective *f)
{
    size_t count;
    const tally_layer *layers = tally_net_layers(f, &count);
    double all = 0;
    char output[64];
    cli_table t;

    cli_table_open(&t, CLI_TEXT, columns);
    for (size_t i = 0; i < count; i++) {
        const tally_layer *l = &layers[i];
        double flops = l->ops->flops ? l->ops->flops(l, 1) : 0;

        spell(l, output);
        print_row(&t, l->name, output, l->span.count, flops);
        all += flops;
    }
    print_row(&t, "all", "", f->layout.length, all);
    cli_table_close(&t);
}

tally_status cli_layers_print(const char *model, const char *data)
{
    tally_source source = {0};
    tally_objective f = {0};
    char spec[2 * TALLY_PATH_MOST], fitted[4 * TALLY_PATH_MOST];
    size_t length;

    TALLY_TRY(tally_config_check_data_name(NULL, data));
    if (tally_config_is_path(data)) {
        TALLY_TRY(tally_source_detect(data, TALLY_HINT_NONE, NULL, spec, sizeof spec));
        data = spec;
    }
    TALLY_TRY(tally_model_length(model, &length));
    TALLY_TRY(tally_text_fit(data, &tally_model_family, model, length, fitted,
                             sizeof fitted));
    const net_options options = {model, "cross_entropy",     "float", &source,
                                 1,     .is_inference = true};
    tally_status status = tally_source_open(&source, fitted);

    if (!status) status = tally_net_open_with(&f, &options);
    if (!status) {
        printf("\nOn %s, forward and backward; an image is height x width x channels\n",
               data);
        print_layers(&f);
    }
    tally_objective_close(&f);
    tally_source_close(&source);
    return status;
}
