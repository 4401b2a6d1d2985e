/* members.c — which members of a family a spec names: none, one or several. */

#include "tally/probe.h"

#include "data/augment/augment.h"
#include "model/tuning/adapter.h"
#include "plan/request/settings.h"
#include "train/research/task/adversarial/adversary.h"

#include <stdio.h>
#include <string.h>

bool tally_spec_may_join(const tally_family *family)
{
    return family == &tally_augment_family || family == &tally_probe_family;
}

bool tally_spec_is_word(const tally_family *family, const char *spec)
{
    return (family == &tally_comm_family && strcmp(spec, "auto") == 0) ||
           ((family == &tally_penalty_family || family == &tally_prox_family ||
             family == &tally_clip_family || family == &tally_attack_family ||
             tally_spec_may_join(family) || family == &tally_adversary_family ||
             family == &tally_adapter_family) &&
            strcmp(spec, "none") == 0);
}

void tally_spec_take_member(const tally_family *family, const char **spec,
                            char one[TALLY_SPEC_MOST])
{
    size_t length = strlen(*spec);
    const char *next = NULL;

    if (tally_spec_may_join(family)) next = tally_augment_next(*spec, &length);
    snprintf(one, TALLY_SPEC_MOST, "%.*s", (int)length, *spec);
    *spec = next;
}
