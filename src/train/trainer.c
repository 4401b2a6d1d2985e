/* trainer.c — the family of trainers. */

#include "train/trainer.h"

#include "optim/schedule/schedule.h"
#include "train/common/learner/learner.h"

#include <string.h>

static const tally_about *const members[] = {
#define TRAINER(name) &tally_trainer_##name.about,
#include "train/list.def"
#undef TRAINER
    NULL};

const tally_family tally_trainer_family = {
    .name = "trainer",
    .flag = "--trainer",
    .brief = "the training loop: how the work is distributed over ranks",
    .members = members,
};

bool tally_trainer_has(const tally_trainer_ops *ops, tally_trait trait)
{
    unsigned traits = ops->traits;

    if (!traits && ops->roles && !ops->no_exchange)
        traits = TALLY_STEPS_BY_RULE | TALLY_LOSES_RANKS | TALLY_HAS_CONSISTENCY;
    else if (!traits && !ops->no_exchange)
        traits = TALLY_STEPS_BY_RULE | TALLY_EXCHANGES;
    return (traits & trait) != 0;
}

bool tally_trainer_spec_has(const char *spec, tally_trait trait)
{
    size_t length = strcspn(spec, ":");
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_trainer_family, i)); i++)
        if (strlen(about->name) == length && strncmp(about->name, spec, length) == 0)
            return tally_trainer_has((const void *)about, trait);
    return false;
}

bool tally_trainer_shows(const tally_run *run, uint64_t step)
{
    const tally_config *o = run->options;
    const tally_learner *l = run->learner;

    return step == run->steps ||
           (l && l->control.checkpoint_step && step >= l->control.checkpoint_step) ||
           (l && l->control.log_step && step >= l->control.log_step) ||
           step % run->steps_per_epoch == 0 ||
           schedule_ends_cycle(&run->schedule, step) ||
           (o->log_every && step % o->log_every == 0) ||
           (o->checkpoint_every && step % o->checkpoint_every == 0);
}

tally_status tally_register_trainer(const tally_trainer_ops *ops)
{
    return tally_family_register(&tally_trainer_family, &ops->about);
}
