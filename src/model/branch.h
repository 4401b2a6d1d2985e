/* branch.h — builds residual blocks. */

#ifndef TALLY_MODEL_BRANCH_H
#define TALLY_MODEL_BRANCH_H

#include "tally/model.h"

/* The names of the layer before the block, and of the last layer of its main path. */
typedef struct tally_branch {
    char start[TALLY_NAME_MOST], main[TALLY_NAME_MOST];
} tally_branch;

/* Layers added after tally_branch_open form the main path.  Those added after the
 * optional tally_branch_shortcut form the shortcut.  tally_branch_close adds the
 * two. */
tally_status tally_branch_open(tally_branch *b, const tally_net *net);
tally_status tally_branch_shortcut(tally_branch *b, tally_net *net);
tally_status tally_branch_close(const tally_branch *b, tally_net *net);

#endif
