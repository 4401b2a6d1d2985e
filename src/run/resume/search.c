/* search.c — finds the newest checkpoint of which the disks of a job hold all files between them.
 *
 * An inventory has only a few checkpoints, and the last one with copies may be older. */

#include "run/resume/search.h"

#include "base/scalar.h"
#include "comm/collective/records/fold.h"
#include "comm/comm.h"

#include <stdlib.h>

tally_status search_gather(disk_search *s)
{
    search_close(s);
    return tally_gather_to_root(s->disks->keepers, &s->own, sizeof s->own, &s->all);
}

static tally_status list_up_to(disk_search *s, uint64_t max_step)
{
    const bool is_stale = s->own.is_stale;

    if (s->own.max_step == max_step) return TALLY_OK;
    TALLY_TRY(tally_agree(s->disks->keepers,
                          inventory_take(&s->own, s->disks->path, max_step)));
    s->own.is_stale = is_stale;
    return search_gather(s);
}

typedef struct search_result {
    chosen_checkpoint chosen;
    uint64_t unlisted_step; /* the highest of any disk */
} search_result;

static search_result choose(const inventory *all, int count, search_terms terms)
{
    const held_folder *found =
        inventory_choose(all, count, false, terms.max_step, terms.may_lack_private);
    search_result r = {0};
    bool has_foreign_best = false;

    for (int disk = 0; disk < count; disk++) {
        if (!all[disk].is_stale)
            r.unlisted_step = tally_max(r.unlisted_step, all[disk].unlisted_step);
        has_foreign_best |= all[disk].has_foreign_best;
    }
    if (!found || found->step < tally_max(terms.min_step, r.unlisted_step)) return r;
    const held_folder *best =
        has_foreign_best ? NULL : inventory_choose(all, count, true, found->step, true);

    r.chosen = (chosen_checkpoint){
        .id = found->id,
        .step = found->step,
        .best_id = best ? best->id : 0,
        .best_step = best ? best->step : 0,
        .lacks_private =
            inventory_find_missing(all, count, found, false, false) < found->files};
    return r;
}

tally_status search_find(disk_search *s, search_terms terms, chosen_checkpoint *chosen)
{
    search_result r = {.unlisted_step = terms.max_step};

    do {
        TALLY_TRY(list_up_to(s, r.unlisted_step));
        if (s->all) r = choose(s->all, s->disks->count, terms);
        TALLY_TRY(comm_broadcast(s->disks->keepers, 0, &r, sizeof r));
    } while (!r.chosen.id && r.unlisted_step && r.unlisted_step >= terms.min_step);
    *chosen = r.chosen;
    return TALLY_OK;
}

void search_close(disk_search *s)
{
    free(s->all);
    s->all = NULL;
}
