/* class_weights.c — the weight of each class in the training loss.
 *
 *     loss = sum_i w[y_i] loss_i / sum_i w[y_i]      over the training set
 *     balanced: w[c] = samples / (classes samples[c])
 *
 * This is PyTorch's CrossEntropyLoss(weight=w) of a full batch, with scikit-learn's balanced weights.
 * w is scaled so that the mean weight of a training sample is 1.  The mean of w[y_i] loss_i over a
 * batch of any size is then an unbiased estimate. */

#include "model/loss/class_weights.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "base/text.h"
#include "data/holdout.h"
#include "data/shards.h"
#include "data/source.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CHUNK = 1024 };

static tally_status parse_list(double *w, size_t classes, const char *spec)
{
    size_t count = 0;

    for (const char *at = spec; at; count++) {
        size_t length = strcspn(at, ",x");
        char number[64];
        double x;

        snprintf(number, sizeof number, "%.*s", (int)length, at);
        if (length >= sizeof number || !tally_text_real(number, &x) ||
            !(x >= 1e-12 && x <= 1e12))
            return TALLY_FAIL(OPTION,
                              "--class-weights %s is neither balanced nor a list of "
                              "positive numbers such as 1,5",
                              spec);
        if (count < classes) w[count] = x;
        at = at[length] ? at + length + 1 : NULL;
    }
    if (count == classes) return TALLY_OK;
    return TALLY_FAIL(OPTION, "--class-weights has %zu number%s for %zu classes", count,
                      tally_text_plural(count), classes);
}

tally_status tally_class_weights_count(const tally_source *s, const tally_sampler *p,
                                       int rank, double *samples)
{
    const uint64_t share = tally_sampler_share(p, TALLY_TRAIN, rank);
    uint64_t rows[CHUNK];
    int32_t label[CHUNK];

    for (uint64_t first = 0; first < share; first += CHUNK) {
        const size_t n = tally_min(share - first, CHUNK);

        tally_sampler_rows(p, TALLY_TRAIN, rank, first, n, rows);
        TALLY_TRY(tally_source_labels(s, TALLY_TRAIN, rows, n, label));
        for (size_t i = 0; i < n; i++)
            samples[label[i]]++;
    }
    return TALLY_OK;
}

tally_status tally_class_weights_set(tally_class_weights *w, const char *spec,
                                     size_t classes, const double *samples)
{
    double all = 0;

    w->scale = 0;
    for (size_t c = 0; c < classes; c++)
        all += samples[c];
    for (size_t c = 0; c < classes; c++)
        w->of_class[c] = samples[c] > 0 ? all / ((double)classes * samples[c]) : 1;
    if (strcmp(spec, "balanced") != 0)
        TALLY_TRY(parse_list(w->of_class, classes, spec));
    for (size_t c = 0; c < classes; c++)
        w->scale += w->of_class[c] * samples[c] / all;
    for (size_t c = 0; c < classes; c++)
        w->of_class[c] /= w->scale;
    return TALLY_OK;
}

static tally_status read_labels(tally_class_weights *w, const tally_source *s,
                                tally_sampler p, double *samples)
{
    uint64_t row;

    w->label = calloc(s->train_count, sizeof *w->label);
    if (!w->label)
        return TALLY_FAIL(MEMORY, "no memory for %zu labels", s->train_count);
    TALLY_TRY(tally_source_labels(s, TALLY_TRAIN, NULL, s->train_count, w->label));
    p.size = 1;
    for (uint64_t i = 0; i < p.train_count; i++) {
        tally_sampler_rows(&p, TALLY_TRAIN, 0, i, 1, &row);
        samples[w->label[row]]++;
    }
    return TALLY_OK;
}

tally_status tally_class_weights_open(tally_class_weights *w, const char *spec,
                                      const tally_source *s, const tally_sampler *p)
{
    *w = (tally_class_weights){0};
    if (!tally_source_has_classes(s))
        return TALLY_FAIL(
            OPTION, "--class-weights needs one class label per sample, "
                    "which regression and text do not have; remove --class-weights");
    TALLY_SCOPED double *samples = tally_allocate(s->classes, sizeof *samples);

    w->of_class = calloc(s->classes, sizeof *w->of_class);
    if (!samples || !w->of_class)
        return TALLY_FAIL(MEMORY, "no memory for %zu classes", s->classes);
    if (!tally_sampler_order(p)) TALLY_TRY(read_labels(w, s, *p, samples));
    for (size_t c = 0; !w->label && c < s->classes; c++)
        samples[c] = 1;
    return tally_class_weights_set(w, spec, s->classes, samples);
}

void tally_class_weights_close(tally_class_weights *w)
{
    free(w->of_class);
    free(w->label);
    *w = (tally_class_weights){0};
}

void tally_loss_weigh(const tally_loss *l, const tally_class_weights *w)
{
    *(const tally_class_weights **)l->options = w;
}

/* ---- as a graph operation ---- */

static tally_status run(const tally_call *c)
{
    const double *w = *(const double *const *)c->options;
    const tally_values *x = c->x[0];
    size_t classes = x->shape.size[x->shape.count - 1];

    for (size_t i = 0; i < x->count; i++)
        c->y[0]->at[i] = (tally_real)w[i % classes] * x->at[i];
    return TALLY_OK;
}

static const tally_operation weighted_target = {
    .about = {.name = "weighted_target", .options_size = sizeof(double *)},
    .run = run,
    .is_flat = true,
};

tally_node *tally_class_weights_apply(tally_graph *g, const tally_class_weights *w,
                                      tally_node *target)
{
    return tally_apply(g, &weighted_target, &w->of_class, 1, &target);
}
