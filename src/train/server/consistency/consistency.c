/* consistency.c — the family of consistencies. */

#include "train/server/store/store.h"

static const tally_about *const members[] = {
#define CONSISTENCY(name) &tally_consistency_##name.about,
#include "train/server/consistency/list.def"
#undef CONSISTENCY
    NULL};

const tally_family tally_consistency_family = {
    .name = "consistency",
    .flag = "--consistency",
    .brief = "consistency model of the parameter server: when workers wait",
    .members = members,
};
