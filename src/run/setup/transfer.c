/* transfer.c — what a run does to start from a model that was trained on other classes.
 *
 *     a published classifier    keeps its head if it has the data's classes (class_order.c)
 *     --init-from RUN           the output layer keeps the rows of the classes that both have */

#include "run/setup/transfer.h"

#include "tally/layout.h"

#include "data/json.h"
#include "model/forward_gradient.h"
#include "model/model.h"
#include "model/net.h"
#include "model/pretrained/classifier/classifier.h"
#include "model/tuning/tuning.h"
#include "run/checkpoint/description.h"
#include "run/config/config.h"
#include "run/evaluation.h"
#include "run/weights/base_model.h"
#include "run/weights/import.h"
#include "train/common/observer.h"

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static const char *name_at(const json_t *names, size_t i)
{
    const char *name = json_string_value(json_array_get(names, i));

    return name ? name : "";
}

/* 0 if the schema does not tell. */
static size_t count_classes(const json_t *schema)
{
    const json_t *label = json_object_get(schema, "label");

    if (label && !json_object_get(label, "words")) return 1;
    return json_array_size(label ? json_object_get(label, "words")
                                 : json_object_get(schema, "classes"));
}

/* ---- the head of a published model ---- */

/* Indices, and transformers' LABEL_0, stand for any class. */
static bool has_classes_of(const json_t *published, const tally_source *s)
{
    json_auto_t *schema = json_loads(s->schema, 0, NULL);
    json_auto_t *own = tally_class_names(published, s->classes);
    json_auto_t *names = tally_class_names(schema, s->classes);
    char index[24];

    if (s->classes == 1 || count_classes(published) != s->classes) return false;
    for (size_t i = 0; i < s->classes; i++) {
        snprintf(index, sizeof index, "%zu", i);
        if (strcasecmp(name_at(own, i), name_at(names, i)) != 0 &&
            strcmp(name_at(names, i), index) != 0)
            return false;
    }
    return true;
}

static tally_status keeps_head(const tally_run *run, const tally_pretrained_config *c,
                               const tally_classifier *o, bool *keeps)
{
    json_auto_t *published = NULL;
    char dir[TALLY_PATH_MOST];

    TALLY_TRY(tally_model_folder(run->options->model, dir));
    if (c->backbone.classes) TALLY_TRY(tally_classifier_schema(&published, dir));
    *keeps = o->head == TALLY_HEAD_KEEP ||
             (o->head == TALLY_HEAD_AUTO && has_classes_of(published, &run->source));
    json_auto_t *own = tally_class_names(published, 2);

    if (!*keeps || run->source.classes == 1 ||
        c->backbone.classes != run->source.classes ||
        has_classes_of(published, &run->source) ||
        strcmp(name_at(own, 0), "LABEL_0") == 0 || strcmp(name_at(own, 0), "0") == 0)
        return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "--model.head keep: the data does not have the model's classes, such as %.60s and %.60s; label it with their names or indices, or use --model.head new",
        name_at(own, 0), name_at(own, 1));
}

bool run_gets_new_head(const tally_run *run)
{
    json_auto_t *earlier = NULL;
    tally_pretrained_config c;
    tally_classifier o;
    bool keeps = true;

    if (!tally_classifier_of(run->options->model, &c, &o)) return false;
    if (run->options->start ? tally_description_find(&earlier, run->options->start)
                            : keeps_head(run, &c, &o, &keeps))
        tally_error_clear(); /* opening the model reports it */
    if (!earlier) return !keeps;
    const json_t *trained = json_object_get(earlier, "schema");

    return run->source.classes == 1 ? count_classes(trained) != 1
                                    : !has_classes_of(trained, &run->source);
}

