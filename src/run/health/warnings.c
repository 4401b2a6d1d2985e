/* warnings.c — notes and warnings before the first step of a run, and at its end. */

#include "run/health/warnings.h"

#include "base/aliases.h"
#include "base/text.h"
#include "comm/transport/mpi/library.h"
#include "data/note.h"
#include "kernels/machine/topology.h"
#include "train/common/observer.h"
#include "train/trainer.h"

void tally_report_data_note(const tally_run *run)
{
    const char *note = run->source.note;

    for (char text[TALLY_NOTE_WARNING_MAX]; tally_note_take_warning(&note, text);)
        run_warn(run, "%s", text);
    if (*note)
        run_say(run, "data %s: %s",
                tally_member_label(&tally_source_family, run->source.ops->about.name),
                note);
}

/* Does not apply to simulated ranks, whose time is modelled. */
void tally_report_shared_cores(const tally_run *run)
{
    const tally_attack *a = &run->attack;
    const tally_comm *c = run->comm;
    size_t cores = tally_topology_cores();

    if (!a->ops || !a->ops->delay || c->ops->spend || (size_t)c->node_size <= cores)
        return;
    run_say(run,
            "attack %s: %d ranks share %zu core%s, so factor applies to a "
            "gradient's CPU time plus --trainer.nap, and a delayed rank sleeps",
            a->ops->about.name, c->node_size, cores, tally_text_plural(cores));
}

void tally_warn_small_shared_memory(const tally_run *run)
{
    const char *no_windows = tally_library_windows_warning();
    char path[TALLY_SHARED_MOST];

    if (no_windows) run_warn(run, "%s", no_windows);
    if (!run->comm->cramped || !tally_trainer_has(run->trainer, TALLY_EXCHANGES))
        return;
    run_warn(
        run,
        "%s is too small or not writable, so the all-reduce uses messages "
        "instead of shared memory: enlarge it (mount -o remount,size=2g %s; for a container, "
        "--shm-size=2g)",
        tally_library_shared(path), path);
}

void tally_report_sparsity(const tally_run *run)
{
    const tally_layout *layout = &run->f->layout;
    size_t zeros = 0, count = 0;

    if (!run->prox.ops || !run->observer.said || run->comm->rank != 0) return;
    for (size_t k = 0; k < layout->count; k++) {
        const tally_tensor *t = &layout->tensors[k];

        for (size_t i = 0; t->decays && i < t->span.count; i++, count++)
            zeros += !(run->w[t->span.first + i] < 0 || run->w[t->span.first + i] > 0);
    }
    run_say(run, "%zu of %zu weights%s are 0 after prox %s", zeros, count,
            run->options->pipeline > 1 ? " of the first stage" : "",
            run->prox.ops->about.name);
}
