/* methods.c — the method that the options select, and its groups of ranks. */

#include "base/scalar.h"
#include "train/admm/admm.h"

static const admm_method *const methods[] = {&admm_pdadmm, &admm_dladmm, &admm_mdlam,
                                             &admm_altmin};

const admm_method *admm_method_of(const admm_options *o)
{
    return methods[o->method];
}

int admm_count_groups(const admm_options *o, int ranks, size_t layers)
{
    if (methods[o->method]->sequential) return 1;
    const int max = (int)tally_min(tally_min((size_t)ranks, layers),
                                   o->groups ? o->groups : layers);
    /* The codes of a fixed grid cannot be divided by rows. */
    const bool may_be_uneven = o->quantize == ADMM_NONE || o->quantize == ADMM_CHANGE;
    int groups = max;

    while (ranks % groups)
        groups--;
    return groups == 1 && may_be_uneven ? max : groups;
}
