/* gan.c — a generator learns where samples are, from a judge alone. */

#include "tally/tally.h"

#include "support/expect.h"
#include "support/manual.h"
#include "train/research/task/games/game.h"

#include <math.h>

enum { SAMPLES = 200 };

/* How far samples are from the circle of radius 2 that data ring is on, on average. */
static tally_status miss(tally_run *run, double *by)
{
    tally_real x[2 * SAMPLES];

    *by = 0;
    TALLY_TRY(tally_game_draw(&run->net, run->w, 0, SAMPLES, x));
    for (size_t i = 0; i < SAMPLES; i++)
        *by += fabs(hypot((double)x[2 * i], (double)x[2 * i + 1]) - 2) / SAMPLES;
    return TALLY_OK;
}

static tally_status learn(tally_comm *c, void *context)
{
    static const char *const settings[][2] = {
        {"trainer", "game"                                                       },
        {"game",
         "gan:latent=4,discriminator=mlp:hidden=32x32,generator=mlp:hidden=32x32"},
        {"data",    "ring"                                                       },
        {"batch",   "32"                                                         },
        {"rate",    "0.005"                                                      },
        {"steps",   "200"                                                        }
    };
    double *missed = context;
    tally_run run = {0};
    tally_status status = TALLY_OK;

    for (size_t i = 0; i < sizeof settings / sizeof *settings && !status; i++)
        status = tally_run_set(&run, settings[i][0], settings[i][1]);
    if (!status) status = open_manual(&run, c);
    if (!status && c->rank == 0) status = miss(&run, &missed[0]);
    if (!status) status = tally_run_train(&run);
    if (!status && c->rank == 0) status = miss(&run, &missed[1]);
    tally_run_close(&run);
    return status;
}

Test(gan, samples_come_near_to_those_that_the_judge_has_seen)
{
    double missed[2];

    expect_ok(tally_launch("sim:ranks=2", learn, missed));
    cr_assert(missed[0] > 1 && missed[1] < 0.8, "%g to %g", missed[0], missed[1]);
}
