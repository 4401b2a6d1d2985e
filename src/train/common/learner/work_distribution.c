/* work_distribution.c — divides an optimizer's work items among the ranks, and gathers the results.
 *
 * An owner sends its results to one rank of each other host, and these pass them on within their
 * host.  The messages leave and enter the vector without a copy.  The route changes no result, so
 * it does not follow the levels of the exchange. */

#include "train/common/learner/work_distribution.h"

#include "base/scalar.h"
#include "comm/tags.h"

#include <math.h>
#include <stdlib.h>

gather_seconds work_distribution_seconds(const tally_network *net, double values,
                                         double max_item)
{
    tally_network senders = *net;
    double within_host = 0;

    if (two_level_applies(net->ranks, net->nodes)) {
        const double of_rank = fmax(values, max_item * tally_ranks_per_node(net));

        senders.ranks = net->nodes;
        within_host = two_level_host_cost(net, of_rank * sizeof(tally_real), 1).seconds;
    }
    return (gather_seconds){
        tally_cost_all_to_all(
            &senders, fmax(values / senders.ranks, max_item) * sizeof(tally_real), 1)
            .seconds,
        within_host};
}

/* Returns the first of the least loaded, counted from `start`. */
static int add_to_least_loaded(size_t *loads, int count, int start, size_t load)
{
    int best = start % count;

    for (int k = 1; k < count; k++)
        if (loads[(start + k) % count] < loads[best]) best = (start + k) % count;
    loads[best] += load;
    return best;
}

/* Each item goes to the host with the fewest values so far, and there to such a rank.  Hosts begin
 * at different places, so that different ranks pass their results on. */
static tally_status open_transfers(work_distribution *d, tally_comm *c, size_t count,
                                   const tally_span *spans)
{
    const two_level *l = &d->levels;
    const int hosts = l->peers.size, places = l->host.owners,
              tag = TALLY_TAG(TALLY_CONTROL, 2 * WORK_NUMBER);
    size_t *of_hosts = tally_arena_allocate(&d->arena, (size_t)hosts, sizeof *of_hosts);
    size_t *of_ranks =
        tally_arena_allocate(&d->arena, (size_t)c->size, sizeof *of_ranks);
    shard_part *parts = tally_arena_allocate(&d->arena, 2 * count, sizeof *parts);
    shard_layout between = {l->peers, .parts = parts};

    d->indices = tally_arena_allocate(&d->arena, count, sizeof *d->indices);
    d->spans = tally_arena_allocate(&d->arena, count, sizeof *d->spans);
    d->owners = tally_arena_allocate(&d->arena, count, sizeof *d->owners);
    TALLY_TRY(tally_arena_check(&d->arena, "the owners of %zu work items", count));
    for (size_t i = 0; i < count; i++) {
        const int host = add_to_least_loaded(of_hosts, hosts, 0, spans[i].count);
        const int place = add_to_least_loaded(of_ranks + (size_t)host * (size_t)places,
                                              places, host, spans[i].count);

        parts[count + i] = (shard_part){spans[i], place};
        between.n += spans[i].count;
        if (place != l->host.me) continue;
        d->indices[d->count] = i;
        d->spans[d->count] = spans[i];
        d->owners[d->count] = tally_group_rank(&l->peers, host);
        parts[d->count++] = (shard_part){spans[i], host};
    }
    between.part_count = d->count;
    TALLY_TRY(all_gather_open_among(&d->between_hosts, c, tag, &between));
    return all_gather_open_among(
        &d->within_host, c, tag,
        &(shard_layout){l->host, between.n, parts + count, count});
}

tally_status work_distribution_open(work_distribution **opened, tally_comm *c,
                                    size_t count, const tally_span *spans)
{
    const tally_network net = tally_network_of(c);
    work_distribution *d = *opened = calloc(1, sizeof *d);
    size_t max = 0;

    if (!d) return TALLY_FAIL(MEMORY, "no memory for %zu work items", count);
    TALLY_TRY(two_level_open(&d->levels, c, true));
    TALLY_TRY(open_transfers(d, c, count, spans));
    for (size_t i = 0; i < count; i++)
        max = tally_max(max, spans[i].count);
    d->seconds =
        work_distribution_seconds(&net, (double)d->within_host.layout.n, (double)max)
            .between_hosts;
    return TALLY_OK;
}

void work_distribution_close(work_distribution *d)
{
    if (!d) return;
    shard_transfer_close(&d->within_host);
    shard_transfer_close(&d->between_hosts);
    two_level_close(&d->levels);
    tally_arena_free(&d->arena);
    free(d);
}

tally_status work_distribution_gather(work_distribution *d, bool is_replicated,
                                      tally_real *v)
{
    if (!is_replicated) {
        TALLY_TRY(shard_transfer_start(&d->between_hosts, v));
        TALLY_TRY(tally_task_wait(&d->between_hosts.task));
    }
    if (d->levels.host.size == 1) return TALLY_OK;
    TALLY_TRY(shard_transfer_start(&d->within_host, v));
    return tally_task_wait(&d->within_host.task);
}
