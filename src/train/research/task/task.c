/* task.c — the family of tasks. */

#include "train/research/task/task.h"

static const tally_about *const members[] = {
#define TASK(name) &tally_task_##name.about,
#include "train/research/task/list.def"
#undef TASK
    NULL};

const tally_family tally_task_family = {
    .name = "task",
    .flag = "--task",
    .brief = "the learning problem: which objective the model is trained on",
    .members = members,
};
