/* stall.c — who holds up a run, and for what: by the watch where there is one. */

#include "run/health/stall.h"

#include "comm/monitor/watch.h"

#include <stdio.h>

void tally_stall_report(void *context, tally_comm *c, int peer, int tag, double seconds)
{
    const tally_run *run = context;
    char sentence[256], who[64] = "any rank";

    /* Who may lose ranks may well leave one alone; the others all wait together. */
    if (run->trainer && !tally_trainer_has(run->trainer, TALLY_LOSES_RANKS) &&
        tally_watch_ask(c))
        return;
    if (!run->observer.warned) return;
    if (peer >= 0) snprintf(who, sizeof who, "rank %d", peer);
    snprintf(
        sentence, sizeof sentence,
        "rank %d has waited %.3g s for %s in step %llu (%s); it may be slow, stopped or "
        "gone",
        c->rank, seconds, who, (unsigned long long)run->step + 1,
        tag / 4096 == TALLY_EXCHANGE ? "exchange" : "control");
    run->observer.warned(run->observer.context, sentence);
}

/* What a tag is about: the tensors of a span. */
static void name_tag(void *context, int tag, char *text, size_t most)
{
    const tally_run *run = context;
    size_t k = (size_t)(tag % TALLY_TAG(1, 0)) / 2;

    text[0] = '\0';
    if (tag / TALLY_TAG(1, 0) != TALLY_EXCHANGE || k >= run->plan_count) return;
    const tally_layout *layout = &run->f->layout;
    for (size_t t = 0; t < layout->count; t++) {
        tally_span s = layout->tensors[t].span;

        if (run->plan[k].first >= s.first + s.count) continue;
        snprintf(text, most, "%s", layout->tensors[t].name);
        return;
    }
}

tally_status tally_stall_watch(tally_run *run)
{
    const tally_watch_terms terms = {.timeout = run->options->timeout,
                                     .stalled = run->observer.stalled,
                                     .observer = run->observer.context,
                                     .name = name_tag,
                                     .context = run};

    TALLY_TRY(tally_watch_open(run->comm, &terms));
    run->watched = true;
    return TALLY_OK;
}
