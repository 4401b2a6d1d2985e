/* tasks.c — few-shot tasks, each with a support set and a query set.
 *
 *     class c of task i     C(i; c) of the classes that the split may have
 *     its sample k          R(i, c; k) of the rows of that class, none twice
 *
 * C and R are keyed permutations (kernels/random/random.h), so any rank can build any
 * task from an index of the samples by class.  Each task renumbers its classes, so that
 * memorizing labels does not help.
 *
 * Vinyals et al., Matching Networks for One Shot Learning, 2016, arXiv:1606.04080. */

#include "train/research/task/meta/tasks.h"

#include "base/aliases.h"
#include "base/allocation.h"
#include "base/option.h"
#include "base/scalar.h"
#include "kernels/random/random.h"

#include <stdlib.h>
#include <string.h>

enum { ROWS_AT_A_TIME = 256 };

/* ---- tasks that the data has ---- */

/* Samples per task; 0: the data has no tasks of its own. */
static uint64_t rows_of_a_task(const tally_source *s)
{
    const tally_option *o = tally_options_find(&s->ops->about, "per_task");

    if (!o || o->kind != TALLY_COUNT) return 0;
    return *(const uint64_t *)(const void *)((const char *)s->options + o->offset);
}

static tally_status take(meta_tasks *t, uint64_t each)
{
    const char *name = tally_member_label(&tally_source_family, t->of->ops->about.name);

    if (t->shots + t->queries > each)
        return TALLY_FAIL(OPTION,
                          "shots=%llu and queries=%llu, but a task of data %s has %llu "
                          "samples: lower them, or raise --data.per-task",
                          (unsigned long long)t->shots, (unsigned long long)t->queries,
                          name, (unsigned long long)each);
    t->support = (size_t)t->shots;
    t->query = (size_t)t->queries;
    t->each = (size_t)each;
    t->samples = *t->of;
    t->tasks.train_count = t->of->train_count / t->each;
    t->tasks.test_count = t->of->test_count / t->each;
    return TALLY_OK;
}

/* ---- tasks that are made of classes ---- */

/* label <- that of the first `count` samples of a split. */
static tally_status read_labels(const tally_source *s, tally_split split, size_t count,
                                int32_t *label)
{
    TALLY_SCOPED tally_real *x =
        tally_allocate(ROWS_AT_A_TIME * s->features, sizeof *x);
    uint64_t rows[ROWS_AT_A_TIME];

    if (!x) return TALLY_FAIL(MEMORY, "no memory for %d samples", ROWS_AT_A_TIME);
    for (size_t first = 0; first < count; first += ROWS_AT_A_TIME) {
        size_t n = tally_min(count - first, ROWS_AT_A_TIME);

        for (size_t i = 0; i < n; i++)
            rows[i] = first + i;
        TALLY_TRY(s->ops->fetch(s, split, rows, n, x, label + first));
    }
    return TALLY_OK;
}

static tally_status index_rows(meta_tasks *t, tally_split split)
{
    struct meta_classes *to = &t->classes[split == TALLY_TEST];
    size_t count = split == TALLY_TEST ? t->of->test_count : t->of->train_count,
           classes = t->of->classes;
    TALLY_SCOPED int32_t *label = tally_allocate(count + 1, sizeof *label);

    to->rows = calloc(count + 1, sizeof *to->rows);
    to->first = calloc(classes + 1, sizeof *to->first);
    if (!label || !to->rows || !to->first)
        return TALLY_FAIL(MEMORY, "no memory for the classes of %zu samples", count);
    TALLY_TRY(read_labels(t->of, split, count, label));
    for (size_t row = 0; row < count; row++)
        to->first[label[row]]++;
    for (size_t c = 0; c < classes; c++)
        to->first[c + 1] += to->first[c];
    /* first[c] is now where class c ends; filling from the end moves it to the start. */
    for (size_t row = count; row-- > 0;)
        to->rows[--to->first[label[row]]] = row;
    return TALLY_OK;
}

/* The last classes are those of test tasks alone. */
static tally_span classes_of(const meta_tasks *t, tally_split split)
{
    size_t others = t->of->classes - (size_t)t->held;

    if (split != TALLY_TEST) return (tally_span){0, others};
    return t->held ? (tally_span){others, (size_t)t->held}
                   : (tally_span){0, t->of->classes};
}

