/* play.c — `tally play`: an episode by what a run has learned, moment by moment.
 *
 * The players and their environment come from the run folder.  On a terminal each picture
 * takes the place of the one before; elsewhere they follow each other without a pause. */

#include "base/declaration.h"
#include "run/config/config.h"
#include "run/weights/import.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
#include "tools/console/saved_run.h"
#include "tools/console/words.h"
#include "train/research/task/rl/policy.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { PICTURE_MOST = 4096 };

typedef struct job {
    bool help;
    const char *path, *speed;
    double pause; /* seconds between frames */
} job;

static bool takes(const char *name)
{
    return strcmp(name, "seed") == 0;
}

static bool inherits(const char *name)
{
    return strcmp(name, "trainer") == 0 || strcmp(name, "environment") == 0;
}

/* ---- what there is to see ---- */

/* "heads", or "0.25 -1.3". */
static void print_action(const tally_environment *e, const double *action)
{
    size_t length = 0;

    if (e->choices) {
        const char *word = tally_option_word(e->ops->words, (int)*action, &length);

        printf("%.*s", (int)length, word);
    }
    for (size_t i = 0; i < e->numbers; i++)
        printf("%s%.3g", i ? " " : "", action[i]);
}

/* On a terminal what stood in that line before goes. */
static void print_moment(const policy *p, size_t t, bool moves)
{
    const tally_environment *e = &p->environment;

    printf("%4zu ", t + 1);
    for (size_t i = 0; i < e->players; i++) {
        const policy_played *of = &p->of[i];

        fputs(i ? "; " : " ", stdout);
        if (e->players > 1) printf("player %zu: ", i + 1);
        print_action(e, of->action + t * p->width);
        printf(", reward %.3g", of->earned[t]);
    }
    puts(moves ? "\033[K" : "");
}

/* Returns how many lines that were. */
static int print_state(const policy *p)
{
    const tally_environment *e = &p->environment;
    char picture[PICTURE_MOST] = "";
    int lines = 0;

    if (e->ops->show) e->ops->show(e, p->rollout.states, picture, sizeof picture);
    for (const char *at = picture; *at; at++)
        lines += *at == '\n';
    fputs(picture, stdout);
    return lines;
}

static void wait(double seconds)
{
    const struct timespec time = {(time_t)seconds,
                                  (long)(1e9 * (seconds - floor(seconds)))};

    fflush(stdout);
    nanosleep(&time, NULL);
}

static tally_status play(const job *j, policy *p, uint64_t seed)
{
    bool moves = isatty(STDOUT_FILENO);
    double sum[TALLY_PLAYERS_MOST] = {0};
    size_t t = 0;

    policy_begin(p, seed, 0, 1);
    for (int lines = print_state(p); p->rollout.count > 0; t++) {
        if (moves) wait(j->pause);
        TALLY_TRY(policy_advance(p));
        if (moves && lines + (t > 0) > 0) printf("\033[%dA", lines + (t > 0));
        lines = print_state(p);
        print_moment(p, t, moves);
        for (size_t i = 0; i < p->environment.players; i++)
            sum[i] += p->of[i].earned[t];
    }
    printf("episode ended after %zu step%s;", t, t == 1 ? "" : "s");
    for (size_t i = 0; i < p->environment.players; i++)
        printf("%s return of player %zu: %.4g", i ? "," : "", i + 1, sum[i]);
    putchar('\n');
    return TALLY_OK;
}

/* ---- the run ---- */

static tally_status load(const job *j, tally_run *run)
{
    tally_checkpoint what = {.layout = &run->net.layout, .w = run->w};
    char why[512] = "";

    TALLY_TRY(tally_weights_read(j->path, &run->net, &what, why, sizeof why));
    if (why[0]) cli_say(stderr, "tally: warning: ", why);
    return TALLY_OK;
}

static tally_status look_on(const void *context, tally_run *run)
{
    const job *j = context;
    tally_comm *c = run->comm;
    tally_status status = c->rank == 0 ? load(j, run) : TALLY_OK;

    if (c->rank == 0 && !status) status = play(j, run->held, run->options->seed);
    return tally_agree(c, status);
}

/* ---- words ---- */

static tally_status read_speed(job *j)
{
    char *end;
    double speed = strtod(j->speed, &end);

    if (*end || !(speed > 0 && isfinite(speed)))
        return TALLY_FAIL(OPTION, "tally play: speed=%s is not in (0, inf)", j->speed);
    j->pause = 1 / speed;
    return TALLY_OK;
}

static tally_status resolve(void *context, tally_run *run)
{
    job *j = context;

    if (!j->path)
        return TALLY_FAIL(OPTION, "tally play needs a run folder first, such as tally "
                                  "play runs/a");
    TALLY_TRY(read_speed(j));
    TALLY_TRY(cli_saved_read(run, j->path, false, inherits));
    TALLY_TRY(tally_config_resolve(run));
    if (!tally_spec_provides(&tally_trainer_family, run->options->trainer,
                             "reinforcement_learning"))
        return TALLY_FAIL(
            OPTION,
            "%s was not trained by reinforcement learning (--trainer policy); use tally predict or tally eval",
            j->path);
    return TALLY_OK;
}

static void print_help(const cli_flag *flags)
{
    puts("tally play RUN [--seed N] [--speed N]\n\n"
         "  RUN    a run folder of tally train --trainer policy --output RUN, or one "
         "checkpoint\n"
         "  --seed the random seed of the episode (1)\n");
    cli_help_flags(stdout, flags);
}

static tally_status run_play(cli_failure *failure, int count, char *const *words)
{
    job j = {.speed = "10"};
    const cli_flag flags[] = {
        {"speed", &j.speed, NULL, "N", "time steps per second, on a terminal (10)"},
        CLI_LAST_FLAGS(&j.help),
    };
    const cli_grammar grammar = {"tally play", flags, takes};
    const cli_saved_command command = {&grammar, &j.path, &j.help, print_help,
                                       resolve,  look_on, &j};

    return cli_saved_run(&command, failure, count, words);
}

const cli_command cli_play = {"play", "show one episode of a trained policy", run_play};
