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

#include "base/scalar.h"
#include "comm/collective/reduce.h"
#include "comm/progress.h"
#include "data/sequences.h"
#include "run/usage.h"

#include <math.h>
#include <stdlib.h>

const char *scaling_quality_split(const tally_run *run)
{
    if (!isnan(run->result.test_loss)) return "test";
    return isnan(run->result.validate_loss) ? "training" : "validation";
}

/* A language model is judged by its loss. */
void scaling_read_quality(const tally_run *run, scaling_run *result)
{
    const tally_result *r = &run->result;
    const tally_source *source = run->f->source;
    const bool has_test = !isnan(r->test_loss);

    result->accuracy = has_test ? r->test_accuracy : r->validate_accuracy;
    result->loss = has_test ? r->test_loss : r->validate_loss;
    if (isnan(result->loss)) result->loss = r->train_loss;
    if (!run->f->classifies || !source || source->labels > 1 ||
        tally_sequences_of(source))
        result->accuracy = (double)NAN;
}

static double share_of(const bench_account *a, int part)
{
    return a->part[part] > 0 ? a->part[part] / a->step : 0;
}

/* Where a trainer does not time transfers apart, all waiting counts as the link's. */
static void divide_training(const bench_account *a, double seconds, double calls,
                            scaling_run *result)
{
    const bool times_transfers = !isnan(a->part[BENCH_WIRE]);

    result->link = seconds * share_of(a, times_transfers ? BENCH_WIRE : BENCH_WAIT);
    result->imbalance = times_transfers ? seconds * share_of(a, BENCH_WAIT) : 0;
    result->link += fmin(calls, seconds - result->link - result->imbalance);
    if (result->ranks == 1)
        result->link = result->imbalance = 0; /* it waits for its own updates */
    result->work = seconds - result->link - result->imbalance;
}

tally_status scaling_measure(tally_run *run, scaling_run *result)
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
    *result = (scaling_run){.ranks = run->comm->size,
                            .seconds = u->seconds.total - u->earlier_seconds,
                            .evaluation = u->seconds.evaluation,
                            .start = u->seconds.setup - u->earlier_seconds,
                            .samples = (double)run->result.samples,
                            .steps = (double)run->step,
                            .busiest = account.busiest};
    divide_training(&account, u->seconds.training, calls / result->ranks, result);
    scaling_read_quality(run, result);
    return TALLY_OK;
}

static int by_seconds(const void *a, const void *b)
{
    return tally_compare_doubles(&((const scaling_run *)a)->seconds,
                                 &((const scaling_run *)b)->seconds);
}

scaling_run scaling_median(scaling_run *runs, size_t count)
{
    qsort(runs, count, sizeof *runs, by_seconds);
    const scaling_run *a = &runs[(count - 1) / 2], *b = &runs[count / 2];
    scaling_run median = {.ranks = a->ranks,
                          .seconds = (a->seconds + b->seconds) / 2,
                          .work = (a->work + b->work) / 2,
                          .link = (a->link + b->link) / 2,
                          .imbalance = (a->imbalance + b->imbalance) / 2,
                          .evaluation = (a->evaluation + b->evaluation) / 2,
                          .start = (a->start + b->start) / 2,
                          .samples = (a->samples + b->samples) / 2,
                          .steps = (a->steps + b->steps) / 2,
                          .busiest = (a->busiest + b->busiest) / 2};

    for (size_t i = 0; i < count; i++) {
        median.accuracy += runs[i].accuracy / (double)count;
        median.loss += runs[i].loss / (double)count;
    }
    return median;
}

void scaling_divide(const scaling_run *run, const scaling_run *baseline,
                    double parts[SCALING_PARTS])
{
    const double ideal = baseline->work * baseline->ranks / run->ranks;
    const double extra =
        baseline->samples > 0 ? ideal * (run->samples / baseline->samples - 1) : 0;

    parts[SCALING_IDEAL] = ideal;
    parts[SCALING_EXTRA_SAMPLES] = extra;
    parts[SCALING_LINK] = run->link;
    parts[SCALING_FIXED] = run->work - ideal - extra;
    parts[SCALING_IMBALANCE] = run->imbalance;
    parts[SCALING_EVALUATION] = run->evaluation;
    parts[SCALING_START] = run->start;
    parts[SCALING_OTHER] = run->seconds;
    for (int p = 0; p < SCALING_OTHER; p++)
        parts[SCALING_OTHER] -= parts[p];
}

bool scaling_keeps_quality(const scaling_run *run, const scaling_run *baseline)
{
    if (!isnan(baseline->accuracy))
        return run->accuracy >= baseline->accuracy - SCALING_ACCURACY_TOLERANCE;
    return isnan(baseline->loss) ||
           run->loss <= baseline->loss + SCALING_LOSS_TOLERANCE * fabs(baseline->loss);
}
