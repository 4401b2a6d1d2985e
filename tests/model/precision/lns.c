#include "tally/precision.h"

#include "model/precision/precision.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/golden.h"

#include <stdio.h>
#include <stdlib.h>

static void check_golden(const char *name)
{
    json_t *golden = golden_open(name);
    size_t n;
    tally_real *x = golden_reals(golden_at(golden, "v"), &n), *y = random_reals(1, n);
    tally_precision p;
    char spec[64];

    snprintf(spec, sizeof spec, "lns:bits=%g,factor=%g",
             golden_number(golden, "hyper.bits", 0),
             golden_number(golden, "hyper.base_factor", 0));
    expect_ok(tally_precision_open(&p, spec));
    p.ops->round(p.options, x, n, y);
    expect_golden(name, y, n, golden_at(golden, "vq"),
                  sizeof *y == sizeof(double) ? 1e-10 : 1e-5);
    tally_precision_close(&p);
    free(x);
    free(y);
    json_decref(golden);
}

Test(lns, agrees_with_its_reference)
{
    check_golden("lns_quantize.a");
    check_golden("lns_quantize.b");
}
