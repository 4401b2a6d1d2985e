/* federated.c — federated learning: in each round, some clients train on their own
 * data.
 *
 *     for each round: a keyed draw of share n clients, which all ranks make alike
 *         w_m <- x, then K_m local steps with the gradient of
 *         fedavg     f_m(w)
 *         fedprox    f_m(w) + pull/2 |w - x|^2
 *         scaffold   f_m(w) + (c - c_m) w
 *         x <- x moved by sum over m of p_m (x - w_m)               --outer, as mix outer
 *         fednova    the same of p_m (x - w_m) / K_m, times sum over m of p_m K_m
 *
 *     p_m   client m's fraction of the samples of the selected clients
 *     K_m   `every`, or fewer if `passes` local epochs end earlier
 *
 *     scaffold   c_m' = c_m - c + (x - w_m) / (the sum of the steps' learning rates)
 *                which under plain SGD is the weighted mean of the client's gradients;
 *                under another optimizer, or a prox, that mean is accumulated instead
 *                c = the mean of c_m over all clients, weighted by their samples
 *
 * McMahan et al. 2016, arXiv:1602.05629 (FedAvg); Li et al. 2018, arXiv:1812.06127
 * (FedProx); Karimireddy et al. 2019, arXiv:1910.06378, Algorithm 1, option II
 * (SCAFFOLD); Wang et al. 2020, arXiv:2007.07481 (FedNova).  The default optimizer is
 * sgd, because the state of any other is stale by a client's next round.
 *
 * Running statistics are averaged by p_m at the end of a round, because those of an
 * idle rank belong to old weights.
 *
 * A client is a rank.  With clients=1000, each rank simulates clients in turns, and a
 * client's weights exist only during its turn.
 *
 * A run that ends within a round has as its result what the round would give if it ended
 * there.  The state stays within the round, so that a resumed run completes it.
 *
 * State: x and that of the outer optimizer; scaffold's c, and c_m on each rank; the
 * accumulated updates of the round so far. */

#include "tally/collective.h"
#include "tally/source.h"

#include "base/declaration.h"
#include "comm/collective/sum.h"
#include "comm/tags.h"
#include "data/shards.h"
#include "train/common/cost.h"
#include "train/other/local/clients.h"
#include "train/other/local/mix.h"
#include "train/other/local/rounds.h"

#include <math.h>
#include <string.h>

typedef struct federated {
    double share;
    uint64_t clients, every, passes;
    int method;
    double pull, rate;
} federated;

enum { FEDAVG, FEDPROX, SCAFFOLD, FEDNOVA };

static const tally_option options[] = {
    TALLY_OPTION(REAL, federated, share, "0.5", "(0, 1]",
                 "fraction of the clients that take part in a round"),
    TALLY_OPTION(COUNT, federated, clients, "0", "[0, 1e7]",
                 "number of clients, which the ranks simulate in turns; 0: one "
                 "client per rank"),
    TALLY_OPTION(COUNT, federated, every, "20", "[1, 1e9]", "local steps per round"),
    TALLY_OPTION(COUNT, federated, passes, "0", "[0, 1e6]",
                 "local epochs after which a client idles until the round ends; 0: "
                 "no limit"),
    TALLY_OPTION(CHOICE, federated, method, "fedavg", "fedavg|fedprox|scaffold|fednova",
                 "federated algorithm: how heterogeneous client data is handled"),
    TALLY_OPTION(REAL, federated, pull, "0.01", "[0, inf)",
                 "fedprox: coefficient of the proximal term"),
    TALLY_OPTION(REAL, federated, rate, NULL, "(0, inf)",
                 "learning rate of the outer optimizer; default: 1 for sgd, else "
                 "one that suits it"),
    TALLY_END,
};

enum {
    COMMON,
    CONTROL,
    OWN,
    ROUNDS,
    TRAVELLED,
    BANKED,
    GRADIENTS,
    FINAL,
    FINAL_STEP,
    FINAL_SHARE
};

