/* environment.c — the family of environments, and the random numbers of an episode. */

#include "train/research/task/rl/environment/environment.h"

#include "kernels/random/random.h"

#include <string.h>

static const tally_about *const members[] = {
#define ENVIRONMENT(name) &tally_environment_##name.about,
#include "train/research/task/rl/environment/list.def"
#undef ENVIRONMENT
    NULL};

const tally_family tally_environment_family = {
    .name = "environment",
    .flag = "--environment",
    .brief = "the reinforcement learning environment of --trainer policy",
    .members = members,
};

double tally_chance_uniform(tally_chance *chance)
{
    return tally_random_uniform(chance->seed, TALLY_FOR_EPISODES, chance->episode,
                                chance->drawn++);
}

double tally_chance_normal(tally_chance *chance)
{
    double pair[2];

    tally_random_normal(chance->seed, TALLY_FOR_EPISODES, chance->episode,
                        chance->drawn++, pair);
    return pair[0];
}

void environment_begin_stateless(const tally_environment *e, tally_chance *chance,
                                 double *state)
{
    (void)e, (void)chance;
    *state = 0;
}

tally_status tally_register_environment(const tally_environment_ops *ops)
{
    const char *name = ops->about.name;

    if (!ops->begin || !ops->act)
        return TALLY_FAIL(OPTION, "environment %s needs begin and act", name);
    if (!ops->words == !ops->numbers)
        return TALLY_FAIL(
            OPTION,
            "environment %s needs the names of its discrete actions, or the "
            "dimension of its continuous ones",
            name);
    return tally_family_register(&tally_environment_family, &ops->about);
}

static size_t count_actions(const char *words)
{
    size_t count = words != NULL;

    for (; words && *words; words++)
        count += *words == '|';
    return count;
}

static tally_status check(const tally_environment *e)
{
    const char *name = e->ops->about.name;

    if (e->players > TALLY_PLAYERS_MOST)
        return TALLY_FAIL(OPTION, "environment %s has %zu players, expected at most %d",
                          name, e->players, TALLY_PLAYERS_MOST);
    if (e->sees && !e->ops->see)
        return TALLY_FAIL(OPTION,
                          "environment %s has observations of %zu values, but no `see` "
                          "callback",
                          name, e->sees);
    return TALLY_OK;
}

tally_status tally_environment_open(tally_environment *e, const char *spec)
{
    const tally_about *about;
    void *options;

    *e = (tally_environment){0};
    TALLY_TRY(tally_family_open(&tally_environment_family, spec, &about, &options));
    const tally_environment_ops *ops = (const void *)about;
    *e = (tally_environment){
        .ops = ops,
        .options = options,
        .players = ops->players ? ops->players : 1,
        .sees = ops->sees,
        .holds = ops->holds ? ops->holds : 1,
        .horizon = ops->horizon ? ops->horizon : 1,
        .choices = count_actions(ops->words),
        .numbers = ops->words ? 0 : ops->numbers,
    };
    if (ops->open) TALLY_TRY(ops->open(e));
    return check(e);
}

void tally_environment_close(tally_environment *e)
{
    if (e->ops) tally_options_close(&e->ops->about, e->options);
    *e = (tally_environment){0};
}