static tally_status choose_head(tally_run *run, const tally_pretrained_config *c,
                                const tally_classifier *o)
{
    const size_t classes = run->source.classes;
    bool keeps = false;

    if (run->options->start)
        return tally_base_model_set(run, "head",
                                    "new"); /* its weights replace the model's */
    TALLY_TRY(keeps_head(run, c, o, &keeps));
    if (o->init == 0 && keeps)
        run_say(
            run,
            "the model keeps its own head for %zu classes; --model.head new replaces it",
            classes);
    else if (o->init == 0 && classes == 1)
        run_say(run, "the model gets a new head for the regression target");
    else if (o->init == 0)
        run_say(run, "the model gets a new head for %zu classes", classes);
    return tally_base_model_set(run, "head", keeps ? "keep" : "new");
}

/* The model normalizes pixels in [0, 1] itself. */
static tally_status check_pixels(const tally_run *run, const tally_backbone *b)
{
    json_auto_t *schema = json_loads(run->source.schema, 0, NULL);
    const double white = json_number_value(json_object_get(schema, "white"));

    if (!json_object_get(schema, "picture")) return TALLY_OK;
    if (b->preprocessing.is_assumed)
        run_warn(
            run,
            "the model's folder has no preprocessor_config.json; images are prepared as is usual for its architecture");
    if (fabs(json_number_value(json_object_get(schema, "from"))) < 1e-9 &&
        !json_object_get(schema, "mean") &&
        fabs(json_number_value(json_object_get(schema, "by")) - white) < 1e-9)
        return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "a published model normalizes its images itself; use --data.scale unit");
}

/* ---- frozen layers ---- */

static bool has_buffers(const tally_run *run)
{
    tally_layout weights = {0}, buffers = {0};
    tally_net net = {.layout = &weights, .kept = &buffers};

    if (tally_net_build(&net, run->options->model, &run->source)) tally_error_clear();
    const bool has = buffers.count > 0;

    tally_net_close(&net);
    tally_layout_close(&weights);
    tally_layout_close(&buffers);
    return has;
}

/* Stored runs without the word go on with the statistics of their batches. */
static tally_status keep_statistics(tally_run *run)
{
    const char *freeze = run->options->freeze;
    char patterns[TALLY_SPEC_MOST];

    if (!run->options->start || !freeze || strcmp(freeze, "none") == 0 ||
        strstr(freeze, TALLY_FROZEN_STATISTICS) || !has_buffers(run))
        return TALLY_OK;
    snprintf(patterns, sizeof patterns, "%s+" TALLY_FROZEN_STATISTICS, freeze);
    return tally_settings_record(run->config, "freeze", patterns);
}

tally_status run_prepare_transfer(tally_run *run)
{
    tally_pretrained_config c;
    tally_classifier o;

    if (run->like || run->resume) return TALLY_OK;
    if (!tally_classifier_of(run->options->model, &c, &o)) return keep_statistics(run);
    if (c.architecture->task == TALLY_CLASSIFIES_IMAGES)
        TALLY_TRY(check_pixels(run, &c.backbone));
    return choose_head(run, &c, &o);
}

/* ---- the weights of another run ---- */

typedef struct transfer {
    tally_objective old;
    tally_real *w;
    json_t *old_names, *names;
    size_t shared; /* classes */
} transfer;

static void close_transfer(transfer *t)
{
    tally_objective_close(&t->old);
    free(t->w);
    json_decref(t->old_names);
    json_decref(t->names);
}

static bool is_of_output_layer(const tally_objective *f, const char *tensor)
{
    size_t count;
    const tally_layer *layers = tally_net_layers(f, &count);

    while (count > 1 && layers[count - 1].tensors == 0)
        count--;
    const size_t n = strlen(layers[count - 1].name);

    return strncmp(tensor, layers[count - 1].name, n) == 0 && tensor[n] == '.';
}

static void copy_classes(transfer *t, const tally_real *from, size_t row,
                         tally_real *to)
{
    t->shared = 0;
    for (size_t i = 0; i < json_array_size(t->names); i++)
        for (size_t k = 0; k < json_array_size(t->old_names); k++)
            if (strcmp(name_at(t->names, i), name_at(t->old_names, k)) == 0) {
                memcpy(to + i * row, from + k * row, row * sizeof *to);
                t->shared++;
                break;
            }
}

