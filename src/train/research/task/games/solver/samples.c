/* samples.c — writes a generator's samples for inspection.
 *
 *     RUN/samples.csv    a sample a line, as the other player reads them
 *
 * Written anew at the end of an epoch, whole or not at all. */

#include "base/allocation.h"
#include "base/file.h"
#include "train/research/task/games/solver/game.h"

#include <stdio.h>

enum { NUMBER_MOST = 16 }; /* bytes of one, with what stands behind it */

static size_t print(const tally_real *x, size_t count, size_t features, char *text)
{
    size_t used = 0;

    for (size_t i = 0; i < count * features; i++)
        used += (size_t)snprintf(text + used, NUMBER_MOST + 1, "%.6g%c", (double)x[i],
                                 (i + 1) % features ? ',' : '\n');
    return used;
}

tally_status game_write_samples(game_loop *l, const char *out)
{
    char path[TALLY_PATH_MOST];

    if (!out || !l->o->samples || l->loop.comm->rank != 0 || !tally_game_draws(l->game))
        return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s/samples.csv", out));
    const size_t count = (size_t)l->o->samples, features = l->net->source->features;
    TALLY_SCOPED tally_real *x = tally_allocate(count * features, sizeof *x);
    TALLY_SCOPED char *text = tally_allocate(count * features * NUMBER_MOST + 1, 1);

    if (!x || !text) return TALLY_FAIL(MEMORY, "no memory for %zu samples", count);
    TALLY_TRY(tally_game_draw(l->net, l->loop.learner->w, 0, count, x));
    return tally_file_replace(path, text, print(x, count, features, text));
}
