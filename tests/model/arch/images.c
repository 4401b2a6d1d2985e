/* Nets that look at pictures: what fits, how their files read, and that they learn. */

#include "tally/model.h"

#include "model/net.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/memory_source.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ROWS = 24, CLASSES = 3 };

/* Random pictures; close frees them. */
typedef struct album {
    memory_samples samples;
    tally_source source;
    tally_real *x;
    int32_t label[ROWS];
    uint64_t rows[ROWS];
} album;

static void open_album(album *a, size_t channels, size_t height, size_t width)
{
    size_t features = channels * height * width;

    *a = (album){.x = random_reals(4, ROWS * features)};
    for (size_t i = 0; i < ROWS; i++) {
        a->rows[i] = i;
        a->label[i] = (int32_t)(i % CLASSES);
    }
    a->samples = (memory_samples){ROWS, features, CLASSES, a->x, a->label};
    a->source = memory_source(&a->samples);
    a->source.shape[0] = channels;
    a->source.shape[1] = height;
    a->source.shape[2] = width;
}

static tally_status open_net(album *a, tally_objective *f, const char *model)
{
    return tally_net_open(f, model, "cross_entropy", &a->source, ROWS);
}

static void refuse(const char *model, size_t size, const char *words)
{
    album a;
    tally_objective f;

    open_album(&a, 1, size, size);
    expect_fail(open_net(&a, &f, model), MISMATCH, words);
    free(a.x);
}

Test(pictures, too_small_for_unpadded_convolutions_are_padded)
{
    static const char *const models[] = {"cnn", "cnn:size=3,channels=4x4x4x4", "lenet"};

    for (size_t i = 0; i < 6; i++) {
        album a;
        tally_objective f;

        open_album(&a, i % 2 ? 3 : 1, 8, 10);
        expect_ok(open_net(&a, &f, models[i / 2]));
        tally_objective_close(&f);
        free(a.x);
    }
}

Test(pictures, too_small_for_their_layers_are_refused_with_both_sizes)
{
    refuse("lenet", 1, "layer max_pool1: a window of 2 x 2 does not fit into 1 x 1");
    refuse("localmixer:patches=3", 8, "8 x 8 cannot be cut into 3 x 3 equal patches");
}

/* `model` of the text, in a file that is gone afterwards. */
static tally_status open_file(album *a, tally_objective *f, const char *text)
{
    char path[] = "/tmp/tally-net-XXXXXX", spec[64];
    int file = mkstemp(path);

    cr_assert(file >= 0 && write(file, text, strlen(text)) == (ssize_t)strlen(text));
    close(file);
    snprintf(spec, sizeof spec, "file:path=%s", path);
    tally_status status = open_net(a, f, spec);

    unlink(path);
    return status;
}

static void expect_layers(const char *text, const char *const *names)
{
    album a;
    tally_objective f;
    size_t count;

    open_album(&a, 1, 6, 6);
    expect_ok(open_file(&a, &f, text));
    const tally_layer *layers = tally_net_layers(&f, &count);

    for (size_t i = 0; i < count; i++)
        cr_assert(names[i] && strcmp(layers[i].name, names[i]) == 0, "%s",
                  layers[i].name);
    cr_assert(names[count] == NULL);
    tally_objective_close(&f);
    free(a.x);
}

Test(pictures, a_file_names_the_layers)
{
    expect_layers("conv out=4 size=3\nrelu\ndense",
                  (const char *const[]){"conv1", "relu1", "dense1", NULL});
    expect_layers(
        "conv out=4\nresidual\nconv out=4 pad=1\nend\nrelu\ndense",
        (const char *const[]){"conv1", "conv2", "residual1", "relu1", "dense1", NULL});
    expect_layers("relu\nresidual\nconv out=4\nshortcut\nconv out=4\nend\ndense out=3",
                  (const char *const[]){"relu1", "conv1", "branch1", "conv2",
                                        "residual1", "dense1", NULL});
}

static void expect_mistake(const char *text, const char *words)
{
    album a;
    tally_objective f;

    open_album(&a, 1, 6, 6);
    cr_assert(open_file(&a, &f, text) != TALLY_OK, "%s", text);
    cr_assert(strstr(tally_error_sentence(), words) != NULL, "\"%s\" lacks \"%s\"",
              tally_error_sentence(), words);
    free(a.x);
}

Test(pictures, a_mistake_in_a_file_has_its_line)
{
    expect_mistake("relu\n\nconw out=3\ndense", ":3: ");
    expect_mistake("cnov out=3\ndense", "did you mean conv?");
    expect_mistake("conv ouT=3 szie=3\ndense", "did you mean size?");
    expect_mistake("conv size=7\ndense", ":1: layer conv1: a window of 7 x 7 does not");
    expect_mistake("conv\nresidual\nconv\nend",
                   ":4: layer residual1: its input has shape rows x 2 x 2");
    expect_mistake("conv\nresidual\nrelu", ":2: the residual that begins here");
    expect_mistake("relu\nend", ":2: end without a residual");
    expect_mistake("residual\nrelu\nend", ":1: a residual needs a layer before it");
    expect_mistake("dense out=5", "ends with 5 outputs, expected 3");
}

