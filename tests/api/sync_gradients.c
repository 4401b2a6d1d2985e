/* sync_gradients.c — error feedback under spikes, changes of scale, unused tensors and several backward passes. */

#include "tally/tally.h"

#include "support/expect.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { TENSORS = 2, ROWS = 32, COLUMNS = 16, SIZE = ROWS * COLUMNS, STEPS = 60 };

typedef struct method {
    const char *option, *value;
} method;

typedef struct loop {
    tally_sync *s;
    tally_comm *c;
    tally_real g[TENSORS][SIZE];
    tally_real *tensors[TENSORS];
    double weights[TENSORS], summary[1 + 2 * TENSORS];
} loop;

static tally_status open_loop(loop *l, tally_comm *c, const method *m)
{
    *l = (loop){
        .c = c, .tensors = {l->g[0], l->g[1]},
             .weights = {0.5,     0.5    }
    };
    TALLY_TRY(tally_sync_new(&l->s));
    TALLY_TRY(tally_sync_set(l->s, m->option, m->value));
    TALLY_TRY(tally_sync_set(l->s, "bucket", "1"));
    TALLY_TRY(tally_sync_add(l->s, "a", TALLY_WEIGHT, 2, (size_t[]){ROWS, COLUMNS}));
    TALLY_TRY(tally_sync_add(l->s, "b", TALLY_WEIGHT, 2, (size_t[]){ROWS, COLUMNS}));
    return tally_sync_open(l->s, c);
}

static void fill(loop *l, int seed, double size)
{
    for (int t = 0; t < TENSORS; t++)
        for (int i = 0; i < SIZE; i++)
            l->g[t][i] =
                (tally_real)(size *
                             sin(pow(i + 3 * seed + 7 * t + 0.5 * l->c->rank, 2)));
}

static tally_status complete(loop *l, tally_sync_result kind)
{
    TALLY_TRY(tally_sync_summarize(l->s, l->tensors, NULL, l->weights, l->summary));
    TALLY_TRY(
        tally_all_reduce(l->c, l->summary, 1 + 2 * TENSORS, TALLY_FLOAT64, TALLY_ADD));
    return tally_sync_complete(l->s, 0, l->summary, kind, 1);
}

/* A vote gets the scale of the gradients. */
static tally_status pass(loop *l, const method *m, int seed, double size)
{
    fill(l, seed, size);
    return strcmp(m->value, "vote") ? tally_sync_reduce(l->s, 0, l->tensors, l->weights)
                                    : complete(l, TALLY_SYNC_SCALED_SIGNS);
}

static double norm(const loop *l)
{
    double sum = 0;

    for (int t = 0; t < TENSORS; t++)
        for (int i = 0; i < SIZE; i++)
            sum += (double)l->g[t][i] * (double)l->g[t][i];
    return sqrt(sum);
}

static bool are_equal(const tally_real *a, const tally_real *b)
{
    for (int i = 0; i < SIZE; i++)
        if (!(a[i] >= b[i] && a[i] <= b[i])) return false;
    return true;
}

static void for_each_method(tally_status (*check)(tally_comm *, void *))
{
    static method methods[] = {
        {"exchange",    "vote"      },
        {"exchange",    "powersgd"  },
        {"compression", "topk:k=0.2"}
    };

    for (size_t k = 0; k < 3; k++)
        expect_ok(tally_launch("sim:ranks=2", check, &methods[k]));
}

/* The size of the gradient changes in steps [from, to), and the result may differ until step `settled`. */
static tally_status check_scales(tally_comm *c, void *m)
{
    static const struct {
        int from, to, settled;
        double size;
    } cases[] = {
        {20, 21, 21, 1e6  },
        {0,  1,  2,  1e6  },
        {1,  4,  4,  1e3  },
        {0,  1,  1,  1e-20},
        {0,  30, 38, 1e4  },
        {0,  30, 38, 1e-4 }
    };

    double least = INFINITY, most = 0;
    loop l;

    TALLY_TRY(open_loop(&l, c, m));
    for (int step = 0; step < STEPS; step++) {
        TALLY_TRY(pass(&l, m, step, 1));
        least = fmin(least, norm(&l));
        most = fmax(most, norm(&l));
    }
    tally_sync_close(l.s);
    for (size_t k = 0; k < sizeof cases / sizeof *cases; k++) {
        TALLY_TRY(open_loop(&l, c, m));
        for (int step = 0; step < STEPS; step++) {
            const bool differs =
                step >= cases[k].from && step < cases[k].to && (k > 0 || c->rank == 1);

            TALLY_TRY(pass(&l, m, step, differs ? cases[k].size : 1));
            if (step >= cases[k].settled &&
                !(norm(&l) > least / 2 && norm(&l) < 4 * most))
                return TALLY_FAIL(MISMATCH,
                                  "case %zu, step %d: norm %g, usually %g to %g", k,
                                  step, norm(&l), least, most);
        }
        tally_sync_close(l.s);
    }
    return TALLY_OK;
}

