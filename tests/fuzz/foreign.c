/* foreign.c — whatever a file of weights holds, a net takes all of it or stays as it is. */

#include "tally/model.h"

#include "fuzz.h"
#include "run/weights/import.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
    static tally_source source;
    static tally_objective net;
    static tally_real *w;
    char why[512];

    if (!w) {
        if (tally_source_open(&source, "synthetic:features=2,classes=3") ||
            tally_net_open(&net, "mlp:hidden=4", "cross_entropy", &source, 1) ||
            !(w = tally_allocate(net.layout.length, sizeof *w)))
            abort();
    }
    tally_checkpoint what = {
        .layout = &net.layout, .w = w, .kept = &net.kept, .buffers = net.buffers};

    memset(w, 0xff, net.layout.length * sizeof *w);
    bool taken = !tally_weights_parse("fuzz", bytes, n, &net, &what, why, sizeof why);
    for (size_t i = 0; !taken && i < net.layout.length; i++)
        if (!isnan(w[i])) abort();
    if (taken && memchr(why, 0, sizeof why) == NULL) abort();
    return 0;
}
