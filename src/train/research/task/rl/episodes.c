/* episodes.c — rollouts: plays episodes and stores observations, actions and rewards.
 *
 * An episode's random numbers depend only on the seed and its index, so the rank that
 * plays it does not matter.  A rank's episodes run side by side, so that one forward
 * pass serves all of them. */

#include "base/scalar.h"
#include "train/research/task/rl/policy.h"

#include <string.h>

static tally_status open_rollout(policy *p, size_t episodes)
{
    const tally_environment *e = &p->environment;
    policy_rollout *s = &p->rollout;
    tally_arena *a = &p->memory;
    size_t outputs = 0;

    for (size_t i = 0; i < e->players; i++)
        outputs = tally_max(outputs, p->net[i].outputs);
    s->live = tally_arena_allocate(a, episodes, sizeof *s->live);
    s->chance = tally_arena_allocate(a, episodes, sizeof *s->chance);
    s->length = tally_arena_allocate(a, episodes, sizeof *s->length);
    s->states = tally_arena_allocate(a, episodes * e->holds, sizeof *s->states);
    s->observation =
        tally_arena_allocate(a, episodes * e->sees + 1, sizeof *s->observation);
    s->z = tally_arena_allocate(a, episodes * outputs, sizeof *s->z);
    s->earned = tally_arena_allocate(a, e->players, sizeof *s->earned);
    s->actions = tally_arena_allocate(a, e->players * p->width, sizeof *s->actions);
    return tally_arena_check(a, "the rollouts of %zu episodes", episodes);
}

tally_status policy_episodes_open(policy *p, size_t most)
{
    const tally_environment *e = &p->environment;
    size_t rows = most * e->horizon;
    tally_arena *a = &p->memory;

    p->width = e->numbers ? e->numbers : 1;
    p->first = tally_arena_allocate(a, most + 1, sizeof *p->first);
    p->others = tally_arena_allocate(a, rows, sizeof *p->others);
    for (size_t i = 0; i < e->players; i++) {
        policy_played *of = &p->of[i];
        size_t outputs = p->net[i].outputs;

        of->observation =
            tally_arena_allocate(a, rows * e->sees + 1, sizeof *of->observation);
        of->z = tally_arena_allocate(a, rows * outputs, sizeof *of->z);
        of->dz = tally_arena_allocate(a, rows * outputs, sizeof *of->dz);
        of->action = tally_arena_allocate(a, rows * p->width, sizeof *of->action);
        of->earned = tally_arena_allocate(a, rows, sizeof *of->earned);
        of->advantage = tally_arena_allocate(a, rows, sizeof *of->advantage);
        of->weight = tally_arena_allocate(a, rows, sizeof *of->weight);
        of->slope = tally_arena_allocate(a, rows, sizeof *of->slope);
    }
    TALLY_TRY(
        tally_arena_check(a, "%zu episodes of up to %zu time steps", most, e->horizon));
    return open_rollout(p, most);
}

/* ---- rollouts: time step t of episode e is sample e horizon + t until all end ---- */

/* The player's observation and sampled action in each running episode. */
static tally_status decide(policy *p, const policy_rollout *s, size_t player)
{
    const tally_environment *e = &p->environment;
    policy_net *net = &p->net[player];
    policy_played *of = &p->of[player];

    for (size_t i = 0; i < s->count && e->sees; i++)
        e->ops->see(e, s->states + s->live[i] * e->holds, player,
                    s->observation + i * e->sees);
    TALLY_TRY(policy_net_values(net, p->w, s->observation, s->count, s->z));
    for (size_t i = 0; i < s->count; i++) {
        size_t episode = s->live[i], row = episode * e->horizon + s->length[episode];
        const tally_real *z = s->z + i * net->outputs;

        memcpy(of->observation + row * e->sees, s->observation + i * e->sees,
               e->sees * sizeof *of->observation);
        memcpy(of->z + row * net->outputs, z, net->outputs * sizeof *z);
        net->action->draw(z, net->actions, &s->chance[episode],
                          of->action + row * p->width);
    }
    return TALLY_OK;
}

/* Steps the environments, and drops the episodes that end. */
static void go_on(policy *p, policy_rollout *s)
{
    const tally_environment *e = &p->environment;
    size_t count = 0;

    for (size_t i = 0; i < s->count; i++) {
        size_t episode = s->live[i], row = episode * e->horizon + s->length[episode];

        for (size_t k = 0; k < e->players; k++)
            memcpy(s->actions + k * p->width, p->of[k].action + row * p->width,
                   p->width * sizeof *s->actions);
        bool goes_on = e->ops->act(e, &s->chance[episode], s->actions,
                                   s->states + episode * e->holds, s->earned);
        for (size_t k = 0; k < e->players; k++)
            p->of[k].earned[row] = s->earned[k];
        s->length[episode]++;
        if (goes_on && s->length[episode] < e->horizon) s->live[count++] = episode;
    }
    s->count = count;
}

static void move(void *rows, size_t from, size_t to, size_t count, size_t bytes)
{
    memmove((char *)rows + to * bytes, (char *)rows + from * bytes, count * bytes);
}

/* Removes the gaps between episodes. */
static void close_ranks(policy *p, const policy_rollout *s, size_t episodes)
{
    const tally_environment *e = &p->environment;

    for (size_t episode = 0; episode < episodes; episode++) {
        size_t from = episode * e->horizon, to = p->first[episode],
               count = s->length[episode];

        p->first[episode + 1] = to + count;
        for (size_t i = 0; i < e->players && from != to; i++) {
            const policy_played *of = &p->of[i];

            move(of->observation, from, to, count, e->sees * sizeof *of->observation);
            move(of->z, from, to, count, p->net[i].outputs * sizeof *of->z);
            move(of->action, from, to, count, p->width * sizeof *of->action);
            move(of->earned, from, to, count, sizeof *of->earned);
        }
    }
    p->episodes = episodes;
    p->rows = p->first[episodes];
}

void policy_begin(policy *p, uint64_t seed, uint64_t first, size_t count)
{
    const tally_environment *e = &p->environment;
    policy_rollout *s = &p->rollout;

    for (size_t i = 0; i < count; i++) {
        s->live[i] = i;
        s->length[i] = 0;
        s->chance[i] = (tally_chance){seed, first + i, 0};
        e->ops->begin(e, &s->chance[i], s->states + i * e->holds);
    }
    s->count = count;
}

tally_status policy_advance(policy *p)
{
    for (size_t i = 0; i < p->environment.players; i++)
        TALLY_TRY(decide(p, &p->rollout, i));
    go_on(p, &p->rollout);
    return TALLY_OK;
}

tally_status policy_play(policy *p, uint64_t seed, uint64_t first, size_t count)
{
    policy_begin(p, seed, first, count);
    while (p->rollout.count > 0)
        TALLY_TRY(policy_advance(p));
    close_ranks(p, &p->rollout, count);
    return TALLY_OK;
}
