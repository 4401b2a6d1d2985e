/* branch.c — builds residual blocks.
 *
 *     y = main(x) + shortcut(x),  shortcut(x) = x unless it has layers
 *
 * He et al., Deep Residual Learning for Image Recognition, 2015, arXiv:1512.03385,
 * equations 1 and 2. */

#include "model/branch.h"

#include "model/model.h"
#include "model/net.h"

#include <stdio.h>

static const char *last_of(const tally_net *net)
{
    return net->layers[net->count - 1].name;
}

tally_status tally_branch_open(tally_branch *b, const tally_net *net)
{
    *b = (tally_branch){0};
    if (net->count == 0)
        return TALLY_FAIL(MISMATCH, "a residual needs a layer before it");
    snprintf(b->start, sizeof b->start, "%s", last_of(net));
    return TALLY_OK;
}

tally_status tally_branch_shortcut(tally_branch *b, tally_net *net)
{
    snprintf(b->main, sizeof b->main, "%s", last_of(net));
    return tally_net_addf(net, "branch:from=%s", b->start);
}

tally_status tally_branch_close(const tally_branch *b, tally_net *net)
{
    return tally_net_addf(net, "residual:from=%s", b->main[0] ? b->main : b->start);
}
