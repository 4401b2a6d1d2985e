/* job.c — the job on which `bench predict` and `bench exchange` compare the four strategies.
 *
 * --parameters stands for an MLP on synthetic data, which all four can train.  Each rank keeps its
 * batch size on any number of hosts.  A step of ADMM takes all samples, so its data set is one
 * global batch: a step then has the same samples in every row. */

#include "tools/bench/strategies/job.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "base/text.h"
#include "plan/plan.h"
#include "plan/request/names.h"
#include "plan/request/settings.h"
#include "run/plan/request.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { MIN_PARAMETERS = 1000, CLASSES = 10 };

static const char *const strategies[STRATEGIES_MAX] = {"allreduce", "vote", "async",
                                                       "pdadmm"};

/* The hidden layers have equal widths, and the input makes up for their rounding. */
static tally_status set_model(settings *request, double parameters)
{
    const double layers = STRATEGIES_HIDDEN_LAYERS, b = layers + CLASSES;
    const double width =
        floor((sqrt(b * b + 4 * layers * parameters) - b) / (2 * layers));
    const double features =
        rint((parameters - CLASSES) / width - (layers - 1) * width - b);
    char spec[128];
    size_t used = 0;

    for (int i = 0; i < STRATEGIES_HIDDEN_LAYERS; i++)
        tally_text_append(spec, sizeof spec, &used, "%s%.0f",
                          i ? "x" : "mlp:hidden=", width);
    TALLY_TRY(tally_settings_set(request, "model", spec));
    snprintf(spec, sizeof spec,
             "synthetic:features=%.0f,classes=%d,train=1000000000,test=0", features,
             CLASSES);
    return tally_settings_set(request, "data", spec);
}

static tally_status read_parameters(strategies_job *j)
{
    settings *request = &j->request;

    TALLY_TRY(
        cli_sizes_parameters(j->parameter_text, sizeof(tally_real), &j->parameters));
    if (j->parameters < MIN_PARAMETERS)
        return TALLY_FAIL(OPTION, "--parameters %s: expected at least %d, as in 25M",
                          j->parameter_text, MIN_PARAMETERS);
    if (tally_settings_given(request, "model") ||
        tally_settings_given(request, "data") ||
        tally_settings_given(request, "epochs"))
        return TALLY_FAIL(OPTION,
                          "give either --parameters, or --model, --data and --epochs");
    TALLY_TRY(set_model(request, (double)j->parameters));
    if (!tally_settings_given(request, "batch") &&
        !tally_settings_given(request, "global_batch"))
        TALLY_TRY(tally_settings_set(request, "batch", "128"));
    return tally_settings_given(request, "steps")
               ? TALLY_OK
               : tally_settings_set(request, "epochs", "1");
}

tally_status strategies_job_read(strategies_job *j, const bench_call *call,
                                 const settings *given)
{
    j->compute = (double)NAN;
    if (j->compute_text && !(tally_text_real(j->compute_text, &j->compute) &&
                             j->compute > 0 && j->compute < 1e6))
        return TALLY_FAIL(OPTION, "compute=%s is not in (0, 1e6) seconds",
                          j->compute_text);
    TALLY_TRY(cli_network_hosts(&call->network, &j->hosts));
    TALLY_TRY(tally_settings_copy(&j->request, given, NULL));
    if (j->parameter_text) TALLY_TRY(read_parameters(j));
    TALLY_TRY(request_prepare(&j->request));
    TALLY_TRY(tally_config_check_data(&j->request));
    const setting *strategy = tally_settings_winner(&j->request, "strategy");

    if (strategy)
        j->names[0] = tally_spec_member(&tally_strategy_family, strategy->value)->name;
    else
        memcpy(j->names, strategies, sizeof strategies);
    return TALLY_OK;
}

void strategies_job_use_gpus(strategies_job *j)
{
    static const char *const of_programs[STRATEGIES_MAX] = {
        "allreduce", "vote", "powersgd", "diloco", "sparseloco", "async"};

    j->has_gpus = true;
    if (!tally_settings_winner(&j->request, "strategy"))
        memcpy(j->names, of_programs, sizeof of_programs);
}