static const tally_slot slots[] = {
    {"common",      TALLY_SHARED,  TALLY_EACH_WEIGHT},
    {"control",     TALLY_SHARED,  TALLY_OWN_LENGTH }, /* c */
    {"own",         TALLY_PRIVATE, TALLY_OWN_LENGTH }, /* c_m */
    {"rounds",      TALLY_SHARED,  TALLY_ONCE       },
    {"travelled",   TALLY_PRIVATE, TALLY_ONCE       }, /* rates of this round's steps */
    {"banked",      TALLY_PRIVATE,
     TALLY_OWN_LENGTH                               }, /* of hosted clients, and their share */
    {"gradients",   TALLY_PRIVATE, TALLY_OWN_LENGTH }, /* sum of rate g, and of rate */
    {"final",       TALLY_SHARED,  TALLY_EACH_WEIGHT}, /* of a run that ends in a round */
    {"final_step",  TALLY_SHARED,  TALLY_ONCE       },
    {"final_share", TALLY_PRIVATE, TALLY_ONCE       }, /* in it; else 0 */
    TALLY_END
};

typedef struct parts {
    mix_rounds rounds; /* first, for mix_rounds_close */
    mix_clients clients;
    const tally_real *start; /* of the round under way; NULL: not looked up yet */
    bool previewed;          /* the exchange was used once more than `rounds` counts */
    learner_peers peers;     /* for the buffers */
} parts;

/* ---- the clients and their weights ---- */

static bool rests(const tally_mix *m, uint64_t step)
{
    return mix_clients_turn(&((parts *)m->inner)->clients, step) < 0;
}

static bool differs(const tally_mix *m, uint64_t step)
{
    return step % mix_clients_round(&((const parts *)m->inner)->clients) != 0;
}

static bool meets(const tally_mix *m, uint64_t step)
{
    return !differs(m, step) || step == m->terms.steps;
}

/* Within a round: where the round began, or the result of a run that has ended. */
static tally_real *common(const tally_mix *m)
{
    uint64_t final_step = (uint64_t) * (const double *)m->state.at[FINAL_STEP];

    return m->state.at[final_step == m->terms.steps ? FINAL : COMMON];
}

static uint64_t owners(const void *o)
{
    return ((const federated *)o)->clients;
}

/* c_m of the client at work; hosted ones lie one after the other. */
static tally_real *own_control(const tally_mix *m)
{
    const mix_clients *c = &((const parts *)m->inner)->clients;
    size_t place = c->hosted && c->now > 0 ? (size_t)c->now : 0;

    return (tally_real *)m->state.at[OWN] + place * m->layout->length;
}

/* ---- a local step ---- */

static tally_status find_start(tally_mix *m)
{
    parts *p = m->inner;

    return p->start ? TALLY_OK : mix_rounds_place(&p->rounds, &p->start);
}

/* The sum of a client's gradients; NULL where its displacement gives that. */
static tally_real *gradient_sum(const tally_mix *m)
{
    return m->state.bytes[GRADIENTS] ? m->state.at[GRADIENTS] : NULL;
}

static void add_gradient(tally_mix *m, tally_real rate, const tally_real *g)
{
    const size_t n = m->layout->length;
    tally_real *sum = gradient_sum(m);

    if (!sum) return;
    for (size_t i = 0; i < n; i++)
        sum[i] += rate * g[i];
    sum[n] += rate;
}

static tally_status steer(tally_mix *m, const tally_step *t, tally_real *w,
                          tally_real *g)
{
    const tally_real *c = m->state.at[CONTROL], *own = own_control(m);
    const federated *o = m->options;
    const tally_real pull = (tally_real)o->pull;
    double *travelled = m->state.at[TRAVELLED];
    const parts *p = m->inner;

    TALLY_TRY(find_start(m));
    *travelled += t->rate;
    add_gradient(m, (tally_real)t->rate, g);
    for (size_t i = 0; o->method == FEDPROX && i < m->layout->length; i++)
        g[i] += pull * (w[i] - p->start[i]);
    for (size_t i = 0; o->method == SCAFFOLD && i < m->layout->length; i++)
        g[i] += c[i] - own[i];
    return TALLY_OK;
}

/* ---- a round ends ---- */

