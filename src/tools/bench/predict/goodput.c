/* goodput.c — a renewal model of training with failures.
 *
 *     goodput = t r / ( exp(r R) (exp(r (t + c)) - 1) )
 *
 * t is the training time between two saves, c the time of a save, R the recovery time
 * and r the failure rate (Daly 2006, A higher order estimate of the optimum checkpoint
 * interval).  A failure can also occur during a save or a recovery.
 *
 * Every failure restarts the whole job from its last checkpoint, with a spare for the lost process. */

#include "tools/bench/predict/goodput.h"

#include "base/text.h"

#include <math.h>

static tally_status read_seconds(const char *name, const char *text, double fallback,
                                 double *seconds)
{
    *seconds = fallback;
    if (!text || (tally_text_real(text, seconds) && *seconds >= 0 && *seconds < 1e9))
        return TALLY_OK;
    return TALLY_FAIL(OPTION, "%s=%s is not in [0, 1e9)", name, text);
}

tally_status bench_failures_read(const bench_failure_flags *words,
                                 bench_failures *failure_model)
{
    const bool has_details = words->restart || words->save;

    if (!words->failures && has_details)
        return TALLY_FAIL(OPTION,
                          "--restart and --save need --failures, the "
                          "hours between failures of a process, as in --failures 1000");
    TALLY_TRY(read_seconds("failures", words->failures, 0, &failure_model->between));
    if (words->failures && !(failure_model->between > 0))
        return TALLY_FAIL(OPTION, "failures=%s is not in (0, 1e9) hours",
                          words->failures);
    failure_model->between *= 3600;
    TALLY_TRY(read_seconds("restart", words->restart, 60, &failure_model->restart));
    return read_seconds("save", words->save, 10, &failure_model->save);
}

double bench_goodput(double interval, double cost, double stop, double rate)
{
    if (!(rate > 0)) return interval / (interval + cost);
    return interval * rate * exp(-rate * stop) / expm1(rate * (interval + cost));
}

/* Goodput has a single maximum, found by ternary search over log(steps). */
static double best_steps(double step, double cost, double stop, double rate)
{
    double low = 0, high = log(1e9);

    while (high - low > 1e-3) {
        double left = low + (high - low) / 3, right = high - (high - low) / 3;

        if (bench_goodput(step * exp(left), cost, stop, rate) <
            bench_goodput(step * exp(right), cost, stop, rate))
            low = left;
        else
            high = right;
    }
    return fmax(round(exp(low)), 1);
}

double bench_goodput_steps(double step, double cost, double stop, double rate,
                           double *steps)
{
    if (!(*steps > 0)) *steps = best_steps(step, cost, stop, rate);
    return bench_goodput(step * *steps, cost, stop, rate);
}

const cli_column bench_goodput_columns[] = {
    {"ranks",            "ranks",         8,   0},
    {"exchange",         "exchange",      -27, 0},
    {"step_ms",          "step ms",       10,  3},
    {"failure_every_s",  "MTBF s",        10,  1},
    {"checkpoints",      "checkpoints %", 13,  1},
    {"checkpoint_steps", "every steps",   11,  0},
    {NULL,               NULL,            0,   0},
};

/* The given method, or else the fastest without local steps. */
static const bench_step *choose_row(const bench_step *rows, int count)
{
    const bench_step *best = rows;

    for (int k = count; k-- > 0;) {
        if (rows[k].is_given) return &rows[k];
        if (!rows[k].has_local_steps) best = &rows[k];
    }
    return best;
}

void bench_goodput_write(cli_table *t, const bench_failures *l, const bench_plan *p,
                         const bench_cluster *c, int ranks)
{
    bench_step rows[BENCH_METHODS_MAX];
    const bench_step *row = choose_row(rows, bench_steps(p, c, ranks, rows));
    const double rate = ranks / l->between;
    double steps = (double)l->save_steps;

    cli_table_number(t, ranks);
    cli_table_text(t, row->name);
    cli_table_number(t, 1e3 * row->step);
    cli_table_number(t, 1 / rate);
    cli_table_number(
        t, 100 * bench_goodput_steps(row->step, l->save, l->restart, rate, &steps));
    cli_table_number(t, steps);
}
