/* trainers.c — what each trainer allocates beside the learner and the network. */

#include "train/common/memory/trainers.h"

#include "base/declaration.h"
#include "train/server/store/store.h"
#include "train/trainer.h"

bool trainer_memory_is_known(const char *spec)
{
    const tally_trainer_ops *ops =
        (const void *)tally_spec_member(&tally_trainer_family, spec);

    if (!ops || ops->objective) return false;
    return tally_trainer_has(ops, TALLY_LEARNS) || ops == &tally_trainer_server ||
           ops == &tally_trainer_hogwild || ops == &tally_trainer_admm ||
           ops == &tally_trainer_layerwise;
}

/* A consistency model may hand the run to another trainer. */
static const tally_trainer_ops *trainer_of(const tally_config *o)
{
    const tally_trainer_ops *ops =
        (const void *)tally_spec_member(&tally_trainer_family, o->trainer);
    const tally_consistency_ops *consistency =
        (const void *)tally_spec_member(&tally_consistency_family, o->consistency);

    if (ops == &tally_trainer_server && consistency && consistency->trainer)
        return consistency->trainer;
    return ops;
}

static tally_status plan_with(trainer_memory_function *plan,
                              const trainer_memory_job *job, trainer_memory *m)
{
    const tally_about *about;
    void *options;

    TALLY_TRY(tally_family_open(&tally_trainer_family, job->options->trainer, &about,
                                &options));
    const tally_status status = plan(job, options, m);

    tally_options_close(about, options);
    return status;
}

tally_status trainer_memory_plan(const trainer_memory_job *job, trainer_memory *m)
{
    const tally_trainer_ops *ops = trainer_of(job->options);
    const double vector = (double)job->net->layout.length * sizeof(tally_real);

    *m = (trainer_memory){0};
    if (ops == &tally_trainer_server) return plan_with(server_memory_plan, job, m);
    if (ops == &tally_trainer_admm) return plan_with(admm_memory_plan, job, m);
    if (ops == &tally_trainer_layerwise)
        return plan_with(layerwise_memory_plan, job, m);
    m->gradients = vector;
    if (ops != &tally_trainer_hogwild) return TALLY_OK;
    /* The weights as read and as updated, and the shared window or the weights to evaluate. */
    m->buffers = 3 * vector;
    return TALLY_OK;
}
