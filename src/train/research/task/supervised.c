/* supervised.c — supervised learning: the mean loss of the model on labeled samples. */

#include "model/net.h"
#include "train/research/task/task.h"

static tally_status open_task(tally_objective *f, const void *options,
                              const task_terms *terms)
{
    const net_options net = {.split = terms->split ? *terms->split : (net_split){0},
                             .model = terms->model,
                             .loss = terms->loss,
                             .precision = terms->precision,
                             .source = terms->source,
                             .batch = terms->batch,
                             .recompute = terms->recompute,
                             .adapter = terms->adapter,
                             .freeze = terms->freeze,
                             .is_inference = terms->is_inference};

    (void)options;
    TALLY_TRY(tally_net_open_with(f, &net));
    f->classifies = terms->source->classes > 1;
    return TALLY_OK;
}

const training_task_ops tally_task_supervised = {
    .about = {.name = "supervised",
              .brief = "supervised learning: the model's mean loss on labeled samples",
              .paper = "",
              .brings = "reads recompute"},
    .open = open_task,
};
