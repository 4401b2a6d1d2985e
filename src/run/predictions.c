/* predictions.c — what a model says of samples, before its loss judges it.
 *
 *     value(f, w, samples) with a loss that judges nothing and copies z
 *
 * So any model answers through the public interface of objectives: the network's output
 * is what a loss is given. */

#include "run/predictions.h"

#include "run/weights/import.h"

#include <math.h>
#include <string.h>

/* Where the outputs of this thread's call go next, and the labels. */
static _Thread_local tally_real *next;
static _Thread_local int32_t *next_label;

static void copy(const tally_loss *l, const tally_real *z, const int32_t *label,
                 size_t batch, size_t classes, double weight, tally_real *dz,
                 tally_score *total)
{
    (void)l;
    (void)weight;
    (void)dz;
    memcpy(next, z, batch * classes * sizeof *z);
    next += batch * classes;
    if (next_label) {
        memcpy(next_label, label, batch * sizeof *label);
        next_label += batch;
    }
    total->count += batch;
}

static const tally_loss_ops answers = {
    .about = {.name = "answers", .brief = "none: what the model says", .paper = ""},
    .score = copy,
};

tally_status tally_answers_prepare(void)
{
    TALLY_TRY(tally_register_loss(&answers));
    return TALLY_OK;
}

tally_status tally_answers_open(tally_objective *f, const char *precision,
                                const char *model, const tally_source *s, size_t batch)
{
    TALLY_TRY(tally_net_open_in(f, precision, model, answers.about.name, s, batch));
    return TALLY_OK;
}

tally_status tally_answers_weights(tally_objective *f, const char *path, tally_real **w,
                                   char *why, size_t most)
{
    *w = tally_allocate(f->layout.length, sizeof **w);
    if (!*w) return TALLY_FAIL(MEMORY, "no memory for the model");
    tally_checkpoint what = {
        .layout = &f->layout, .w = *w, .kept = &f->kept, .buffers = f->buffers};
    return tally_weights_read(path, f, &what, why, most);
}

tally_status tally_answers_ask(tally_objective *f, const tally_real *w, tally_samples s,
                               tally_real *z, int32_t *label)
{
    tally_score score = {0};

    next = z;
    next_label = label;
    TALLY_TRY(f->ops->value(f, w, s, &score));
    return TALLY_OK;
}

/* Cross entropy is of exp(z) / sum exp(z); least squares estimate probabilities as they
 * are, a little beyond 0 and 1 at times. */
size_t tally_answers_weigh(const char *loss, tally_real *z, size_t classes)
{
    bool squared = strncmp(loss, "squared", 7) == 0;
    size_t best = 0;
    double sum = 0;

    for (size_t i = 1; i < classes; i++)
        if (z[i] > z[best]) best = i;
    double most = (double)z[best];
    for (size_t i = 0; i < classes; i++) {
        double x = (double)z[i];

        z[i] = (tally_real)(squared ? fmin(fmax(x, 0), 1) : exp(x - most));
        sum += (double)z[i];
    }
    for (size_t i = 0; i < classes && !squared; i++)
        z[i] = (tally_real)((double)z[i] / sum);
    return best;
}
