/* table_cost.c — how many rows of an embedding table a batch touches. */

#include "train/common/table_cost.h"

#include "base/declaration.h"
#include "kernels/vector/elementary.h"
#include "model/net.h"
#include "model/sparse/working_set.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

/* An output layer that shares the embedding has a gradient in every row. */
static bool starts_with_tokens(const tally_objective *f)
{
    const tally_net *net = tally_net_of(f);
    char name[2 * TALLY_NAME_MOST];

    if (!net || f->layout.count == 0 ||
        !tally_provides(&net->layers->ops->about, NULL, "token_rows"))
        return false;
    for (size_t i = 0; i < net->count; i++)
        if (net->layers[i].shared) return false;
    snprintf(name, sizeof name, "%s.weight", net->layers->name);
    return strcmp(f->layout.tensors->name, name) == 0;
}

/* A text of t tokens has about 4 t^0.7 distinct ones. */
cost_table cost_table_of(const tally_objective *net)
{
    const tally_tensor *t = net->layout.tensors;

    if (starts_with_tokens(net))
        return (cost_table){t->shape[0], t->shape[1],
                            4 * tally_math_pow((double)net->source->features, 0.7), 0.7,
                            true};
    if (!tally_net_table(net)) return (cost_table){0};
    const tally_sparse_source *sparse = tally_sparse_source_of(net->source);

    return (cost_table){t->shape[0], t->shape[1],
                        sparse ? sparse->mean_entries : (double)t->shape[0], 0.9};
}

tally_status cost_table_fit(cost_table *t, const tally_objective *net, tally_samples s)
{
    enum { RATIO = 4 };

    __attribute__((cleanup(tally_working_set_close))) tally_working_set set = {0};

    if (!t->rows || t->has_tokens || s.count < RATIO) return TALLY_OK;
    TALLY_TRY(tally_working_set_load(&set, net, s));
    const double many = fmax((double)set.rows.count, 1), samples = (double)s.count;

    s.count /= RATIO;
    TALLY_TRY(tally_working_set_load(&set, net, s));
    t->exponent =
        log(many / fmax((double)set.rows.count, 1)) / log(samples / (double)s.count);
    t->scale = many / pow(samples, t->exponent);
    return TALLY_OK;
}

double cost_table_touched(const cost_table *t, double samples)
{
    return samples > 0
               ? fmin(t->scale * tally_math_pow(samples, t->exponent), (double)t->rows)
               : 0;
}

/* Each rank has two messages for every other, which a small table does not repay. */
bool cost_table_sends_tokens(const cost_table *t, double batch, int ranks)
{
    enum { MIN_VALUES_PER_RANK = 1 << 14 };

    return t->has_tokens && batch > 0 &&
           t->rows * t->width >= MIN_VALUES_PER_RANK * (size_t)ranks &&
           cost_table_touched(t, batch) + cost_table_touched(t, batch * ranks) <
               (double)t->rows;
}