static tally_status check_rows(const meta_tasks *t, tally_split split)
{
    const uint64_t *first = t->classes[split == TALLY_TEST].first;
    tally_span s = classes_of(t, split);

    for (size_t c = s.first; c < s.first + s.count; c++)
        if (first[c + 1] - first[c] < t->shots + t->queries)
            return TALLY_FAIL(
                OPTION,
                "class %zu of data %s has %llu %s samples, expected at least "
                "shots=%llu + queries=%llu: lower them",
                c, tally_member_label(&tally_source_family, t->of->ops->about.name),
                (unsigned long long)(first[c + 1] - first[c]),
                split == TALLY_TEST ? "test" : "training", (unsigned long long)t->shots,
                (unsigned long long)t->queries);
    return TALLY_OK;
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const meta_tasks *t = s->inner;
    const struct meta_classes *in = &t->classes[split == TALLY_TEST];
    tally_span may = classes_of(t, split);
    uint64_t row[ROWS_AT_A_TIME];

    for (size_t done = 0, some; done < n; done += some) {
        some = n - done < ROWS_AT_A_TIME ? n - done : ROWS_AT_A_TIME;
        for (size_t i = 0; i < some; i++) {
            uint64_t task = rows[done + i] / t->each * 2 + (split == TALLY_TEST),
                     k = rows[done + i] % t->each, way = k % t->ways,
                     key = task * (t->ways + 1);
            uint64_t c = may.first + tally_random_permute(t->seed, TALLY_FOR_TASKS, key,
                                                          may.count, way);
            uint64_t all = in->first[c + 1] - in->first[c];

            row[i] = in->rows[in->first[c] +
                              tally_random_permute(t->seed, TALLY_FOR_TASKS,
                                                   key + 1 + way, all, k / t->ways)];
        }
        TALLY_TRY(t->of->ops->fetch(t->of, split, row, some, x + done * s->features,
                                    label + done));
        for (size_t i = 0; i < some; i++)
            label[done + i] = (int32_t)(rows[done + i] % t->each % t->ways);
    }
    return TALLY_OK;
}

static const tally_source_ops episodes = {
    .about = {.name = "tasks",
              .brief = "few-shot episodes drawn from the classes",
              .paper = ""},
    .fetch = fetch,
};

static tally_status make(meta_tasks *t)
{
    const tally_source *s = t->of;
    unsigned long long ways = t->ways, held = t->held;

    if (s->classes < 2 || s->labels > 1)
        return TALLY_FAIL(
            OPTION,
            "--data %s has neither tasks nor classes to build tasks from; use "
            "sinusoids, or data with one class label per sample",
            tally_member_label(&tally_source_family, s->ops->about.name));
    if (ways + held > s->classes || (held && held < ways))
        return TALLY_FAIL(OPTION,
                          "ways=%llu,held=%llu: data %s has %zu classes, expected ways "
                          "to train on, and held=0 or as many ways to test on",
                          ways, held,
                          tally_member_label(&tally_source_family, s->ops->about.name),
                          s->classes);
    t->support = (size_t)(t->shots * t->ways);
    t->query = (size_t)(t->queries * t->ways);
    t->each = t->support + t->query;
    t->samples = *s;
    t->samples.ops = &episodes;
    t->samples.inner = t;
    t->samples.classes = (size_t)t->ways;
    t->tasks.train_count = (size_t)t->count;
    t->tasks.test_count = s->test_count ? (size_t)t->test_count : 0;
    for (int split = TALLY_TRAIN; split <= TALLY_TEST; split += TALLY_TEST) {
        if (split == TALLY_TEST && s->test_count == 0) continue;
        TALLY_TRY(index_rows(t, (tally_split)split));
        TALLY_TRY(check_rows(t, (tally_split)split));
    }
    return TALLY_OK;
}

/* ---- either ---- */

/* The sampler only needs the number of tasks, so their features and labels are 0. */
static tally_status fetch_tasks(const tally_source *s, tally_split split,
                                const uint64_t *rows, size_t n, tally_real *x,
                                int32_t *label)
{
    (void)split, (void)rows;
    memset(x, 0, n * sizeof *x);
    memset(label, 0, n * s->labels * sizeof *label);
    return TALLY_OK;
}

static const tally_source_ops task_indices = {
    .about = {.name = "tasks", .brief = "task indices for the sampler", .paper = ""},
    .fetch = fetch_tasks,
};

tally_status meta_tasks_open(meta_tasks *t, const tally_source *of)
{
    uint64_t each = rows_of_a_task(of);

    t->of = of;
    t->tasks = *of; /* its hash and schema */
    t->tasks.ops = &task_indices;
    t->tasks.features = t->tasks.classes = 1;
    t->tasks.validate_count = 0;
    TALLY_TRY(each ? take(t, each) : make(t));
    t->samples.validate_count = 0;
    /* A score counts the labels of a task's queries. */
    t->tasks.labels = t->query * (of->labels ? of->labels : 1);
    return TALLY_OK;
}

void meta_tasks_close(meta_tasks *t)
{
    for (size_t i = 0; i < 2; i++) {
        free(t->classes[i].rows);
        free(t->classes[i].first);
    }
}

void meta_tasks_rows(const meta_tasks *t, uint64_t task, uint64_t *rows)
{
    for (size_t i = 0; i < t->each; i++)
        rows[i] = task * t->each + i;
}
