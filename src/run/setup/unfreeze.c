/* unfreeze.c — initial weights from a run that trained fewer tensors of the same base model.
 *
 * A tensor that was frozen starts from the base model, and a new adapter matrix adds nothing, so the
 * function is still that of the earlier run. */

#include "run/setup/unfreeze.h"

#include "base/allocation.h"
#include "base/status.h"
#include "data/json.h"
#include "model/net.h"
#include "model/pretrained/pretrained.h"
#include "run/checkpoint/description.h"
#include "run/config/config.h"
#include "run/training/task.h"
#include "run/weights/import.h"
#include "train/common/observer.h"

#include <stdio.h>
#include <string.h>

static const tally_tensor *find_same(const tally_layout *layout, const tally_tensor *t)
{
    for (size_t i = 0; i < layout->count; i++)
        if (strcmp(layout->tensors[i].name, t->name) == 0 &&
            layout->tensors[i].span.count == t->span.count)
            return &layout->tensors[i];
    return NULL;
}

static bool is_part_of(const tally_objective *old, const tally_objective *whole)
{
    for (size_t i = 0; i < old->layout.count; i++)
        if (!find_same(&whole->layout, &old->layout.tensors[i])) return false;
    return old->layout.count < whole->layout.count &&
           tally_net_of(old)->pretrained->is_untied ==
               tally_net_of(whole)->pretrained->is_untied;
}

/* A pipeline stage has only some of them. */
static void copy_shared(const tally_layout *old, const tally_real *from,
                        const tally_layout *own, tally_real *to)
{
    for (size_t i = 0; i < old->count; i++) {
        const tally_tensor *a = &old->tensors[i], *b = find_same(own, a);

        if (b)
            memcpy(to + b->span.first, from + a->span.first,
                   a->span.count * sizeof *to);
    }
}

static tally_status read_into(tally_run *run, const tally_objective *old)
{
    TALLY_SCOPED tally_real *w =
        tally_allocate(old->layout.length + old->kept.length, sizeof *w);
    char why[512];

    if (!w)
        return TALLY_FAIL(MEMORY, "no memory for the weights of %s",
                          run->options->start);
    tally_checkpoint what = {.layout = &old->layout,
                             .w = w,
                             .kept = &old->kept,
                             .buffers = w + old->layout.length};

    TALLY_TRY(tally_weights_read(run->options->start, old, &what, why, sizeof why));
    if (why[0]) run_alarm(run, "the initial weights: %s", why);
    copy_shared(&old->layout, w, &run->f->layout, run->w);
    copy_shared(&old->kept, what.buffers, &run->f->kept, run->f->buffers);
    return TALLY_OK;
}

tally_status run_read_fewer_tensors(tally_run *run)
{
    SCOPED_OBJECTIVE old = {0};
    SCOPED_OBJECTIVE whole = {0};
    json_auto_t *description = NULL;
    tally_config earlier = *run->options;
    tally_error error;

    tally_error_save(&error);
    TALLY_TRY(tally_description_find(&description, earlier.start));
    const json_t *stored = json_object_get(description, "options");
    char adapter[TALLY_SPEC_MOST], freeze[TALLY_SPEC_MOST];

    snprintf(adapter, sizeof adapter, "%s", tally_json_text_at(stored, "adapter"));
    snprintf(freeze, sizeof freeze, "%s", tally_json_text_at(stored, "freeze"));
    earlier.adapter = adapter;
    earlier.freeze = *freeze ? freeze : NULL;
    if (earlier.base_hash && json_object_get(stored, "base_hash") &&
        !run_task_describe(&earlier, &run->source, (net_split){0}, &old) &&
        !run_task_describe(run->options, &run->source, (net_split){0}, &whole) &&
        is_part_of(&old, &whole))
        return read_into(run, &old);
    tally_error_restore(&error);
    return TALLY_MISMATCH;
}
