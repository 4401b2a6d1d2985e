/* measurement.c — a whole training run on some hosts, and how it compares with one host.
 *
 * Work is the time of the steps in which a rank neither waits nor calls the transport.  With n times
 * the baseline's ranks:
 *
 *     ideal           = baseline's work / n
 *     extra samples   = ideal (samples / baseline's samples - 1)
 *     fixed           = work - ideal - extra samples
 *
 * So fixed work is what does not shrink with a rank's batch, such as updates and compression.  It
 * is negative where a sample costs less than in the baseline.
 *
 * With the parameter server and ADMM, all waiting counts as `link` and none as `imbalance`.  `start`
 * covers reading cached data, building the model and measuring links, but not starting processes. */

#include "tools/bench/scaling/measurement.h"

#include "comm/collective/reduce.h"
#include "comm/progress.h"
#include "run/usage.h"

#include <math.h>

static double share_of(const bench_account *a, int part)
{
    return a->part[part] > 0 ? a->part[part] / a->step : 0;
}

/* Where a trainer does not time transfers apart, all waiting counts as the link's. */
static void divide_training(const bench_account *a, double seconds, double calls,
                            int ranks, json_t *result)
{
    const bool times_transfers = !isnan(a->part[BENCH_WIRE]);
    double link = seconds * share_of(a, times_transfers ? BENCH_WIRE : BENCH_WAIT);
    double imbalance = times_transfers ? seconds * share_of(a, BENCH_WAIT) : 0;

    link += fmin(calls / ranks, seconds - link - imbalance);
    if (ranks == 1) link = imbalance = 0; /* it waits for its own updates */
    bench_set(result, "link", link);
    bench_set(result, "imbalance", imbalance);
    bench_set(result, "work", seconds - link - imbalance);
}

tally_status scaling_measure(tally_run *run, json_t *result)
{
    bench_account account;
    double calls = 0;

    comm_call_seconds = &calls;
    const tally_status status =
        bench_account_take(run, (bench_extent){.is_whole = true}, &account);

    comm_call_seconds = NULL;
    TALLY_TRY(status);
    TALLY_TRY(tally_all_reduce_once(run->comm, &calls, 1, TALLY_FLOAT64, TALLY_ADD));
    if (run->comm->rank != 0) return TALLY_OK;
    const run_usage *u = run_usage_of(run);

    if (!u)
        return TALLY_FAIL(UNSUPPORTED, "the run stopped before its final evaluation");
    bench_set(result, "ranks", run->comm->size);
    bench_set(result, "seconds", u->seconds.total - u->earlier_seconds);
    bench_set(result, "evaluation", u->seconds.evaluation);
    bench_set(result, "start", u->seconds.setup - u->earlier_seconds);
    bench_set(result, "samples", (double)run->result.samples);
    bench_set(result, "steps", (double)run->step);
    divide_training(&account, u->seconds.training, calls, run->comm->size, result);
    return bench_result_add(result, run, &account, true);
}

double scaling_median(const json_t *runs, const char *key)
{
    return bench_middle(runs, "seconds", key);
}

void scaling_divide(const json_t *runs, const json_t *baseline,
                    double parts[SCALING_PARTS])
{
    const double ideal = scaling_median(baseline, "work") *
                         scaling_median(baseline, "ranks") /
                         scaling_median(runs, "ranks");
    const double samples = scaling_median(baseline, "samples");
    const double extra =
        samples > 0 ? ideal * (scaling_median(runs, "samples") / samples - 1) : 0;

    parts[SCALING_IDEAL] = ideal;
    parts[SCALING_EXTRA_SAMPLES] = extra;
    parts[SCALING_LINK] = scaling_median(runs, "link");
    parts[SCALING_FIXED] = scaling_median(runs, "work") - ideal - extra;
    parts[SCALING_IMBALANCE] = scaling_median(runs, "imbalance");
    parts[SCALING_EVALUATION] = scaling_median(runs, "evaluation");
    parts[SCALING_START] = scaling_median(runs, "start");
    parts[SCALING_OTHER] = scaling_median(runs, "seconds");
    for (int p = 0; p < SCALING_OTHER; p++)
        parts[SCALING_OTHER] -= parts[p];
}

bool scaling_keeps_quality(const json_t *runs, const json_t *baseline)
{
    const double accuracy = bench_mean(baseline, "accuracy"),
                 loss = bench_mean(baseline, "loss");

    if (!isnan(accuracy))
        return bench_mean(runs, "accuracy") >= accuracy - SCALING_ACCURACY_TOLERANCE;
    return isnan(loss) ||
           bench_mean(runs, "loss") <= loss + SCALING_LOSS_TOLERANCE * fabs(loss);
}
