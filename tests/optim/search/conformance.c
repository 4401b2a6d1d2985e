#include "optim/search/effects.h"
#include "optim/search/search.h"
#include "support/expect.h"

#include <math.h>

enum { TRIALS = 20, SEEDS = 20 };

static const tally_range unit[] = {
    {.name = "x", .high = 1},
    {.name = "y", .high = 1}
};

static tally_search begin(const char *spec, uint64_t seed, tally_trial *trials,
                          size_t count)
{
    tally_search s = {.seed = seed,
                      .ranges = unit,
                      .range_count = 2,
                      .trials = trials,
                      .count = count};

    memset(trials, 0, count * sizeof *trials);
    expect_ok(tally_search_open(&s, spec));
    return s;
}

/* Dixon and Szego 1978, over the unit square; the least value is 0.397887. */
static double branin(const double *at)
{
    double x = 15 * at[0] - 5, y = 15 * at[1];
    double bend = y - 5.1 / (4 * M_PI * M_PI) * x * x + 5 / M_PI * x - 6;

    return bend * bend + 10 * (1 - 1 / (8 * M_PI)) * cos(x) + 10;
}

static void end(tally_trial *t, double loss)
{
    t->state = TALLY_TRIAL_ENDED;
    t->loss = loss;
}

/* The mean over seeds of the best value, with that many trials running at a time. */
static double best_of_branin(const char *spec, size_t at_a_time)
{
    tally_trial trials[TRIALS];
    double sum = 0;

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        tally_search s = begin(spec, seed, trials, TRIALS);

        for (size_t i = 0; i < TRIALS; i += at_a_time) {
            for (size_t k = i; k < i + at_a_time; k++)
                expect_ok(tally_search_start(&s, k));
            for (size_t k = i; k < i + at_a_time; k++)
                end(&trials[k], branin(trials[k].at));
        }
        sum += tally_search_best(&s)->loss;
        tally_search_close(&s);
    }
    return sum / SEEDS;
}

Test(search, gaussian_beats_random_on_branin)
{
    double chance = best_of_branin("random", 1), one = best_of_branin("gaussian", 1),
           four = best_of_branin("gaussian", 4);

    cr_log_info("random %.3f, gaussian %.3f, four at a time %.3f", chance, one, four);
    cr_assert(lt(dbl, one, 0.7));
    cr_assert(lt(dbl, four, 1.5));
    cr_assert(lt(dbl, 3, chance));
}

static void each_search(void (*check)(const char *spec))
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_search_family, i)); i++)
        check(about->name);
}

/* Also when all trials so far have failed. */
static void is_the_same_again(const char *spec)
{
    tally_trial once[TRIALS], again[TRIALS];
    tally_search a = begin(spec, 3, once, TRIALS), b = begin(spec, 3, again, TRIALS);

    for (size_t i = 0; i < TRIALS; i++) {
        expect_ok(tally_search_start(&a, i));
        expect_ok(tally_search_start(&b, i));
        for (size_t d = 0; d < 2; d++) {
            cr_assert(once[i].at[d] >= 0 && once[i].at[d] <= 1, "%s", spec);
            cr_assert(eq(dbl, once[i].at[d], again[i].at[d]), "%s", spec);
        }
        end(&once[i], i < 8 ? (double)INFINITY : 1);
        end(&again[i], i < 8 ? (double)INFINITY : 1);
    }
    tally_search_close(&a);
    tally_search_close(&b);
}

Test(search, each_proposes_the_same_again)
{
    each_search(is_the_same_again);
}

Test(search, running_trials_keep_others_away)
{
    tally_trial trials[TRIALS];
    tally_search s = begin("gaussian", 1, trials, TRIALS);

    for (size_t i = 0; i < TRIALS; i++) {
        expect_ok(tally_search_start(&s, i));
        if (i < 12) end(&trials[i], branin(trials[i].at));
        for (size_t k = 12; k < i; k++)
            cr_assert(hypot(trials[i].at[0] - trials[k].at[0],
                            trials[i].at[1] - trials[k].at[1]) > 0.02,
                      "trials %zu and %zu", k, i);
    }
    tally_search_close(&s);
}

Test(search, halving_ends_the_worse_ones)
{
    tally_trial trials[9];
    tally_search s = begin("halving:eta=3", 1, trials, 9);
    size_t gone_on = 0;

    for (size_t i = 0; i < 9; i++) {
        expect_ok(tally_search_start(&s, i));
        gone_on += s.ops->goes_on(&s, i, 1, (double)((5 * i) % 9));
    }
    cr_assert(
        eq(sz, gone_on, 1)); /* the first reaches an empty rung, so it is the best */
    cr_assert(s.ops->next(&s, 0) == 1 && s.ops->next(&s, 1) == 3 &&
              s.ops->next(&s, 3) == 9);
    cr_assert(s.ops->goes_on(&s, 0, 2, 100), "nobody is judged after epoch 2");
    tally_search_close(&s);
}

Test(search, the_important_range_is_found)
{
    tally_trial trials[TRIALS];
    tally_search s = begin("random", 1, trials, TRIALS);
    tally_effect effects[2];
    bool known;

    expect_ok(tally_effects_find(&s, effects, &known));
    cr_assert(not(known));
    for (size_t i = 0; i < TRIALS; i++) {
        expect_ok(tally_search_start(&s, i));
        end(&trials[i], 1 + pow(trials[i].at[0] - 0.3, 2) + 0.01 * trials[i].at[1]);
    }
    expect_ok(tally_effects_find(&s, effects, &known));
    cr_assert(known);
    cr_assert(lt(dbl, 0.9, effects[0].share));
    cr_assert(lt(dbl, effects[1].share, 0.05));
    cr_assert(lt(dbl, effects[0].loss[10], effects[0].loss[32]));
    tally_search_close(&s);
}
