/* outputs.c — what the outputs of a trained network mean.
 *
 * Most tasks build the model on the classes of the data.  Task multitask builds it
 * on one head for each task, and task meta on `ways` classes.  Commands that open a
 * model without its task find its output size here.
 *
 * The tasks of multitask are questions about the class, so their answers give it back:
 *
 *     P(class c) ~ product over tasks k of P_k(the answer that c has to question k) */

#include "api/inference/outputs.h"

#include "base/declaration.h"
#include "base/option.h"
#include "train/research/task/task.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

static tally_status find_tasks(tally_output_heads *h, const char *questions,
                               const tally_source *s)
{
    multitask_targets answers;

    h->kind = TALLY_HEADS_TASKS;
    h->questions = strcmp(questions, "bits") == 0 ? MULTITASK_BITS : MULTITASK_EACH;
    TALLY_TRY(multitask_targets_open(&answers, s, h->questions));
    h->count = answers.samples.labels;
    h->classes = answers.samples.classes;
    h->source.labels = 0;
    return TALLY_OK;
}

static tally_status find(tally_output_heads *h, const tally_about *task,
                         const void *options, const tally_source *s)
{
    char text[TALLY_OPTION_TEXT_MOST];

    if (tally_provides(task, options, "task_heads"))
        TALLY_TRY(find_tasks(h, tally_options_get(task, options, "tasks", text), s));
    if (tally_provides(task, options, "episodes") && s->classes > 1) {
        h->kind = TALLY_HEADS_EPISODES;
        h->classes = strtoull(tally_options_get(task, options, "ways", text), NULL, 10);
    }
    h->source.classes = h->count * h->classes;
    return TALLY_OK;
}

tally_status tally_output_heads_check(const char *trainer)
{
    if (tally_spec_provides(&tally_trainer_family, trainer, "players"))
        return TALLY_FAIL(OPTION,
                          "a run of trainer game holds players, not a predictive "
                          "model: use tally eval or tally report");
    if (tally_spec_provides(&tally_trainer_family, trainer, "reinforcement_learning"))
        return TALLY_FAIL(OPTION,
                          "a run of trainer policy holds a policy, not a predictive "
                          "model: use tally play or tally report");
    return TALLY_OK;
}

tally_status tally_output_heads_find(tally_output_heads *h, const char *task,
                                     const tally_source *s)
{
    const tally_about *about = NULL;
    void *options = NULL;

    *h = (tally_output_heads){.count = 1, .classes = s->classes, .source = *s};
    TALLY_TRY(tally_family_open(&tally_task_family, task, &about, &options));
    tally_status status = find(h, about, options, s);
    tally_options_close(about, options);
    return status;
}

/* Cross entropy trains logits, so softmax gives probabilities.  Least squares estimates the
 * probabilities themselves, and they are clipped to [0, 1]. */
size_t tally_probabilities(const char *loss, tally_real *z, size_t classes)
{
    const bool squared = tally_spec_provides(&tally_loss_family, loss, "regression");
    size_t best = 0;
    double sum = 0;

    for (size_t i = 1; i < classes; i++)
        if (z[i] > z[best]) best = i;
    const double largest = (double)z[best];
    for (size_t i = 0; i < classes; i++) {
        double x = (double)z[i];

        z[i] = (tally_real)(squared ? fmin(fmax(x, 0), 1) : exp(x - largest));
        sum += (double)z[i];
    }
    for (size_t i = 0; i < classes && !squared; i++)
        z[i] = (tally_real)((double)z[i] / sum);
    return best;
}

size_t tally_output_heads_decode(const tally_output_heads *h, const char *loss,
                                 tally_real *z, size_t classes, tally_real *p)
{
    const double least = 1e-30; /* keeps the logarithm finite */

    for (size_t k = 0; k < h->count; k++)
        tally_probabilities(loss, z + k * h->classes, h->classes);
    for (size_t c = 0; c < classes; c++) {
        double sum = 0;

        for (size_t k = 0; k < h->count; k++) {
            size_t answer = (size_t)multitask_target(h->questions, (int32_t)c, k);

            sum += log(fmax((double)z[k * h->classes + answer], least));
        }
        p[c] = (tally_real)sum;
    }
    return tally_probabilities("cross_entropy", p, classes);
}
