/* coding_cost.c — what a rank computes for an exchange, on its host and on a GPU. */

#include "base/declaration.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/levels.h"
#include "train/common/cost.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* What the host does beside the kernels: it orthogonalizes each value of PowerSGD's P, and parses each
 * entry of a sparse message that it receives. */
static const double factor_seconds = 7e-9, entry_seconds = 4e-9;

static bool is_named(const char *spec, const char *name)
{
    return tally_substring_is((tally_substring){spec, strcspn(spec, ":")}, name);
}

static bool is_sparse(const char *codec)
{
    return is_named(codec, "topk") || is_named(codec, "chunk_topk");
}

static bool codec_has_kernels(const char *codec)
{
    return tally_spec_provides(&tally_codec_family, codec, "half_precision") ||
           is_named(codec, "qsgd") || is_named(codec, "sign") || is_sparse(codec);
}

static bool exchange_has_kernels(const tally_config *o)
{
    if (is_named(o->exchange, "gather"))
        return codec_has_kernels(o->codec) &&
               tally_spec_provides(&tally_aggregate_family, o->aggregate, "plain_mean");
    return is_named(o->exchange, "vote") || is_named(o->exchange, "powersgd");
}

/* The host copies what it receives once. */
static double receiving_seconds(const cost_job *job, double bytes)
{
    const char *codec = job->options->codec;
    const double weights = (double)job->sizes.weights;
    const double copy = job->pass * bytes / (weights * sizeof(tally_real));
    const char *density = tally_spec_value(NULL, codec, "k").at;
    double message;

    if (!is_sparse(codec) || !density) return copy;
    if (exchange_message_bytes(codec, job->sizes.weights, &message)) {
        tally_error_clear();
        return copy;
    }
    return copy + entry_seconds * strtod(density, NULL) * weights * bytes / message;
}

/* Kernels take as many passes as the host would, at the speed of the GPU's memory. */
static double kernel_seconds(const cost_job *job, double on_host)
{
    return job->pass > 0 ? on_host * job->gpu.pass / job->pass : 0;
}

double cost_of_coding(const cost_job *job, const exchange_cost *all, int round_passes)
{
    const tally_config *o = job->options;
    const double alone =
        job->work * exchange_coding_fraction(o->exchange, o->codec, &job->network) +
        (job->is_timed_by_program ? 0 : round_passes * job->pass);
    const double of_peers = all->passes * job->pass;

    if (!cost_has_gpu(job)) return alone + of_peers;
    if (exchange_has_kernels(o)) {
        const double factors =
            is_named(o->exchange, "powersgd") ? (double)job->sizes.factors[0] : 0;

        return (job->is_timed_by_program
                    ? alone
                    : kernel_seconds(job, alone) + factors * factor_seconds) +
               kernel_seconds(job, of_peers) +
               receiving_seconds(job, all->transfer.bytes);
    }
    if (job->is_timed_by_program) return alone + of_peers;
    /* The copies of a plain all-reduce overlap the network, and its rounds have kernels. */
    if (tally_spec_provides(&tally_exchange_family, o->exchange, "exact_mean"))
        return kernel_seconds(job, alone) + of_peers;
    return alone + of_peers + 2 * job->gpu.copy;
}

double cost_of_push_coding(const cost_job *job, double bytes)
{
    if (!cost_has_gpu(job)) return job->work;
    if (!codec_has_kernels(job->options->codec)) return job->work + 2 * job->gpu.copy;
    return kernel_seconds(job, job->work) +
           job->gpu.copy * bytes / (double)(job->sizes.weights * sizeof(tally_real));
}
