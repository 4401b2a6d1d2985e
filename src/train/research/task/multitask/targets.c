/* targets.c — derives several binary targets from one class label.
 *
 *     bits   target k: bit k of the class index
 *     each   target k: whether the class is k */

#include "train/research/task/multitask/targets.h"

#include "train/research/task/multitask/combine.h"

int32_t multitask_target(multitask_encoding what, int32_t class, size_t k)
{
    return what == MULTITASK_BITS ? class >> k & 1 : class == (int32_t)k;
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const multitask_targets *a = s->inner;

    TALLY_TRY(a->of->ops->fetch(a->of, split, rows, n, x, label));
    for (size_t i = n;
         i-- > 0;) { /* from the end: what is read is not yet written over */
        int32_t class = label[i];

        for (size_t k = s->labels; k-- > 0;)
            label[i * s->labels + k] = multitask_target(a->what, class, k);
    }
    return TALLY_OK;
}

static const tally_source_ops ops = {
    .about = {.name = "answers",
              .brief = "one label per task for each sample",
              .paper = ""},
    .fetch = fetch,
};

static size_t count_bits(size_t classes)
{
    size_t bits = 1;

    while ((size_t)1 << bits < classes)
        bits++;
    return bits;
}

tally_status multitask_targets_open(multitask_targets *a, const tally_source *of,
                                    multitask_encoding what)
{
    *a = (multitask_targets){.of = of, .what = what, .samples = *of};
    if (of->label_bytes[TALLY_TRAIN] > 0 || (of->labels < 2 && of->classes < 3))
        return TALLY_FAIL(
            OPTION,
            "--data %s has a single target, expected 3 classes or more to "
            "derive several tasks from",
            of->ops->about.name);
    if (of->labels < 2) {
        a->samples.ops = &ops;
        a->samples.inner = a;
        a->samples.classes = 2;
        a->samples.labels =
            what == MULTITASK_BITS ? count_bits(of->classes) : of->classes;
    }
    if (a->samples.labels <= MULTITASK_MOST) return TALLY_OK;
    return TALLY_FAIL(OPTION, "--data %s gives %zu tasks, expected at most %d",
                      of->ops->about.name, a->samples.labels, MULTITASK_MOST);
}
