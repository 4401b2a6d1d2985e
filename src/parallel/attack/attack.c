/* attack.c — the family of attacks: who lies, what liars know, and when they speak.
 *
 * An attack is a function of the seed, rank and step, so it repeats and resumes exactly.  It acts
 * after the worker's momentum, leaves its reported loss alone, and disables overlap.  The traffic
 * that tells attackers the honest gradients is not counted as sent. */

#include "parallel/attack/attack.h"

#include "base/allocation.h"
#include "base/text.h"
#include "comm/collective/sum.h"
#include "comm/transport/sim/sim.h"
#include "kernels/random/random.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { SUM_NUMBER = 2 }; /* of the control channel */

static const tally_about *const members[] = {
#define ATTACK(name) &tally_attack_##name.about,
#include "parallel/attack/list.def"
#undef ATTACK
    NULL};

const tally_family tally_attack_family = {
    .name = "attack",
    .flag = "--attack",
    .brief = "simulated Byzantine attack, for robustness studies; none: no attack",
    .members = members,
};

tally_status tally_register_attack(const tally_attack_ops *ops)
{
    const tally_option *first = ops->about.options;

    if (!first || !first->name || strcmp(first->name, "ranks") != 0 || first->offset)
        return TALLY_FAIL(OPTION, "attack %s must have ranks as its first option",
                          ops->about.name);
    return tally_family_register(&tally_attack_family, &ops->about);
}

/* ---- who lies ---- */

/* is_byzantine: of each rank, zeroed.  A registered attack has a list of sizes instead of a text. */
static tally_status find_byzantine_ranks(const tally_attack *a, bool *is_byzantine)
{
    const char *name = a->ops->about.name;
    char text[32 << 10], *rest = text;
    uint64_t from, to;

    TALLY_TRY(tally_option_print(a->ops->about.options, a->options, text, sizeof text));
    if (strcmp(text, "none") == 0) return TALLY_OK;
    if (strcmp(text, "all") == 0)
        snprintf(text, sizeof text, "0-%d", a->comm->size - 1);
    while (rest) {
        char *last = strsep(&rest, "x"), *first = strsep(&last, "-");

        if (!tally_text_count(first, &from) ||
            !tally_text_count(last ? last : first, &to) || from > to)
            return TALLY_FAIL(OPTION,
                              "attack %s: give ranks such as 3x4, 0-7x12 or all", name);
        if (to >= (uint64_t)a->comm->size)
            return TALLY_FAIL(
                OPTION, "attack %s: rank %llu does not exist in a job of %d ranks",
                name, (unsigned long long)to, a->comm->size);
        memset(is_byzantine + from, true, to - from + 1);
    }
    return TALLY_OK;
}

bool tally_attack_only_delays(const tally_attack_ops *ops)
{
    return ops->delay && !ops->lie && !ops->tamper && !ops->flips_labels &&
           ops->insight == TALLY_OWN;
}

static tally_status check_ranks(tally_attack *a)
{
    TALLY_SCOPED bool *is_byzantine =
        tally_allocate((size_t)a->comm->size, sizeof *is_byzantine);
    tally_sizes *listed = a->options;
    const char *name = a->ops->about.name;

    if (!is_byzantine)
        return TALLY_FAIL(MEMORY, "no memory for %d ranks", a->comm->size);
    TALLY_TRY(find_byzantine_ranks(a, is_byzantine));
    a->lies = is_byzantine[a->comm->rank];
    for (int r = 0; r < a->comm->size; r++) {
        a->liars += is_byzantine[r];
        if (is_byzantine[r] && a->ops->about.options->offset &&
            a->liars <= TALLY_SIZES_MOST)
            listed->at[listed->count++] = (uint64_t)r;
    }
    if (a->liars == 0)
        return TALLY_FAIL(OPTION,
                          "attack %s: no Byzantine ranks are given; name them, such "
                          "as ranks=0x2",
                          name);
    if (a->liars == (size_t)a->comm->size && !tally_attack_only_delays(a->ops))
        return TALLY_FAIL(OPTION,
                          "attack %s: all %d ranks are Byzantine; at least one must "
                          "be honest",
                          name, a->comm->size);
    return TALLY_OK;
}

tally_status tally_attack_open(tally_attack *a, const char *spec, tally_comm *comm)
{
    const tally_about *about;

    *a = (tally_attack){.comm = comm};
    if (strcmp(spec, "none") == 0) return TALLY_OK;
    TALLY_TRY(tally_family_open(&tally_attack_family, spec, &about, &a->options));
    a->ops = (const tally_attack_ops *)about;
    TALLY_TRY(check_ranks(a));
    return a->ops->check ? a->ops->check(a) : TALLY_OK;
}

tally_status tally_attack_prepare(tally_attack *a, const tally_layout *layout,
                                  uint64_t seed)
{
    bool looks;

    if (!a->ops) return TALLY_OK;
    looks = a->ops->insight != TALLY_OWN;
    a->length = layout->length;
    a->own = tally_random(seed, TALLY_FOR_ATTACK, UINT64_MAX, (uint64_t)a->comm->rank);
    TALLY_TRY(tally_state_open(&a->state, a->ops->about.slots, layout));
    a->said = tally_allocate(a->length, sizeof *a->said);
    if (looks) a->mean = tally_allocate(a->length, sizeof *a->mean);
    if (looks) a->deviation = tally_allocate(a->length, sizeof *a->deviation);
    if (!a->said || (looks && (!a->mean || !a->deviation)))
        return TALLY_FAIL(MEMORY, "no memory for an attack on %zu values", a->length);
    if (!looks) return TALLY_OK;
    return tally_sum_open_portable(&a->sum, a->comm, TALLY_CONTROL, SUM_NUMBER,
                                   a->length);
}

