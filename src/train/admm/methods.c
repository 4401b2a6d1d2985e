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
    int groups = (int)tally_min(tally_min((size_t)ranks, layers),
                                o->groups ? o->groups : layers);

    while (ranks % groups)
        groups--;
    return groups;
}