Test(sync_gradients, recovers_from_a_spike_and_from_a_change_of_scale)
{
    for_each_method(check_scales);
}

static tally_status check_huge_first_step(tally_comm *c, void *m)
{
    loop l;

    TALLY_TRY(open_loop(&l, c, m));
    for (int step = 0; step < 4; step++) {
        for (int task = 0; task < 3; task++) {
            TALLY_TRY(pass(&l, m, 3 * step + task, step ? 1 : 1e6));
            cr_expect(step < 2 || norm(&l) < SIZE, "step %d, pass %d", step, task);
        }
        tally_sync_optimizer_step(l.s);
    }
    tally_sync_close(l.s);
    return TALLY_OK;
}

Test(sync_gradients, recovers_from_a_huge_first_step_of_several_passes)
{
    for_each_method(check_huge_first_step);
}

static tally_status check_spike(tally_comm *c, void *m)
{
    loop l;

    TALLY_TRY(open_loop(&l, c, m));
    for (int step = 0; step < 5; step++)
        TALLY_TRY(pass(&l, m, step, step < 4 ? 1 : 1e6));
    cr_expect(tally_sync_magnitudes(l.s)[0] > (tally_real)0.5 &&
              tally_sync_magnitudes(l.s)[0] < 2);
    cr_expect(eq(int, norm(&l) > 1e6, strcmp(((method *)m)->value, "vote") != 0));
    tally_sync_close(l.s);
    return TALLY_OK;
}

Test(sync_gradients, only_a_vote_hides_a_spike)
{
    for_each_method(check_spike);
}

/* As for the critic of a GAN, some steps have an earlier pass whose result is not used.  Its values must
 * not matter once the period is known, which also holds after a restore. */
static tally_status check_discarded(tally_comm *c, void *m)
{
    for (int period = 1; period <= 5; period += 4) {
        loop l[2];

        for (int k = 0; k < 2; k++) {
            TALLY_TRY(open_loop(&l[k], c, m));
            for (int step = 0; step < STEPS; step++) {
                void *bytes;
                size_t size;

                if (step % period == 0)
                    TALLY_TRY(pass(&l[k], m, -step, k && step > 3 * period ? -1e3 : 1));
                TALLY_TRY(pass(&l[k], m, step, 1));
                tally_sync_optimizer_step(l[k].s);
                if (k == 0 || step != STEPS / 2) continue;
                TALLY_TRY(tally_sync_save(l[k].s, &bytes, &size));
                tally_sync_close(l[k].s);
                TALLY_TRY(open_loop(&l[k], c, m));
                TALLY_TRY(tally_sync_restore(l[k].s, bytes, size));
                free(bytes);
            }
            tally_sync_close(l[k].s);
        }
        cr_expect(are_equal(l[0].g[0], l[1].g[0]) && are_equal(l[0].g[1], l[1].g[1]),
                  "period %d", period);
    }
    return TALLY_OK;
}

Test(sync_gradients, a_discarded_pass_reaches_no_other)
{
    for_each_method(check_discarded);
}

/* An overflow in either pass must not shift the others.  With one pass, a further one is irregular. */
static tally_status check_irregular(tally_comm *c, void *m)
{
    for (int passes = 1; passes <= 2; passes++) {
        loop l[2];

        for (int k = 0; k < 2; k++) {
            TALLY_TRY(open_loop(&l[k], c, m));
            for (int step = 0; step < 12; step++) {
                const bool overflows = passes == 2 && step == 5;

                if (step > 0 && (passes == 2 || step == 5))
                    TALLY_TRY(pass(&l[k], m, -step,
                                   step == 6 ? (double)INFINITY
                                   : k       ? -1
                                             : 1));
                TALLY_TRY(pass(&l[k], m, step, overflows ? (double)INFINITY : 1));
                if (!overflows) tally_sync_optimizer_step(l[k].s);
            }
            tally_sync_close(l[k].s);
        }
        cr_expect(are_equal(l[0].g[0], l[1].g[0]), "%d passes", passes);
    }
    return TALLY_OK;
}

