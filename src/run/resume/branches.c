/* branches.c — keeps the work of a host that has continued a run apart from the others.
 *
 * If a disk has only missed a job, the run descends from its newest checkpoint.  Any other disk would
 * lose its own work to the copying. */

#include "run/resume/branches.h"

#include "comm/collective/butterfly/merge.h"
#include "run/checkpoint/rewind/rewind.h"

#include <inttypes.h>
#include <stdio.h>

/* What this elastic job has lost with a host is no branch. */
static bool has_other_branch(const resume_choice *c)
{
    const checkpoint_origin newest = c->own.newest;

    if (!newest.id || inventory_find(&c->search.own, c->checkpoint.id, false))
        return false;
    for (int k = 0; k < INVENTORY_FOLDERS; k++)
        if (c->source_state.ids[k] == newest.id) return false;
    return !lineage_includes(c->lineage, newest) &&
           !supervision_has_launched(newest.job);
}

static tally_status set_aside(const char *folder, uint64_t step)
{
    fprintf(stderr,
            "tally: warning: %s has another branch of the run on this host; it is "
            "set aside in abandoned-%012" PRIu64 "\n",
            folder, step);
    return rewind_abandon_all(folder, step);
}

tally_status branches_set_aside(resume_choice *c, bool *is_other)
{
    tally_comm *keepers = c->search.disks->keepers;
    uint64_t has_changed = *is_other = has_other_branch(c);

    TALLY_TRY(tally_agree(keepers,
                          *is_other ? set_aside(c->request->folder, c->own.newest.step)
                                    : TALLY_OK));
    TALLY_TRY(tally_merge_max(keepers, &has_changed));
    return has_changed ? choice_make(c) : TALLY_OK;
}
