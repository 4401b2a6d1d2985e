/* conformance.c — what every environment promises: episodes that depend on chance and
 * actions alone, end in time, and can be seen. */

#include "support/expect.h"
#include "train/research/task/rl/environment/environment.h"

#include <math.h>
#include <string.h>

enum { VALUES_MOST = 256 };

/* What an episode came to: the sums of what was earned and seen, with the time. */
typedef struct story {
    double earned[TALLY_PLAYERS_MOST], seen;
    size_t length;
} story;

static void draw(const tally_environment *e, tally_chance *chance, double *action)
{
    size_t count = e->players * (e->choices ? 1 : e->numbers);

    for (size_t i = 0; i < count; i++)
        action[i] = e->choices
                        ? floor((double)e->choices * tally_chance_uniform(chance))
                        : tally_chance_normal(chance);
}

static story play(const tally_environment *e, uint64_t episode)
{
    tally_chance chance = {1, episode, 0}, hand = {2, episode, 0};
    double state[VALUES_MOST] = {0}, action[VALUES_MOST], earned[TALLY_PLAYERS_MOST];
    tally_real observation[VALUES_MOST];
    story s = {0};
    bool goes_on = true;

    cr_assert(e->holds <= VALUES_MOST && e->sees <= VALUES_MOST);
    for (e->ops->begin(e, &chance, state); goes_on && s.length < e->horizon;) {
        for (size_t p = 0; p < e->players && e->sees; p++) {
            e->ops->see(e, state, p, observation);
            for (size_t i = 0; i < e->sees; i++)
                s.seen += (double)observation[i] * (double)(1 + i + s.length);
        }
        draw(e, &hand, action);
        goes_on = e->ops->act(e, &chance, action, state, earned);
        s.length++;
        for (size_t p = 0; p < e->players; p++)
            s.earned[p] += earned[p] * (double)s.length;
    }
    return s;
}

static void check(const tally_environment *e)
{
    char text[4096] = "";
    double state[VALUES_MOST] = {0};
    tally_chance chance = {0};
    bool differ = false;

    cr_assert(e->choices != 1 && !e->choices == (e->numbers > 0));
    for (uint64_t episode = 0; episode < 20; episode++) {
        story a = play(e, episode), b = play(e, episode), other = play(e, episode + 1);

        cr_assert(memcmp(&a, &b, sizeof a) == 0, "%s", e->ops->about.name);
        cr_assert(isfinite(a.earned[0]) && isfinite(a.seen));
        differ |= memcmp(&a, &other, sizeof a) != 0;
    }
    cr_assert(differ, "%s: all episodes are one", e->ops->about.name);
    if (!e->ops->show) return;
    e->ops->begin(e, &chance, state);
    e->ops->show(e, state, text, sizeof text);
    cr_assert(strlen(text) > 0 && text[strlen(text) - 1] == '\n');
    e->ops->show(e, state, text, 8); /* less room than it needs */
    cr_assert(strlen(text) < 8);
}

Test(environment, is_a_function_of_chance_and_actions)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_environment_family, i)); i++) {
        tally_environment e;

        expect_ok(tally_environment_open(&e, about->name));
        check(&e);
        tally_environment_close(&e);
    }
}

static void begin(const tally_environment *e, tally_chance *chance, double *state)
{
    (void)e, (void)chance;
    *state = 0;
}

static bool act(const tally_environment *e, tally_chance *chance, const double *action,
                double *state, double *earned)
{
    (void)e, (void)chance;
    *state = *earned = *action;
    return false;
}

Test(environment, of_a_program_is_checked)
{
    static const tally_environment_ops
        silent = {.about = {.name = "silent"}, .begin = begin, .act = act},
        still = {.about = {.name = "still"}, .words = "a|b", .begin = begin},
        blind = {.about = {.name = "blind"},
                 .sees = 2,
                 .words = "a|b",
                 .begin = begin,
                 .act = act},
        fine = {.about = {.name = "fine"}, .words = "a|b", .begin = begin, .act = act};
    tally_environment e;

    expect_fail(tally_register_environment(&silent), OPTION, "needs the names");
    expect_fail(tally_register_environment(&still), OPTION, "needs begin and act");
    expect_ok(tally_register_environment(&blind));
    expect_fail(tally_environment_open(&e, "blind"), OPTION, "no `see` callback");
    tally_environment_close(&e);
    expect_ok(tally_register_environment(&fine));
    expect_ok(tally_environment_open(&e, "fine"));
    cr_assert(e.players == 1 && e.choices == 2 && e.horizon == 1 && e.holds == 1);
    tally_environment_close(&e);
}
