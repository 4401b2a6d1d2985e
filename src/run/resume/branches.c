/* branches.c — keeps the work of a host that has continued a run apart from the others.
 *
 * If a disk has only missed a job, the run descends from its newest checkpoint.  Any other disk would
 * lose its own work to the copying. */

#include "run/resume/branches.h"

#include "base/allocation.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rewind/rewind.h"

#include <inttypes.h>
#include <stdio.h>

/* On the source of the manifest: clears the flag of each disk whose newest checkpoint it knows.  What
 * this elastic job has lost with a host is no branch either. */
static tally_status clear_known(const resume_choice *c, bool *is_other)
{
    json_auto_t *description = NULL;

    TALLY_TRY(tally_description_find(&description, c->request->folder));
    for (int disk = 0; disk < c->search.disks->count; disk++) {
        const checkpoint_origin newest = c->states[disk].newest;

        if (inventory_find(&c->search.own, newest.id, false) ||
            lineage_includes(description, newest) ||
            supervision_has_launched(newest.job))
            is_other[disk] = false;
    }
    return TALLY_OK;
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
    const checkpoint_origin newest = c->states[keepers->rank].newest;
    TALLY_SCOPED bool *others = NULL;
    bool has_changed = false;

    *is_other = newest.id && !inventory_find(&c->search.own, c->checkpoint.id, false);
    TALLY_TRY(tally_gather_new(keepers, is_other, sizeof *is_other, &others));
    TALLY_TRY(tally_agree(keepers, keepers->rank == c->source ? clear_known(c, others)
                                                              : TALLY_OK));
    TALLY_TRY(comm_broadcast(keepers, c->source, others,
                             (size_t)keepers->size * sizeof *others));
    *is_other = others[keepers->rank];
    TALLY_TRY(tally_agree(
        keepers, *is_other ? set_aside(c->request->folder, newest.step) : TALLY_OK));
    for (int disk = 0; disk < keepers->size; disk++)
        has_changed |= others[disk];
    return has_changed ? choice_make(c) : TALLY_OK;
}
