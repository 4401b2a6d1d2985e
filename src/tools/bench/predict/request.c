/* request.c — parses the arguments of `tally bench predict`. */

#include "base/declaration.h"
#include "base/text.h"
#include "run/config/config.h"
#include "run/config/names.h"
#include "tools/bench/predict/predict.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

static int by_count(const void *a, const void *b)
{
    size_t x = *(const size_t *)a, y = *(const size_t *)b;

    return (x > y) - (x < y);
}

/* Sorted and unique, because each number of ranks is compared with the smaller ones. */
static tally_status read_ranks(bench_request *j)
{
    cli_sizes *ranks = &j->ranks;
    size_t kept = 0;

    const char *stages = json_string_value(json_object_get(j->options, "pipeline"));

    if (!stages || !tally_text_count(stages, &j->stages)) j->stages = 1;
    if (!j->rank_words) j->rank_words = j->stages > 1 ? stages : "8,64,512,4096";
    TALLY_TRY(cli_sizes_counts("ranks", j->rank_words, 1, 1 << 24, ranks));
    qsort(ranks->at, ranks->count, sizeof *ranks->at, by_count);
    for (size_t i = 0; i < ranks->count; i++)
        if (i == 0 || ranks->at[i] != ranks->at[kept - 1])
            ranks->at[kept++] = ranks->at[i];
    ranks->count = kept;
    for (size_t i = 0; i < kept; i++)
        if (ranks->at[i] % j->stages)
            return TALLY_FAIL(OPTION, "ranks=%zu is not a multiple of --pipeline %s",
                              ranks->at[i], stages);
    return TALLY_OK;
}

/* What the simulator has and the cost model has not; NULL: nothing. */
static const char *unmodelled_feature(const sim *net)
{
    if (net->clock == SIM_CLOCK_CPU) return "CPU clock";
    if (net->seed) return "random delays";
    if (net->fault || net->fault_rank || net->fault_seconds > 0) return "faults";
    if (net->eval_seconds > 0 || net->save_seconds > 0)
        return "evaluations or checkpoints";
    if (net->site) return "sites";
    if (net->speeds && strcmp(net->speeds, "1") != 0) return "unequal speeds";
    return net->rendezvous ? "rendezvous protocol" : NULL;
}

static tally_status read_net(bench_request *j)
{
    const tally_about *about;
    void *options;

    if (!j->net_words) return TALLY_OK;
    TALLY_TRY(tally_family_open(&tally_comm_family, j->net_words, &about, &options));
    bool fits = tally_provides(about, NULL, "simulated_ranks");
    if (fits) memcpy(&j->net, options, sizeof j->net);
    const char *feature = unmodelled_feature(&j->net);

    tally_options_close(about, options);
    if (feature)
        return TALLY_FAIL(
            OPTION,
            "--net %s: the prediction has no %s; simulate that with tally bench train --comm %s",
            j->net_words, feature, j->net_words);
    if (fits) return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "net=%s is not a simulated network such as "
                      "sim:alpha=50e-6,beta=8e-9; tally bench net prints one",
                      j->net_words);
}

/* *rate <- the value times 1e9; NAN if it is not given. */
static tally_status read_rate(const char *name, const char *words, double *rate)
{
    *rate = (double)NAN;
    if (!words) return TALLY_OK;
    if (!tally_text_real(words, rate) || !(*rate > 0 && *rate < 1e9))
        return TALLY_FAIL(OPTION, "%s=%s is not in (0, 1e9)", name, words);
    *rate *= 1e9;
    return TALLY_OK;
}

/* Moves an interval from the run's options to *steps: the measuring run saves nothing. */
static void take_interval(bench_request *j, const char *name, uint64_t *steps)
{
    const char *text = json_string_value(json_object_get(j->options, name));

    if (!text || !tally_text_count(text, steps)) return;
    json_object_set_new(j->options, name, json_string("0"));
}

/* These options add messages or waiting that no cost function knows. */
static tally_status refuse_unmodelled(const bench_request *j)
{
    static const char *const names[] = {"attack",         "probe", "estimator",
                                        "batch_schedule", "task",  "log_every",
                                        "replica_every"};
    const bench_failures *f = &j->failure_model;
    char flag[TALLY_FLAG_MOST];

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *value = json_string_value(json_object_get(j->options, names[i]));

        if (value && strcmp(value, tally_settings_option(names[i])->initial) != 0 &&
            !tally_config_is_default(names[i], value))
            return TALLY_FAIL(
                OPTION,
                "%s has no cost model; simulate it with tally bench train --comm sim",
                tally_option_flag(names[i], flag));
    }
    if ((f->guard_steps || f->save_steps) && !(f->between > 0))
        return TALLY_FAIL(
            OPTION,
            "--snapshot-every and --checkpoint-every are predicted only with --failures");
    return TALLY_OK;
}

tally_status bench_request_read(bench_request *j)
{
    TALLY_TRY(read_ranks(j));
    TALLY_TRY(read_net(j));
    TALLY_TRY(bench_failures_read(&j->failure_flags, &j->failure_model));
    take_interval(j, "guard", &j->failure_model.guard_steps);
    take_interval(j, "checkpoint_every", &j->failure_model.save_steps);
    TALLY_TRY(refuse_unmodelled(j));
    TALLY_TRY(read_rate("matmul", j->product_words, &j->given.core.products));
    TALLY_TRY(read_rate("memory", j->memory_words, &j->given.core.memory));
    TALLY_TRY(cli_sizes_count("factors", j->factor_words, 1, 1024, &j->given.factors));
    j->given.compute = (double)NAN;
    if (j->compute_words && (!tally_text_real(j->compute_words, &j->given.compute) ||
                             !(j->given.compute > 0 && j->given.compute < 1e6)))
        return TALLY_FAIL(OPTION, "compute=%s is not in (0, 1e6) seconds",
                          j->compute_words);
    j->given.bare |= j->stages > 1;
    j->given.strong = strcmp(j->scaling, "strong") == 0;
    if (!j->given.strong && strcmp(j->scaling, "weak") != 0)
        return TALLY_FAIL(OPTION, "scaling=%s is neither weak nor strong", j->scaling);
    if (j->stages > 1 && (j->given.strong || j->failure_model.between > 0))
        return TALLY_FAIL(
            OPTION,
            "--pipeline is predicted only with --scaling weak and without --failures");
    return TALLY_OK;
}