/* A tensor that the old run lacks is a frozen one of the same published model. */
static tally_status copy_tensors(transfer *t, const tally_layout *old,
                                 const tally_real *from, const tally_layout *own,
                                 tally_real *to)
{
    if (old->count == 0 || own->count == 0) return TALLY_OK;
    for (const tally_tensor *a = old->tensors; a < old->tensors + old->count; a++)
        for (const tally_tensor *b = own->tensors; b < own->tensors + own->count; b++) {
            if (strcmp(a->name, b->name) != 0) continue;
            const size_t row = a->span.count / a->shape[0];

            if (is_of_output_layer(&t->old, a->name) &&
                a->shape[0] == json_array_size(t->old_names) &&
                b->span.count == row * json_array_size(t->names))
                copy_classes(t, from + a->span.first, row, to + b->span.first);
            else if (a->span.count == b->span.count)
                memcpy(to + b->span.first, from + a->span.first,
                       a->span.count * sizeof *to);
            else
                return TALLY_FAIL(
                    MISMATCH,
                    "tensor %s has another shape for these classes, and is not of the output layer",
                    a->name);
        }
    return TALLY_OK;
}

/* A regression target is one class, named after its column. */
static json_t *name_outputs(const json_t *schema, size_t classes)
{
    return classes > 1
               ? tally_class_names(schema, classes)
               : json_pack("[s]", tally_json_text_at(json_object_get(schema, "label"),
                                                     "name"));
}

static bool unfreezes_backbone(const char *old_model, const char *model)
{
    tally_pretrained_config c;
    tally_classifier old, own;

    return tally_classifier_of(old_model, &c, &old) &&
           tally_classifier_of(model, &c, &own) && old.backbone && !own.backbone;
}

tally_status run_transfer_weights(const tally_run *run, const tally_layout *layout,
                                  tally_real *w, bool *is_read)
{
    const tally_config *o = run->options;
    json_auto_t *description = NULL;
    json_auto_t *schema = json_loads(run->source.schema, 0, NULL);
    tally_source source = run->source;
    __attribute__((cleanup(close_transfer))) transfer t = {0};
    char why[512];

    *is_read = false;
    TALLY_TRY(tally_description_find(&description, o->start));
    const json_t *old_schema = json_object_get(description, "schema");
    const char *old_model = tally_description_option(description, "model");

    source.classes = count_classes(old_schema);
    if (!source.classes || !tally_is_net(&run->net) ||
        run->net.source->classes != count_classes(schema))
        return TALLY_OK;
    t.old_names = name_outputs(old_schema, source.classes);
    t.names = name_outputs(schema, run->source.classes);
    const bool unfreezes = unfreezes_backbone(old_model, o->model),
               is_same = json_equal(t.old_names, t.names);

    if (is_same && !unfreezes) return TALLY_OK;
    TALLY_TRY(tally_net_open_with(
        &t.old, &(net_options){unfreezes ? old_model : o->model, "squared", o->compute,
                               &source, 1, unfreezes ? NULL : o->adapter, o->freeze,
                               .is_inference = true}));
    t.w = tally_allocate(t.old.layout.length, sizeof *t.w);
    if (!t.w) return TALLY_FAIL(MEMORY, "no memory for the weights of %s", o->start);
    TALLY_TRY(tally_weights_read(o->start, &t.old,
                                 &(tally_checkpoint){.layout = &t.old.layout,
                                                     .w = t.w,
                                                     .kept = &t.old.kept,
                                                     .buffers = t.old.buffers},
                                 why, sizeof why));
    if (why[0]) run_alarm(run, "the initial weights: %s", why);
    TALLY_TRY(
        copy_tensors(&t, &t.old.kept, t.old.buffers, &run->f->kept, run->f->buffers));
    TALLY_TRY(copy_tensors(&t, &t.old.layout, t.w, layout, w));
    if (!is_same)
        run_say(run, "%s has other %s: the output layer is new%s", o->start,
                source.classes > 1 ? "classes" : "targets",
                t.shared ? ", apart from the classes that both have" : "");
    *is_read = true;
    return TALLY_OK;
}
