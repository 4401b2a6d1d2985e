/* objective.c — what every objective shares: how it ends, and derivatives along v. */

#include "tally/objective.h"

#include <stdlib.h>

void tally_objective_close(tally_objective *f)
{
    if (f->ops && f->ops->close) f->ops->close(f);
    tally_layout_close(&f->layout);
    tally_layout_close(&f->kept);
    free(f->buffers);
    *f = (tally_objective){0};
}

static tally_status check(const tally_objective *f)
{
    if (f->ops->along) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED,
                      "objective %s gives only a first derivative; expected one "
                      "that implements `along`, such as a network",
                      f->ops->name ? f->ops->name : "without a name");
}

tally_status tally_hessian_product(tally_objective *f, const tally_real *w,
                                   tally_samples s, const tally_real *v,
                                   tally_real *product)
{
    TALLY_TRY(check(f));
    return f->ops->along(f, w, s, v, product, NULL);
}

tally_status tally_slope_along(tally_objective *f, const tally_real *w, tally_samples s,
                               const tally_real *v, double *slope)
{
    TALLY_TRY(check(f));
    return f->ops->along(f, w, s, v, NULL, slope);
}
