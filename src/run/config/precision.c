/* precision.c — resolves --precision auto.
 *
 * The choice follows from the instructions of the CPUs, never from a timing.  The run
 * records the result and not the word, so it keeps its precision on any other CPU. */

#include "model/precision/precision.h"

#include "base/declaration.h"
#include "comm/collective/blocking.h"
#include "run/config/config.h"
#include "train/common/observer.h"

static bool is_automatic(const char *spec)
{
    return tally_spec_provides(&tally_precision_family, spec, "automatic_precision");
}

/* Pretrained models are wide; others can have any size. */
static unsigned candidates(const settings *s)
{
    return tally_selection_has(&s->selection, "pretrained_weights")
               ? tally_precision_faster()
               : tally_precision_never_slower();
}

/* Keeps the bits of *faster that all ranks have. */
static tally_status intersect(tally_comm *c, unsigned *faster)
{
    TALLY_SCOPED unsigned *all = NULL;

    TALLY_TRY(tally_gather_new(c, faster, sizeof *faster, &all));
    for (int r = 0; r < c->size; r++)
        *faster &= all[r];
    return TALLY_OK;
}

tally_status tally_precision_agree(tally_run *run, tally_status earlier)
{
    /* A rank whose options failed to resolve takes part too, and so does one that was
     * given another precision than the others: that is reported later. */
    settings *s = run->config;

    if (!s || (run->objective && !tally_settings_winner(s, "compute"))) return earlier;
    if (earlier)
        return tally_agree(run->comm, earlier); /* as the others do in the gather */
    unsigned faster = candidates(s);

    TALLY_TRY(intersect(run->comm, &faster));
    if (!is_automatic(run->options->compute)) return TALLY_OK;
    const char *name = tally_precision_fastest(faster)->about.name;

    if (run->options->reproducible)
        run_say(run, "--precision auto: %s, as on every CPU with --reproducible", name);
    else
        run_say(run, "--precision auto: %s, the fastest on %s", name,
                run->comm->size > 1 ? "the CPUs of all ranks" : "this CPU");
    return tally_settings_record(s, "compute", name);
}