/* Gradient descent on a few rows: the loss in training, where statistics are of the
 * batch, must fall. */
static void expect_learning(const char *model, size_t channels)
{
    album a;
    tally_objective f;
    double first = 0, last = 0;

    open_album(&a, channels, 8, 8);
    expect_ok(open_net(&a, &f, model));
    size_t length = f.layout.length;
    tally_real *w = random_reals(1, length), *g = random_reals(2, length);
    tally_samples s = {
        .split = TALLY_TRAIN, .rows = a.rows, .count = ROWS, .weight = 1.0 / ROWS};

    expect_ok(f.ops->init(&f, 1, w));
    for (int step = 0; step < 40; step++) {
        tally_score score = {0};

        expect_ok(f.ops->gradient(&f, w, s, g, (tally_listener){0}, &score));
        last = score.loss_sum / ROWS;
        if (step == 0) first = last;
        for (size_t i = 0; i < length; i++)
            w[i] -= (tally_real)0.2 * g[i];
    }
    cr_assert(last < 0.7 * first, "%s: %g to %g", model, first, last);
    tally_objective_close(&f);
    free(a.x);
    free(w);
    free(g);
}

Test(pictures, are_learnt)
{
    expect_learning("cnn:size=3,channels=8,hidden=32", 1);
    expect_learning("cnn:size=3,channels=8,hidden=32", 3);
    expect_learning("resnet", 1);
}

/* Spans of a gradient that were announced: from the end to `left`, `times` of them. */
typedef struct announced {
    size_t left, times;
} announced;

static tally_status hear(void *context, tally_span s)
{
    announced *a = context;

    cr_assert(s.first + s.count == a->left, "a span ends at %zu, expected %zu",
              s.first + s.count, a->left);
    a->left = s.first;
    a->times++;
    return TALLY_OK;
}

/* Each layer's part of the gradient can travel while those below still work. */
Test(pictures, announce_their_gradient_layer_by_layer)
{
    static const char *const models[] = {"lenet", "cnn", "resnet"};

    for (size_t i = 0; i < sizeof models / sizeof *models; i++) {
        album a;
        tally_objective f;
        tally_score score = {0};

        open_album(&a, 1, 28, 28);
        expect_ok(open_net(&a, &f, models[i]));
        tally_real *w = random_reals(1, f.layout.length);
        tally_real *g = random_reals(2, f.layout.length);
        announced all = {.left = f.layout.length};
        size_t layers;

        tally_net_layers(&f, &layers);
        expect_ok(f.ops->gradient(
            &f, w,
            (tally_samples){
                .split = TALLY_TRAIN, .rows = a.rows, .count = 2, .weight = 1},
            g, (tally_listener){hear, &all}, &score));
        cr_assert_eq(all.left, 0);
        cr_assert(all.times >= layers / 3, "%s: %zu spans of %zu layers", models[i],
                  all.times, layers);
        tally_objective_close(&f);
        free(a.x);
        free(w);
        free(g);
    }
}

/* As others count them: PyTorch's example of the same layers has as many. */
Test(pictures, lenet_has_61706_weights)
{
    album a;
    tally_objective f;

    open_album(&a, 1, 28, 28);
    a.source.classes = 10;
    expect_ok(open_net(&a, &f, "lenet"));
    cr_assert_eq(f.layout.length, 61706);
    tally_objective_close(&f);
    free(a.x);
}

/* The planes of a picture are turned inside: a net of one window that sees all of it
 * gives what its weights, out × channels × height × width, give of the planes. */
Test(pictures, of_several_channels_meet_their_weights)
{
    album a;
    tally_objective f;
    tally_score score = {0}, plain = {0};

    open_album(&a, 2, 3, 3);
    expect_ok(open_file(&a, &f, "conv out=3 size=3"));
    tally_real *w = random_reals(1, f.layout.length);
    tally_samples s = {
        .split = TALLY_TRAIN, .rows = a.rows, .count = ROWS, .weight = 1.0 / ROWS};

    expect_ok(f.ops->value(&f, w, s, &score));
    tally_objective_close(&f);
    expect_ok(open_file(&a, &f, "dense"));
    expect_ok(f.ops->value(&f, w, s, &plain));
    cr_assert_float_eq(score.loss_sum, plain.loss_sum, 1e-3);
    tally_objective_close(&f);
    free(a.x);
    free(w);
}