static bool takes_all_samples(const char *trainer)
{
    return trainer && tally_spec_provides(&tally_trainer_family, trainer, "full_batch");
}

static bool suits_full_batch(const char *name)
{
    return strcmp(name, "trainer.nap") != 0 &&
           !tally_config_field_is_of(name, "batch global_batch accumulate");
}

uint64_t strategies_job_samples(const strategies_job *j, const settings *request,
                                int ranks)
{
    const tally_config *o = j->request.resolved;

    if (!j->parameters) return 0;
    const uint64_t batch =
        o->global_batch ? o->global_batch
                        : o->batch * tally_max(o->accumulate, 1) * (uint64_t)ranks;

    return takes_all_samples(request->resolved->trainer)
               ? batch
               : batch * tally_max(STRATEGIES_STEPS, o->steps);
}

/* A program has a server on each rank, and no local steps between its pushes. */
static tally_status serve_like_a_program(settings *request)
{
    if (!tally_settings_given(request, "trainer") &&
        !tally_settings_winner(request, "trainer.servers"))
        TALLY_TRY(tally_settings_set(request, "trainer.servers", "all"));
    return tally_settings_given(request, "consistency")
               ? TALLY_OK
               : tally_settings_set(request, "consistency", "lookahead");
}

tally_status strategies_job_request(const strategies_job *j, const char *name,
                                    int ranks, settings *request)
{
    const tally_strategy_ops *strategy =
        (const void *)tally_spec_member(&tally_strategy_family, name);
    char text[24];

    TALLY_TRY(tally_settings_copy(
        request, &j->request,
        takes_all_samples(strategy->trainer) ? suits_full_batch : NULL));
    if (!tally_settings_given(request, "strategy"))
        TALLY_TRY(tally_settings_set(request, "strategy", name));
    if (j->has_gpus && tally_provides(&strategy->about, NULL, "fitted_server"))
        TALLY_TRY(serve_like_a_program(request));
    TALLY_TRY(plan_resolve(request));
    const uint64_t samples = strategies_job_samples(j, request, ranks);

    if (!samples) return TALLY_OK;
    snprintf(text, sizeof text, "%llu", (unsigned long long)samples);
    TALLY_TRY(tally_settings_set(request, "data.train", text));
    if (takes_all_samples(strategy->trainer) && !request->resolved->steps)
        TALLY_TRY(tally_settings_set(request, "steps", "1000"));
    return plan_resolve(request);
}

json_t *strategies_job_options(const strategies_job *j)
{
    const settings *request = &j->request;
    tally_config o = *request->resolved;

    o.warmup = 0; /* a derived one may exceed the steps of one rank */
    json_t *options = tally_config_json(&o);

    if (o.global_batch && !tally_settings_given(request, "batch"))
        json_object_del(options, "batch");
    if (o.global_batch && !tally_settings_given(request, "accumulate"))
        json_object_del(options, "accumulate");
    return options;
}

/* Each frame has headers of Ethernet, IP and TCP.  An acknowledgement is as long, and follows every
 * second frame, or on a faster link the frames of about a millisecond.  A message adds MPI's header, a
 * last frame that is not full, and an acknowledgement unless a reply carries it.  RDMA has InfiniBand's packets. */
double strategies_wire_bytes(const strategies_job *j, const tally_network *net,
                             double payload, double messages)
{
    static const double header = 66, segment = 1448, message = 100, rdma_header = 26,
                        rdma_packet = 4096, rdma_message = 40;
    const double beta = tally_network_healthy(net).link[TALLY_BETWEEN_NODES].beta;

    if (j->bare || net->nodes == 1) return payload;
    if (!tally_network_uses_tcp(net))
        return payload * (1 + rdma_header / rdma_packet) + messages * rdma_message;
    return payload *
               (1 + header / segment + header * fmin(1 / (2 * segment), beta / 1e-3)) +
           messages * message;
}