Test(sync_gradients, irregular_iterations_leak_no_discarded_pass)
{
    expect_ok(tally_launch("sim:ranks=2", check_irregular,
                           &(method){"compression", "topk:k=0.2"}));
}

/* Adds a gradient to the last result. */
static tally_status accumulate(loop *l, int seed, double size)
{
    tally_real held[TENSORS][SIZE];
    const tally_real *earlier[] = {held[0], held[1]};

    tally_sync_accumulate(l->s);
    memcpy(held, l->g, sizeof held);
    fill(l, seed, size);
    for (int t = 0; t < TENSORS; t++)
        for (int i = 0; i < SIZE; i++)
            l->g[t][i] += held[t][i];
    TALLY_TRY(tally_sync_summarize(l->s, l->tensors, earlier, l->weights, l->summary));
    TALLY_TRY(
        tally_all_reduce(l->c, l->summary, 1 + 2 * TENSORS, TALLY_FLOAT64, TALLY_ADD));
    return tally_sync_complete(l->s, 0, l->summary, TALLY_SYNC_MEAN, 1);
}

/* Each step has 4 gradients of 1 to 3 passes, and one step is skipped.  The last depends on no other. */
static tally_status check_accumulated(tally_comm *c, void *m)
{
    loop l[2];

    for (int k = 0; k < 2; k++) {
        TALLY_TRY(open_loop(&l[k], c, m));
        for (int step = 0; step < 12; step++) {
            for (int task = 0; task < 4; task++) {
                const double size = k && task < 3 && step > 0 ? -1 : 1;

                TALLY_TRY(pass(&l[k], m, step + 20 * task, size));
                for (int more = 0; more < step % 3; more++)
                    TALLY_TRY(accumulate(&l[k], -step - more, size));
            }
            if (step != 7) tally_sync_optimizer_step(l[k].s);
        }
        tally_sync_close(l[k].s);
    }
    cr_expect(are_equal(l[0].g[0], l[1].g[0]));
    return TALLY_OK;
}

Test(sync_gradients, accumulated_gradients_stay_apart_with_more_passes_than_states)
{
    expect_ok(tally_launch("sim:ranks=2", check_accumulated,
                           &(method){"compression", "topk:k=0.2"}));
}

/* In one of two loops, every step is followed by one without tensor 0, and by an overflow. */
static tally_status check_unused(tally_comm *c, void *m)
{
    loop l[2];

    for (int k = 0; k < 2; k++) {
        TALLY_TRY(open_loop(&l[k], c, m));
        for (int step = 0; step < 8; step++) {
            if (k == 1) {
                fill(&l[k], -step, 1);
                memset(l[k].g[0], 0, sizeof l[k].g[0]);
                TALLY_TRY(tally_sync_reduce(l[k].s, 0, l[k].tensors, l[k].weights));
                cr_expect(are_equal(l[k].g[0], (tally_real[SIZE]){0}));
                TALLY_TRY(pass(&l[k], m, step, c->rank ? (double)INFINITY : 1));
                cr_expect(isnan(l[k].g[0][0]) && isnan(l[k].g[1][SIZE - 1]));
            }
            TALLY_TRY(pass(&l[k], m, step, 1));
        }
        tally_sync_close(l[k].s);
    }
    cr_expect(are_equal(l[0].g[0], l[1].g[0]));
    return TALLY_OK;
}

Test(sync_gradients, an_unused_tensor_and_an_overflow_leave_the_state_alone)
{
    expect_ok(tally_launch("sim:ranks=2", check_unused,
                           &(method){"compression", "sign:block=8"}));
}

