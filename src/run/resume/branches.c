/* branches.c — keeps the work of a host that has continued a run apart from the others.
 *
 * If a disk has only missed a job, that job has resumed from its newest checkpoint, and the run's
 * description lists it.  Any other disk would lose its own work to the copying and to --keep. */

#include "run/resume/branches.h"

#include "base/allocation.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rewind/rewind.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static bool was_resumed(const json_t *description, uint64_t id)
{
    const json_t *resumes = json_object_get(description, TALLY_RESUMES_KEY);

    for (size_t i = 0; i < json_array_size(resumes); i++) {
        const char *text = json_string_value(json_array_get(resumes, i));

        if (text && strtoull(text, NULL, 16) == id) return true;
    }
    return false;
}

/* Replaces the ids that this disk knows by 0. */
static tally_status clear_ancestors(const char *folder, const inventory *own,
                                    uint64_t *ids, int count)
{
    json_auto_t *description = NULL;

    TALLY_TRY(tally_description_find(&description, folder));
    for (int i = 0; i < count; i++)
        if (inventory_find(own, ids[i], false) || was_resumed(description, ids[i]))
            ids[i] = 0;
    return TALLY_OK;
}

tally_status branches_set_aside(tally_comm *keepers, const char *folder,
                                const inventory *own, int source, uint64_t id,
                                bool *has_changed)
{
    const held_folder *newest = &own->folders[INVENTORY_BEST + 1];
    TALLY_SCOPED uint64_t *ids = NULL;
    uint64_t branch = inventory_find(own, id, false) ? 0 : newest->id;

    TALLY_TRY(tally_gather_new(keepers, &branch, sizeof branch, &ids));
    TALLY_TRY(
        tally_agree(keepers, keepers->rank == source
                                 ? clear_ancestors(folder, own, ids, keepers->size)
                                 : TALLY_OK));
    TALLY_TRY(
        comm_broadcast(keepers, source, ids, (size_t)keepers->size * sizeof *ids));
    branch = ids[keepers->rank];
    if (branch)
        fprintf(stderr,
                "tally: warning: %s has another branch of the run on this host; it is "
                "set aside in abandoned-%012" PRIu64 "\n",
                folder, newest->step);
    TALLY_TRY(tally_agree(keepers, branch ? rewind_abandon_all(folder, newest->step)
                                          : TALLY_OK));
    for (int disk = 0; disk < keepers->size; disk++)
        *has_changed |= ids[disk] != 0;
    return TALLY_OK;
}