void tally_attack_close(tally_attack *a)
{
    if (!a->ops) return;
    if (a->sum.task.comm) tally_sum_close(&a->sum);
    tally_state_close(&a->state);
    tally_options_close(&a->ops->about, a->options);
    free(a->said);
    free(a->mean);
    free(a->deviation);
    *a = (tally_attack){0};
}

/* ---- labels ---- */

/* Training labels y become classes - 1 - y; the rest is as it is. */
static tally_status fetch_flipped(const tally_source *s, tally_split split,
                                  const uint64_t *rows, size_t n, tally_real *x,
                                  int32_t *label)
{
    const tally_source *honest = s->inner;
    size_t labels = s->labels ? s->labels : 1;

    TALLY_TRY(honest->ops->fetch(honest, split, rows, n, x, label));
    for (size_t i = 0; split == TALLY_TRAIN && i < n * labels; i++)
        label[i] = (int32_t)s->classes - 1 - label[i];
    return TALLY_OK;
}

static const tally_source_ops flipped = {
    .about = {.name = "flipped",
              .brief = "a data source with the labels of a Byzantine rank",
              .paper = ""},
    .fetch = fetch_flipped,
};

static tally_status fetch_unchanged(const tally_source *s, tally_split split,
                                    const uint64_t *rows, size_t n, tally_real *x,
                                    int32_t *label)
{
    const tally_source *honest = s->inner;

    return honest->ops->fetch(honest, split, rows, n, x, label);
}

void tally_attack_pause_labels(tally_attack *a, bool paused)
{
    static const tally_source_ops unchanged = {.about = {.name = "flipped"},
                                               .fetch = fetch_unchanged};

    if (a->twisted.ops) a->twisted.ops = paused ? &unchanged : &flipped;
}

const tally_source *tally_attack_source(tally_attack *a, const tally_source *honest)
{
    union {
        const tally_source *from;
        void *to;
    } inner = {honest};

    if (!a->lies || !a->ops->flips_labels) return honest;
    a->twisted = *honest;
    a->twisted.ops = &flipped;
    a->twisted.options = NULL;
    a->twisted.inner = inner.to;
    return &a->twisted;
}

/* ---- what liars know ---- */

/* Two passes, the mean first: the deviation of near values survives. */
static tally_status learn_moments(tally_attack *a, const tally_real *v)
{
    const tally_real per = (tally_real)(1 / (double)((size_t)a->comm->size - a->liars));

    for (size_t i = 0; i < a->length; i++)
        a->mean[i] = a->lies ? 0 : v[i] * per;
    TALLY_TRY(tally_sum_run(&a->sum, a->mean, a->length));
    for (size_t i = 0; i < a->length; i++)
        a->deviation[i] = a->lies ? 0 : (v[i] - a->mean[i]) * (v[i] - a->mean[i]) * per;
    TALLY_TRY(tally_sum_run(&a->sum, a->deviation, a->length));
    for (size_t i = 0; i < a->length; i++)
        a->deviation[i] = (tally_real)sqrt((double)a->deviation[i]);
    return TALLY_OK;
}

static tally_status learn_victim(tally_attack *a, const tally_real *v)
{
    bool me = a->ops->victim(a) == a->comm->rank;

    for (size_t i = 0; i < a->length; i++)
        a->mean[i] = me ? v[i] : 0;
    return tally_sum_run(&a->sum, a->mean, a->length);
}

/* ---- when they speak ---- */

/* The steps are ones that no run reaches, so a trial does not foresee the run's delays. */
tally_status tally_attack_delay_trial(const char *spec, tally_comm *comm, uint64_t seed,
                                      double usual, double *seconds, size_t count)
{
    __attribute__((cleanup(tally_attack_close))) tally_attack a = {0};

    TALLY_TRY(tally_attack_open(&a, spec, comm));
    a.own = tally_random(seed, TALLY_FOR_ATTACK, UINT64_MAX, (uint64_t)comm->rank);
    a.worked = usual * sim_speed_of(comm);
    for (size_t i = 0; i < count; i++)
        seconds[i] = usual + a.ops->delay(&a, UINT64_MAX - i) / sim_speed_of(comm);
    return TALLY_OK;
}

/* Simulated ranks are charged the time; others sleep. */
static void linger(tally_attack *a, double seconds)
{
    struct timespec pause = {(time_t)seconds, (long)((seconds - floor(seconds)) * 1e9)};

    if (!(seconds > 0)) return;
    if (a->comm->ops->spend)
        sim_delay(a->comm, seconds);
    else
        nanosleep(&pause, NULL);
    a->lingered += seconds;
}

tally_status tally_attack_say(tally_attack *a, uint64_t step, tally_real *honest,
                              tally_real **said)
{
    *said = honest;
    if (!a->ops) return TALLY_OK;
    if (a->ops->insight == TALLY_MOMENTS) TALLY_TRY(learn_moments(a, honest));
    if (a->ops->insight == TALLY_VICTIM) TALLY_TRY(learn_victim(a, honest));
    if (!a->lies) return TALLY_OK;
    if (a->ops->delay) linger(a, a->ops->delay(a, step));
    if (!a->ops->lie) return TALLY_OK;
    memcpy(a->said, honest, a->length * sizeof *honest);
    a->ops->lie(a, step, a->said);
    *said = a->said;
    return TALLY_OK;
}
