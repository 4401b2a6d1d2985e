/* soccer.c — two players, one ball, a field of 4 rows and 5 columns.
 *
 *     A player moves one cell or stays; who moves first is a matter of chance.  Who walks
 *     into the other stays where it is, and the other has the ball then.  The ball over
 *     the far line, from one of the two middle rows, earns 1 and costs the other 1.
 *
 * Littman, Markov Games as a Framework for Multi-Agent Reinforcement Learning, 1994.  Each
 * player sees the field as if it played to the right. */

#include "train/research/task/rl/environment/environment.h"

#include <stdio.h>
#include <string.h>

enum { ROWS = 4, COLUMNS = 5, CELLS = ROWS * COLUMNS };

enum { UP, DOWN, AHEAD, BACK, STAY }; /* as the words of an action */

/* The state: row and column of each player, and who has the ball. */
enum { ROW, COLUMN, EACH, BALL = 2 * EACH, HOLDS };

static void begin(const tally_environment *e, tally_chance *chance, double *state)
{
    (void)e;
    state[ROW] = 2, state[COLUMN] = 1;
    state[EACH + ROW] = 1, state[EACH + COLUMN] = 3;
    state[BALL] = tally_chance_uniform(chance) < 0.5 ? 0 : 1;
}

/* The cell as that player counts: for the second the field is turned by half. */
static size_t cell(const double *at, size_t player)
{
    size_t i = (size_t)at[ROW] * COLUMNS + (size_t)at[COLUMN];

    return player ? CELLS - 1 - i : i;
}

/* Where it is, where the other is, and whether it has the ball. */
static void see(const tally_environment *e, const double *state, size_t player,
                tally_real *observation)
{
    memset(observation, 0, e->sees * sizeof *observation);
    observation[cell(state + player * EACH, player)] = 1;
    observation[CELLS + cell(state + (1 - player) * EACH, player)] = 1;
    observation[2 * CELLS] = (size_t)state[BALL] == player ? 1 : -1;
}

/* Returns whether it has scored. */
static bool walk(double *state, size_t player, int action)
{
    static const int rows[] = {-1, 1, 0, 0, 0}, columns[] = {0, 0, 1, -1, 0};
    double *at = state + player * EACH, *other = state + (1 - player) * EACH;
    int ahead = player ? -1 : 1, row = (int)at[ROW] + ahead * rows[action],
        column = (int)at[COLUMN] + ahead * columns[action];
    bool has = (size_t)state[BALL] == player;
    bool over = column == (player ? -1 : COLUMNS);

    if (over && has && (row == 1 || row == 2)) return true;
    if (row < 0 || row >= ROWS || column < 0 || column >= COLUMNS) return false;
    if (row == (int)other[ROW] && column == (int)other[COLUMN]) {
        state[BALL] = (double)(1 - player);
        return false;
    }
    at[ROW] = row;
    at[COLUMN] = column;
    return false;
}

static bool act(const tally_environment *e, tally_chance *chance, const double *action,
                double *state, double *earned)
{
    size_t first = tally_chance_uniform(chance) >= 0.5;

    (void)e;
    earned[0] = earned[1] = 0;
    for (size_t i = 0; i < 2; i++) {
        size_t player = i ? 1 - first : first;

        if (!walk(state, player, (int)action[player])) continue;
        earned[player] = 1;
        earned[1 - player] = -1;
        return false;
    }
    return true;
}

/* 1 plays to the right, 2 to the left; who has the ball stands in brackets. */
static void show(const tally_environment *e, const double *state, char *text,
                 size_t most)
{
    size_t used = 0;

    (void)e;
    for (int row = 0; row < ROWS && used < most; row++) {
        char line[3 * COLUMNS + 3], *to = line;
        bool goal = row == 1 || row == 2;

        *to++ = goal ? ' ' : '|';
        for (int column = 0; column < COLUMNS; column++) {
            char player = '.';
            bool has = false;

            for (size_t i = 0; i < 2; i++) {
                const double *at = state + i * EACH;

                if ((int)at[ROW] != row || (int)at[COLUMN] != column) continue;
                player = (char)('1' + i);
                has = (size_t)state[BALL] == i;
            }
            *to++ = has ? '[' : ' ';
            *to++ = player;
            *to++ = has ? ']' : ' ';
        }
        *to++ = goal ? ' ' : '|';
        *to = '\0';
        used += (size_t)snprintf(text + used, most - used, "%s\n", line);
    }
}

const tally_environment_ops tally_environment_soccer = {
    .about = {.name = "soccer",
              .brief = "Markov soccer: two players and a ball on a grid of 20 cells",
              .paper = "Littman 1994",
              .brings = "trainer.rate=2 trainer.discount=0.95"},
    .players = 2,
    .sees = 2 * CELLS + 1,
    .holds = HOLDS,
    .horizon = 50,
    .words = "up|down|ahead|back|stay",
    .begin = begin,
    .see = see,
    .act = act,
    .show = show,
};
