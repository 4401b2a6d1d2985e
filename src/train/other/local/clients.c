/* clients.c — selects the clients of a federated round.
 *
 *     position of a client = a permutation keyed by (seed, round); the first `some` train
 *     hosted: position p trains on rank p mod n, in turn p / n; else each rank is a client
 *
 *     p_m   client m's fraction of the samples of the selected clients
 *     K_m   its steps: `every`, or fewer if its `passes` or the run end earlier */

#include "train/other/local/clients.h"

#include "data/shards.h"
#include "kernels/random/random.h"

#include <math.h>

static uint64_t place_of(const mix_clients *c, uint64_t round, uint64_t client)
{
    return tally_random_permute(c->seed, TALLY_FOR_CLIENTS, round, c->count, client);
}

static uint64_t turns(const mix_clients *c)
{
    uint64_t ranks = (uint64_t)c->ranks;

    return c->hosted ? (c->some + ranks - 1) / ranks : 1;
}

uint64_t mix_clients_round(const mix_clients *c)
{
    return turns(c) * c->every;
}

static uint64_t rows_of(const mix_clients *c, uint64_t client)
{
    return tally_sampler_is_partitioned(c->sampler) ? c->sampler->shards->count[client]
                                                    : 1;
}

double mix_clients_part(const mix_clients *c, uint64_t client)
{
    return (double)rows_of(c, client) / c->all_rows;
}

/* K_m of a client whose turn begins `before` steps into a round of `length`. */
static uint64_t work_of(const mix_clients *c, uint64_t client, uint64_t before,
                        uint64_t length)
{
    uint64_t left = length > before ? length - before : 0,
             most = left < c->every ? left : c->every;

    if (!c->passes || !tally_sampler_is_partitioned(c->sampler)) return most;
    uint64_t batch = c->sampler->batch,
             all = c->passes * ((rows_of(c, client) + batch - 1) / batch);
    return all < most ? all : most;
}

static uint64_t begin_of(const mix_clients *c, uint64_t place)
{
    return c->hosted ? place / (uint64_t)c->ranks * c->every : 0;
}

/* Sums over the clients of that round, and finds this rank's part of it. */
static void select_clients(mix_clients *c, uint64_t round, uint64_t length)
{
    if (c->round == round && c->length == length) return;
    c->round = round;
    c->length = length;
    c->rows = c->work = 0;
    for (uint64_t t = 0; t < turns(c); t++)
        c->roster[t] = -1;
    for (uint64_t client = 0; client < c->count; client++) {
        uint64_t place = place_of(c, round, client);
        int rank = (int)(c->hosted ? place % (uint64_t)c->ranks : client);

        if (place >= c->some) continue;
        double steps = (double)work_of(c, client, begin_of(c, place), length),
               rows = steps > 0 ? (double)rows_of(c, client) : 0;
        c->rows += rows;
        c->work += rows * steps;
        if (rank == c->rank) c->roster[begin_of(c, place) / c->every] = (int64_t)client;
    }
}

int64_t mix_clients_turn(mix_clients *c, uint64_t step)
{
    uint64_t whole = mix_clients_round(c), round = (step - 1) / whole,
             turn = (step - 1) % whole / c->every, within = (step - 1) % c->every;

    select_clients(c, round, whole);
    int64_t client = c->now = c->roster[turn];
    if (client < 0 || within >= work_of(c, (uint64_t)client, 0, c->every)) return -1;
    if (c->hosted)
        *c->sampler->shards->turn =
            (tally_shards_turn){(size_t)client, round * c->every + within};
    return client;
}

double mix_clients_share(mix_clients *c, uint64_t round, uint64_t length,
                         int64_t client)
{
    select_clients(c, round, length);
    if (client < 0) return 0;
    uint64_t place = place_of(c, round, (uint64_t)client),
             steps = work_of(c, (uint64_t)client, begin_of(c, place), length);
    double rows = (double)rows_of(c, (uint64_t)client);
    if (!steps || !(rows > 0)) return 0;
    return rows / c->rows * (c->even ? c->work / c->rows / (double)steps : 1);
}

/* The factor that all shares of a round have in common. */
static double scale_of(mix_clients *c, uint64_t round, uint64_t length)
{
    select_clients(c, round, length);
    return c->rows > 0 ? (c->even ? c->work / c->rows : 1) / c->rows : 0;
}

double mix_clients_growth(mix_clients *c, uint64_t round, uint64_t length)
{
    double whole = scale_of(c, round, mix_clients_round(c));

    return whole > 0 ? scale_of(c, round, length) / whole : 0;
}

tally_status mix_clients_open(mix_clients *c, tally_arena *arena)
{
    for (uint64_t client = 0; client < c->count; client++)
        c->all_rows += (double)rows_of(c, client);
    c->roster = tally_arena_allocate(arena, turns(c), sizeof *c->roster);
    return tally_arena_check(arena, "the turns of %llu clients",
                             (unsigned long long)c->some);
}