/* This client's part of it, when its turn ends. */
static void note_controls(tally_mix *m, const tally_real *w)
{
    const tally_real *c = m->state.at[CONTROL];
    double *travelled = m->state.at[TRAVELLED];
    const parts *p = m->inner;
    const size_t n = m->layout->length;
    tally_real *own = own_control(m), *sum = gradient_sum(m);

    for (size_t i = 0; !sum && *travelled > 0 && i < n; i++)
        own[i] += (p->start[i] - w[i]) / (tally_real)*travelled - c[i];
    for (size_t i = 0; sum && sum[n] > 0 && i < n; i++)
        own[i] = sum[i] / sum[n];
    if (sum) memset(sum, 0, (n + 1) * sizeof *sum);
    *travelled = 0;
}

/* Clients have the same weights in c as in x.  Otherwise training would converge to
 * the optimum of another loss, in which all clients count equally. */
static tally_status move_controls(tally_mix *m)
{
    const tally_real *own = m->state.at[OWN];
    const size_t n = m->layout->length;
    tally_real *c = m->state.at[CONTROL];
    parts *p = m->inner;
    const mix_clients *all = &p->clients;

    memset(c, 0, n * sizeof *c);
    for (uint64_t k = 0; k < (all->hosted ? all->count : 1); k++, own += n) {
        tally_real part =
            (tally_real)mix_clients_part(all, all->hosted ? k : (uint64_t)all->rank);

        for (size_t i = 0; i < n; i++)
            c[i] += part * own[i];
    }
    return tally_sum_run(&p->rounds.sum, c, n);
}

/* v <- the update of this rank's steps, which has weight `share` in a round of
 * `length`. */
static double collect(tally_mix *m, uint64_t step, uint64_t length, const tally_real *w)
{
    parts *p = m->inner;
    uint64_t whole = mix_clients_round(&p->clients), round = (step - 1) / whole;
    int64_t client = p->clients.roster[(step - 1) % whole / p->clients.every];

    for (size_t i = 0; i < m->layout->length; i++)
        p->rounds.v[i] = p->start[i] - w[i];
    return mix_clients_share(&p->clients, round, length, client);
}

/* Accumulates the updates of hosted clients: banked <- banked + share v, until the round ends.
 * The next one begins where this one did. */
static double bank(tally_mix *m, double share, bool ends, tally_real *w)
{
    parts *p = m->inner;
    const size_t n = m->layout->length;
    tally_real *banked = m->state.at[BANKED], *v = p->rounds.v;

    for (size_t i = 0; i < n; i++)
        banked[i] += (tally_real)share * v[i];
    banked[n] += (tally_real)share;
    mix_restore_state(p->rounds.fresh, &m->terms.learner->rule->state);
    memcpy(w, p->start, n * sizeof *w);
    if (!ends) return 0;
    double all = (double)banked[n];
    for (size_t i = 0; i < n; i++)
        v[i] = all > 0 ? banked[i] / (tally_real)all : 0;
    memset(banked, 0, (n + 1) * sizeof *banked);
    return all;
}

/* x <- x moved by the v of all ranks;  w <- where the next round begins. */
static tally_status move_common(tally_mix *m, double share, tally_real *w)
{
    parts *p = m->inner;

    TALLY_TRY(mix_rounds_send(&p->rounds, share));
    TALLY_TRY(mix_rounds_receive(&p->rounds));
    TALLY_TRY(mix_rounds_apply(&p->rounds));
    TALLY_TRY(mix_rounds_place(&p->rounds, &p->start));
    memcpy(w, p->start, m->layout->length * sizeof *w);
    return TALLY_OK;
}

/* ---- a run ends within a round ---- */

static tally_status cut_round(tally_mix *m, uint64_t step, tally_real *w)
{
    parts *p = m->inner;
    const size_t n = m->layout->length;
    uint64_t whole = mix_clients_round(&p->clients), length = step % whole;

    TALLY_TRY(find_start(m));
    double share = collect(m, step, length, w);
    if (p->clients.hosted) {
        double growth = mix_clients_growth(&p->clients, step / whole, length);
        tally_real *banked = m->state.at[BANKED];

        for (size_t i = 0; i <= n; i++)
            banked[i] *= (tally_real)growth;
        share = bank(m, share, true, w);
    }
    TALLY_TRY(move_common(m, share, w));
    memcpy(m->state.at[FINAL], w, n * sizeof *w);
    *(double *)m->state.at[FINAL_STEP] = (double)step;
    *(double *)m->state.at[FINAL_SHARE] = share;
    p->previewed = true;
    return TALLY_OK;
}

