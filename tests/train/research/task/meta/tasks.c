/* What a task is made of. */

#include "train/research/task/meta/tasks.h"

#include "data/source.h"
#include "support/expect.h"

#include <math.h>
#include <stdlib.h>

static tally_source opened(const char *spec)
{
    tally_source s;

    expect_ok(tally_source_open(&s, spec));
    return s;
}

enum { SHOTS = 2, QUERIES = 3, WAYS = 3, HELD = 4, EACH = (SHOTS + QUERIES) * WAYS };

/* The classes of a task, told by where the same samples stand in the data. */
static void look_up(const meta_tasks *t, tally_split split, uint64_t task, bool *has)
{
    const tally_source *from = t->of, *s = &t->samples;
    size_t count = split == TALLY_TEST ? from->test_count : from->train_count,
           bytes = from->features * sizeof(tally_real);
    tally_real *x = malloc(EACH * bytes), *y = malloc(bytes);
    int32_t label[EACH], class_of[WAYS] = {-1, -1, -1}, class;
    uint64_t rows[EACH];
    size_t found = 0;

    meta_tasks_rows(t, task, rows);
    expect_ok(s->ops->fetch(s, split, rows, EACH, x, label));
    for (uint64_t row = 0; row < count; row++) {
        expect_ok(from->ops->fetch(from, split, &row, 1, y, &class));
        for (size_t i = 0; i < EACH; i++) {
            if (memcmp(x + i * from->features, y, bytes) != 0) continue;
            cr_assert(class_of[label[i]] == -1 || class_of[label[i]] == class);
            class_of[label[i]] = class;
            has[class] = true;
            found++;
        }
    }
    cr_assert(eq(sz, found, EACH)); /* none twice, no two digits are alike */
    for (size_t i = 0; i < EACH; i++)
        cr_assert(eq(i32, label[i], (int32_t)(i % WAYS)));
    free(x);
    free(y);
}

Test(tasks, tell_some_classes_from_each_other_and_keep_others_for_tests)
{
    tally_source digits = opened("digits");
    meta_tasks t = {.shots = SHOTS,
                    .queries = QUERIES,
                    .ways = WAYS,
                    .held = HELD,
                    .count = 100,
                    .test_count = 10,
                    .seed = 1};
    bool trained[10] = {false}, tested[10] = {false};

    expect_ok(meta_tasks_open(&t, &digits));
    cr_assert(eq(sz, t.tasks.train_count, 100));
    cr_assert(eq(sz, t.tasks.test_count, 10));
    cr_assert(eq(sz, t.support, SHOTS * WAYS));
    for (uint64_t task = 0; task < 10; task++) {
        look_up(&t, TALLY_TRAIN, task, trained);
        look_up(&t, TALLY_TEST, task, tested);
    }
    for (size_t c = 0; c < 10; c++) {
        cr_assert(eq(int, trained[c], c < 10 - HELD));
        cr_assert(eq(int, tested[c], c >= 10 - HELD));
    }
    meta_tasks_close(&t);
    tally_source_close(&digits);
}

/* y = a sin(x - p): with a and p of two samples the others are known. */
Test(tasks, of_sinusoids_are_one_wave_each)
{
    tally_source waves = opened("sinusoids:per_task=4,tasks=50");
    uint64_t rows[4];
    tally_real x[4];
    int32_t label[4];

    for (uint64_t task = 0; task < 50; task++) {
        double y[4], s[4], c[4];

        for (uint64_t i = 0; i < 4; i++)
            rows[i] = 4 * task + i;
        expect_ok(waves.ops->fetch(&waves, TALLY_TRAIN, rows, 4, x, label));
        for (int i = 0; i < 4; i++) {
            y[i] = label[i] * TALLY_TARGET_UNIT;
            s[i] = sin((double)x[i]);
            c[i] = cos((double)x[i]);
        }
        /* y = u s + v c; the equations of samples 0 and 1 are solved for u and v. */
        double det = s[0] * c[1] - s[1] * c[0];
        if (fabs(det) < 0.1) continue;
        double u = (y[0] * c[1] - y[1] * c[0]) / det,
               v = (s[0] * y[1] - s[1] * y[0]) / det;
        cr_assert(u * u + v * v < 25.01 && v < 0.001);
        for (int i = 2; i < 4; i++)
            cr_assert(fabs(u * s[i] + v * c[i] - y[i]) < 1e-3);
    }
    tally_source_close(&waves);
}

Test(tasks, that_the_data_cannot_give_are_refused)
{
    tally_source digits = opened("digits"), waves = opened("sinusoids");
    meta_tasks t = {.shots = 10, .queries = 11, .ways = 8, .held = 3};

    expect_fail(meta_tasks_open(&t, &waves), OPTION, "a task of data sinusoids has 20");
    expect_fail(meta_tasks_open(&t, &digits), OPTION, "data digits has 10 classes");
    t = (meta_tasks){.shots = 10, .queries = 1000, .ways = 3, .held = 3};
    expect_fail(meta_tasks_open(&t, &digits), OPTION, "expected at least shots=10");
    meta_tasks_close(&t);
    tally_source_close(&digits);
    tally_source_close(&waves);
}