/* The state of step 1 has just been cleared by a change of scale, and only rank 0 restores it. */
static tally_status check_one_restores(tally_comm *c, void *m)
{
    loop l;
    void *bytes;
    size_t size;

    TALLY_TRY(open_loop(&l, c, m));
    TALLY_TRY(pass(&l, m, 0, 1e6));
    TALLY_TRY(pass(&l, m, 1, 1));
    TALLY_TRY(tally_sync_save(l.s, &bytes, &size));
    tally_sync_close(l.s);
    TALLY_TRY(open_loop(&l, c, m));
    if (c->rank == 0) TALLY_TRY(tally_sync_restore(l.s, bytes, size));
    free(bytes);
    for (int step = 2; step < 5; step++)
        TALLY_TRY(pass(&l, m, step, 1));
    double most = norm(&l);

    TALLY_TRY(tally_all_reduce(c, &most, 1, TALLY_FLOAT64, TALLY_LARGEST));
    cr_expect(most <= norm(&l));
    expect_fail(tally_sync_complete(l.s, 0, l.summary, TALLY_SYNC_MEAN, 1), OPTION,
                "no step is in progress");
    cr_expect(eq(int, tally_sync_is_table(l.s, 0), 0));
    tally_sync_close(l.s);
    return TALLY_OK;
}

Test(sync_gradients, ranks_agree_if_only_one_restores)
{
    for_each_method(check_one_restores);
}

static tally_status check_old_overflow(tally_comm *c, void *m)
{
    const tally_real earlier[SIZE] = {(tally_real)NAN}, *both[] = {earlier, NULL};
    loop l;

    TALLY_TRY(open_loop(&l, c, m));
    fill(&l, 0, 1);
    l.g[0][0] = earlier[0];
    TALLY_TRY(tally_sync_summarize(l.s, l.tensors, both, l.weights, l.summary));
    cr_expect(l.summary[1] <= 0 && l.summary[3] > 0);
    TALLY_TRY(tally_sync_complete(l.s, 0, l.summary, TALLY_SYNC_SCALED_SIGNS, 1));
    cr_expect(isnan(l.g[0][0]) && isfinite(l.g[1][0]));
    tally_sync_close(l.s);
    return TALLY_OK;
}

Test(sync_gradients, an_overflow_that_was_never_cleared_is_no_new_one)
{
    expect_ok(tally_launch("self", check_old_overflow, &(method){"exchange", "vote"}));
}

/* Only rank 0 sends early.  In step 2 the gradient then changes, and the step is repeated. */
static tally_status check_early(tally_comm *c, void *m)
{
    loop early, late;

    TALLY_TRY(open_loop(&early, c, m));
    TALLY_TRY(open_loop(&late, c, m));
    for (int step = 0; step < 3; step++) {
        fill(&early, step, 1);
        if (step > 0 && c->rank == 0)
            TALLY_TRY(tally_sync_send(early.s, 0, 2, (size_t[]){SIZE_MAX, 1},
                                      early.tensors, NULL, early.weights));
        TALLY_TRY(complete(&early, step < 2 ? TALLY_SYNC_MEAN : TALLY_SYNC_REPEAT));
        cr_expect(eq(int, (int)early.summary[0], step > 0));
        fill(&late, step, 1);
        if (step < 2) TALLY_TRY(complete(&late, TALLY_SYNC_MEAN));
        cr_expect(are_equal(early.g[1], late.g[1]));
    }
    TALLY_TRY(complete(&early, TALLY_SYNC_MEAN));
    cr_expect(eq(u64, tally_sync_steps(early.s), 4));
    tally_sync_close(late.s);
    tally_sync_close(early.s);
    return TALLY_OK;
}

Test(sync_gradients, sending_early_changes_no_bit)
{
    expect_ok(tally_launch("sim:ranks=2", check_early, &(method){"exchange", "vote"}));
    expect_ok(tally_launch("sim:ranks=2", check_early,
                           &(method){"compression", "topk:k=0.2"}));
}

static tally_status check_tables(tally_comm *c, void *m)
{
    loop l;

    TALLY_TRY(open_loop(&l, c, m));
    fill(&l, 0, 1);
    memset(l.g[0], 0, sizeof l.g[0] * 3 / 4);
    TALLY_TRY(tally_sync_summarize(l.s, l.tensors, NULL, l.weights, l.summary));
    cr_expect(tally_sync_is_table(l.s, 0) == 1 && tally_sync_is_table(l.s, 1) == -1);
    fill(&l, 0, 0);
    TALLY_TRY(tally_sync_summarize(l.s, l.tensors, NULL, l.weights, l.summary));
    cr_expect(eq(int, tally_sync_is_table(l.s, 0), 0));
    tally_sync_close(l.s);
    return TALLY_OK;
}

Test(sync_gradients, finds_a_table_by_its_unused_rows)
{
    expect_ok(tally_launch("self", check_tables, &(method){"exchange", "vote"}));
}