static tally_state one_slot(const tally_mix *m, size_t slot)
{
    return (tally_state){slots + slot, 1, m->state.at + slot, m->state.bytes + slot};
}

/* Cuts the round for its result, then restores all that training continues from. */
static tally_status preview(tally_mix *m, uint64_t step, tally_real *w)
{
    const tally_learner *l = m->terms.learner;
    const tally_exchange *x = m->terms.exchange;
    const tally_state attack = l->attack ? l->attack->state : (tally_state){0};
    const tally_state states[] = {one_slot(m, COMMON),
                                  one_slot(m, ROUNDS),
                                  one_slot(m, BANKED),
                                  m->own,
                                  m->outer.state,
                                  l->rule->state,
                                  attack,
                                  x->state,
                                  x->aggregator.state};
    const size_t count = sizeof states / sizeof *states;
    void **copies[sizeof states / sizeof *states];
    TALLY_SCOPED_ARENA arena = {0};

    for (size_t i = 0; i < count; i++)
        copies[i] = mix_copy_state(&arena, &states[i]);
    TALLY_TRY(tally_agree(m->comm,
                          tally_arena_check(&arena, "a copy of the optimizer state")));
    const tally_status status = cut_round(m, step, w);

    for (size_t i = 0; i < count; i++)
        mix_restore_state(copies[i], &states[i]);
    ((parts *)m->inner)->start = NULL;
    return status;
}

/* ---- after each step ---- */

static tally_status mix(tally_mix *m, uint64_t step, tally_real *w)
{
    const federated *o = m->options;
    parts *p = m->inner;
    rank_buffers *buffers = &m->terms.learner->buffers;
    bool ends = !differs(m, step);

    *(double *)m->state.at[FINAL_STEP] = *(double *)m->state.at[FINAL_SHARE] = 0;
    if (!ends && step == m->terms.steps) TALLY_TRY(preview(m, step, w));
    if (step % o->every) return TALLY_OK;
    TALLY_TRY(find_start(m));
    if (o->method == SCAFFOLD) note_controls(m, w);
    double share = collect(m, step, mix_clients_round(&p->clients), w);
    if (p->clients.hosted) share = bank(m, share, ends, w);
    if (!ends) return TALLY_OK;
    if (o->method == SCAFFOLD) TALLY_TRY(move_controls(m));
    TALLY_TRY(move_common(m, share, w));
    *(double *)m->state.at[TRAVELLED] = 0;
    TALLY_TRY(rank_buffers_average(buffers, &p->peers, share));
    rank_buffers_adopt(buffers);
    return TALLY_OK;
}

static uint64_t count_rounds(const tally_mix *m)
{
    return mix_rounds_count(m) + ((const parts *)m->inner)->previewed;
}

/* ---- open and close ---- */

static tally_status open_controls(tally_mix *m, parts *p)
{
    const tally_learner *l = m->terms.learner;
    size_t length = m->layout->length;

    if (!tally_provides(&l->rule->ops->about, NULL, "plain_sgd") ||
        (l->prox && l->prox->ops))
        TALLY_TRY(tally_state_resize(&m->state, GRADIENTS, length + 1));
    TALLY_TRY(tally_state_resize(&m->state, CONTROL, length));
    TALLY_TRY(tally_state_resize(
        &m->state, OWN, p->clients.hosted ? length * p->clients.count : length));
    return tally_sum_open(&p->rounds.sum, m->comm, TALLY_MIX, MIX_NUMBER,
                          TALLY_SUM_AUTO, length);
}

