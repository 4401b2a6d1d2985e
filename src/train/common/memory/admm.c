/* admm.c — the memory of the ranks of trainer admm: each group's problem is opened in the
 * mode that counts its arrays instead of allocating them. */

#include "train/admm/admm.h"

#include "base/scalar.h"
#include "model/net.h"
#include "train/common/memory/trainers.h"

static tally_status count_group(admm a, const admm_shape *shapes, size_t count,
                                size_t samples, double *bytes)
{
    tally_state state = {0};

    a.state = &state;
    a.counted = bytes;
    tally_status status = admm_open(&a, shapes, count, samples, NULL);

    if (!status) status = admm_open_refit(&a);
    admm_close(&a);
    tally_state_close(&state);
    return status;
}

tally_status admm_memory_plan(const trainer_memory_job *job, const void *options,
                              trainer_memory *m)
{
    const admm_options *o = options;
    admm_shape shapes[ADMM_LAYERS_MOST];
    size_t count;
    const tally_layer *layers = tally_net_layers(job->net, &count);
    admm a = {.o = o,
              .comm = &(tally_comm){.size = job->ranks},
              .method = admm_method_of(o),
              .total = (size_t)job->samples,
              .between_hosts = !job->shares_memory};
    double all = 0;

    count = admm_read_sizes(layers, count, shapes);
    if (count == 0) return TALLY_OK;
    a.groups = admm_count_groups(o, job->ranks, count);
    a.team_size = job->ranks / a.groups;
    const size_t samples = tally_divide_up((size_t)job->samples, (size_t)a.team_size);

    TALLY_TRY(
        admm_partition(&a, job->options->pipeline_shares, shapes, count, samples));
    for (a.group = 0; a.group < a.groups; a.group++) {
        double bytes = 0;

        a.team_size = (int)admm_group_ranks(job->ranks, a.groups, a.group).count;
        TALLY_TRY(count_group(
            a, shapes, count,
            tally_divide_up((size_t)job->samples, (size_t)a.team_size), &bytes));
        all += a.team_size * bytes;
        if (bytes > m->activations) m->activations = bytes;
    }
    if (job->ranks > 1)
        m->surplus = m->activations - (all - m->activations) / (job->ranks - 1);
    return TALLY_OK;
}