static tally_status open_hosted(tally_mix *m)
{
    const federated *o = m->options;
    const tally_sampler *s = m->terms.sampler;

    if (!tally_sampler_is_partitioned(s))
        return TALLY_FAIL(OPTION,
                          "--mix federated:clients=%llu needs a data partition for the "
                          "clients; add --shards dirichlet, labels or sizes",
                          (unsigned long long)o->clients);
    if (o->method == SCAFFOLD && m->comm->size > 1)
        return TALLY_FAIL(
            OPTION, "scaffold keeps a control variate for each client, which cannot "
                    "move between ranks; use one rank, or one rank per client and "
                    "clients=0");
    TALLY_TRY(tally_state_resize(&m->state, BANKED, m->layout->length + 1));
    return mix_rounds_keep_fresh(m);
}

static tally_status open_clients(tally_mix *m, parts *p)
{
    const federated *o = m->options;
    uint64_t count = o->clients ? o->clients : (uint64_t)m->comm->size;

    p->clients =
        (mix_clients){.count = count,
                      .some = (uint64_t)fmax(1, round((double)count * o->share)),
                      .every = o->every,
                      .passes = o->passes,
                      .hosted = o->clients > 0,
                      .even = o->method == FEDNOVA,
                      .rank = m->comm->rank,
                      .ranks = m->comm->size,
                      .seed = m->terms.seed,
                      .sampler = m->terms.sampler};
    if (o->clients) TALLY_TRY(open_hosted(m));
    return mix_clients_open(&p->clients, &p->rounds.memory);
}

static tally_status open(tally_mix *m)
{
    const federated *o = m->options;

    TALLY_TRY(mix_rounds_open(m, sizeof(parts), m->state.at[COMMON], NULL,
                              m->state.at[ROUNDS], o->rate));
    parts *p = m->inner;

    learner_peers_open(&p->peers, m->comm);
    m->terms.learner->buffers.weight = m->state.at[FINAL_SHARE];
    TALLY_TRY(open_clients(m, p));
    return o->method == SCAFFOLD ? open_controls(m, p) : TALLY_OK;
}

static void close(tally_mix *m)
{
    parts *p = m->inner;

    if (p) learner_peers_close(&p->peers);
    mix_rounds_close(m);
}

/* The round starts again from x.  With c_m = c, a client's first turn has no correction. */
tally_status mix_recover_federated(tally_mix *m, bool has_state)
{
    const size_t bytes = m->state.bytes[CONTROL];

    (void)has_state;
    for (size_t at = 0; at < m->state.bytes[OWN]; at += bytes)
        memcpy((char *)m->state.at[OWN] + at, m->state.at[CONTROL], bytes);
    return TALLY_OK;
}

tally_status mix_cost_federated(const void *chosen, const cost_job *job,
                                step_cost *cost)
{
    const federated *o = chosen;
    const round_schedule schedule = {.steps = (double)o->every,
                                     .fragments = 1,
                                     .agreement_steps = (double)o->every,
                                     .vector_sums = o->method == SCAFFOLD};

    if (o->clients || o->passes)
        return TALLY_FAIL(UNSUPPORTED, "--mix.%s has no cost model",
                          o->clients ? "clients" : "passes");
    cost->workers = (int)fmax(round(o->share * job->network.ranks), 1);
    if (job->sizes.buffers)
        cost->statistics = tally_transfer_scale(
            tally_merge_cost(&job->network, job->sizes.buffers * sizeof(double)),
            1 / schedule.steps);
    return mix_rounds_cost(job, schedule, cost);
}

static const char declaration[] =
    "rule=sgd\n"
    "provides federated_rounds coupled_state sgd_defaults\n"
    "if method=fedprox uses pull\n"
    "if !owned_samples ignores .passes: without --shards";

const tally_mix_ops tally_mix_federated = {
    .about = {.name = "federated",
              .brief = "federated learning: in each round, some clients train on their "
                       "own data", //
              .paper = "McMahan et al. 2016, arXiv:1602.05629",
              .options = options,
              .options_size = sizeof(federated),
              .slots = slots,
              .brings = declaration},
    .open = open,
    .mix = mix,
    .differs = differs,
    .close = close,
    .apart = true,
    .meets = meets,
    .steer = steer,
    .rounds = count_rounds,
    .rests = rests,
    .common = common,
    .owners = owners,
};
