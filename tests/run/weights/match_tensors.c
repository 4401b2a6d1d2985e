/* match_tensors.c — an import gives each tensor its right place, or fails. */

#include "tally/model.h"

#include "model/weights/safetensors.h"
#include "run/example.h"
#include "run/weights/import.h"
#include "support/expect.h"

#include <stdio.h>
#include <stdlib.h>

enum { TENSORS_MOST = 16, VALUES_MOST = 128 };

/* A file from a list such as "a.weight:4x4 a.bias:4"; every value of its k-th tensor is k. */
typedef struct listed {
    char text[512];
    tally_array arrays[TENSORS_MOST];
    size_t count, shapes[TENSORS_MOST][4];
    float values[TENSORS_MOST][VALUES_MOST];
} listed;

static void add(listed *f, char *word)
{
    size_t k = f->count++, n = 1, dimensions = 0;
    char *at = strchr(word, ':');

    *at = '\0';
    do {
        n *= f->shapes[k][dimensions++] = strtoul(at + 1, &at, 10);
    } while (*at == 'x');
    cr_assert(n <= VALUES_MOST);
    for (size_t i = 0; i < n; i++)
        f->values[k][i] = (float)f->count;
    f->arrays[k] = (tally_array){word,         *at ? at + 1 : "F32", dimensions,
                                 f->shapes[k], f->values[k],         n * sizeof(float)};
}

static void write_file(const char *path, const char *tensors)
{
    static const char *const no_metadata[] = {NULL};
    listed f = {0};
    char *rest;
    void *bytes;
    size_t n;

    snprintf(f.text, sizeof f.text, "%s", tensors);
    for (char *w = strtok_r(f.text, " ", &rest); w; w = strtok_r(NULL, " ", &rest))
        add(&f, w);
    expect_ok(tally_safetensors_pack(f.arrays, f.count, no_metadata, &bytes, &n));
    expect_ok(tally_file_replace(path, bytes, n));
    free(bytes);
}

static const char *directory;
static char warning[512], places[128]; /* of the last import */

static void make_directory(void)
{
    directory = example_directory();
}

static void remove_directory(void)
{
    example_remove(directory);
}

TestSuite(pairing, .init = make_directory, .fini = remove_directory);

/* places <- the first value of each weight tensor of the model, which was 99 before. */
static tally_status read_into(const char *data, const char *lines, const char *name)
{
    tally_source source;
    tally_objective f;
    tally_real w[512];
    char model[256];
    size_t used = 0;

    snprintf(model, sizeof model, "file:lines=%s", lines);
    expect_ok(tally_source_open(&source, data));
    expect_ok(tally_net_open(&f, model, "cross_entropy", &source, 1));
    cr_assert(f.layout.length <= sizeof w / sizeof *w);
    for (size_t i = 0; i < f.layout.length; i++)
        w[i] = 99;
    tally_checkpoint what = {
        .layout = &f.layout, .w = w, .kept = &f.kept, .buffers = f.buffers};
    tally_status status =
        tally_weights_read(below(directory, name), &f, &what, warning, sizeof warning);

    for (size_t i = 0; i < f.layout.count; i++)
        used +=
            (size_t)snprintf(places + used, sizeof places - used, "%s%g", i ? " " : "",
                             (double)w[f.layout.tensors[i].span.first]);
    for (size_t i = 0; status && i < f.layout.length; i++)
        cr_assert(w[i] == 99, "a refused file changed weight %zu", i);
    tally_objective_close(&f);
    tally_source_close(&source);
    return status;
}

static const char four[] = "synthetic:features=4,classes=4";
static const char two_dense[] = "dense out=4;tanh;dense";

static tally_status import(const char *lines, const char *tensors)
{
    write_file(below(directory, "m.safetensors"), tensors);
    return read_into(four, lines, "m.safetensors");
}

static void expect_places(const char *lines, const char *tensors, const char *wanted)
{
    expect_ok(import(lines, tensors));
    cr_assert(strcmp(places, wanted) == 0, "%s: %s, expected %s", tensors, places,
              wanted);
}

Test(pairing, numbers_in_names_decide_and_the_order_of_the_file_does_not)
{
    expect_places(two_dense, "10.weight:4x4 10.bias:4 3.weight:4x4 3.bias:4",
                  "3 4 1 2");
    expect_places(two_dense,
                  "fc10.weight:4x4 fc007.weight:4x4 fc10.bias:4 fc007.bias:4",
                  "2 4 1 3");
    expect_places(two_dense,
                  "b.1.a.weight:4x4 b.1.a.bias:4 b.0.z.weight:4x4 b.0.z.bias:4",
                  "3 4 1 2");
    expect_places(two_dense, "W2:4x4 b2:4 b1:4 W1:4x4", "4 3 1 2");
}

Test(pairing, names_that_agree_only_in_part_do_not_count)
{
    expect_places(two_dense,
                  "dense0.weight:4x4 dense0.bias:4 dense1.weight:4x4 dense1.bias:4",
                  "1 2 3 4");
    expect_fail(
        import(two_dense, "dense1.weight:4x4 dense1.bias:4 in.weight:4x4 in.bias:4"),
        MISMATCH, "ambiguous: dense1.weight [4, 4], in.weight [4, 4]");
}

Test(pairing, a_guess_between_equal_shapes_is_refused_with_their_names)
{
    expect_fail(
        import(two_dense, "encoder.weight:4x4 encoder.bias:4 decoder.weight:4x4 "
                          "decoder.bias:4"),
        MISMATCH, "decoder.weight [4, 4], encoder.weight [4, 4] have the same shape");
    expect_fail(
        import(two_dense, "head.weight:4x4 head.bias:4 tail.weight:4x4 tail.bias:4"),
        MISMATCH, "head.weight [4, 4], tail.weight [4, 4]");
    expect_fail(import("layer_norm;dense", "0.scale:4 0.shift:4 1.weight:4x4 1.bias:4"),
                MISMATCH, "0.shift [4], 0.scale [4]");
    expect_fail(import("layer_norm;dense", "g:4 b:4 W:4x4 c:4"), MISMATCH,
                "b [4], c [4], g [4]");
    expect_fail(import("dense", "Dense_0.kernel:4x4 Dense_0.bias:4"), MISMATCH,
                "Dense_0.kernel [4, 4] may be [in, out]");
}

Test(pairing, words_will_do_where_shapes_or_biases_differ)
{
    expect_places("dense out=3;dense", "z.weight:3x4 z.bias:3 a.weight:4x3 a.bias:4",
                  "1 2 3 4");
    expect_places("dense out=4;linear out=4 bias=false",
                  "a.weight:4x4 z.weight:4x4 z.bias:4", "2 3 1");
    expect_places("layer_norm;dense", "n.scale:4 n.bias:4 fc.weight:4x4 fc.bias:4",
                  "1 2 3 4");
}

Test(pairing, missing_biases_are_zeros_with_a_warning)
{
    expect_places(two_dense, "dense1.weight:4x4 dense2.weight:4x4 dense2.bias:4",
                  "1 0 2 3");
    cr_assert(strstr(warning, "read as zeros: dense1.bias [4]") != NULL, "%s", warning);
    expect_places(two_dense, "0.weight:4x4 2.weight:4x4 2.bias:4", "1 0 2 3");
    expect_places("dense", "weight:4x4", "1 0");
    expect_places("dense", "dense1.weight:4x4 dense1.b:4", "1 2");
    expect_fail(import("dense", "dense1.weight:4x4 offset:4"), MISMATCH, "offset [4]");
    expect_fail(import("dense", "dense1.weight:4x4 dense1.bias:4,I32"), FORMAT,
                "dense1.bias has dtype I32");
}

Test(pairing, the_file_of_another_function_is_refused)
{
    expect_fail(import("linear out=4 bias=false", "linear1.weight:4x4 linear1.bias:4"),
                MISMATCH, "unused tensors: linear1.bias [4]");
    expect_fail(import("dense", "dense1.weight:4x4 dense1.bias:4 dense2.weight:4x4"),
                MISMATCH, "unused tensors: dense2.weight [4, 4]");
    expect_fail(import("layer_norm;dense", "0.weight:4x4 0.bias:4 1.weight:4 1.bias:4"),
                MISMATCH, "module 0 comes before 1");
    expect_fail(import("linear out=4 bias=false;layer_norm",
                       "0.weight:4x4 0.bias:4 1.weight:4"),
                MISMATCH, "does not match the model");
    expect_fail(
        import("batch_renorm", "0.weight:4 0.bias:4 0.running_mean:4 0.running_var:4"),
        MISMATCH, "batch_renorm1.deviation");
    expect_fail(import("linear out=4;linear tied=linear1",
                       "linear1.weight:4x4 linear1.bias:4 head.weight:4x4"),
                MISMATCH, "unused tensors: head.weight");
}

Test(pairing, the_layout_of_images_is_not_guessed)
{
    const char *path = below(directory, "m.safetensors");

    write_file(path, "conv1.weight:10x1x3x1");
    expect_fail(
        read_into("digits", "conv out=10 size=1x3;avg_pool size=0", "m.safetensors"),
        MISMATCH, "no tensor for conv1.weight [10, 1, 1, 3]");
    write_file(path, "conv1.weight:2x1x8x7 layer_norm1.gain:4 dense1.weight:10x4");
    expect_fail(read_into("digits", "conv out=2 size=8x7;flatten;layer_norm;dense",
                          "m.safetensors"),
                MISMATCH, "set the metadata key \"format\"");
}

static tally_status import_shards(const char *name, const char *index)
{
    expect_ok(tally_file_replace(below(directory, name), index, strlen(index)));
    return read_into(four, "dense", name);
}

Test(pairing, shards_must_agree_with_their_index)
{
    const char *index = "m.safetensors.index.json";
    const char *good = "{\"weight_map\": {\"fc.bias\": \"b\", \"fc.weight\": \"a\"}}";

    write_file(below(directory, "a"), "fc.weight:4x4");
    expect_fail(import_shards(index, good), FILE, "/b");
    write_file(below(directory, "b"), "fc.bias:4");
    expect_ok(import_shards(index, good));
    cr_assert(eq(str, places, "1 1"));
    expect_fail(import_shards("config.json", good), FORMAT, "is JSON text");
    expect_fail(import_shards(index, "{"), FORMAT, "invalid JSON");
    expect_fail(import_shards(index, "{}"), FORMAT, "no \"weight_map\"");
    expect_fail(import_shards(index, "{\"weight_map\": {\"fc.bias\": \"../b\"}}"),
                FORMAT, "beside the index");
    expect_fail(import_shards(index, "{\"weight_map\": {\"fc.bias\": \"a\"}}"), FORMAT,
                "has tensor fc.weight");
    expect_fail(
        import_shards(index,
                      "{\"weight_map\": {\"fc.weight\": \"a\", \"fc.bias\": \"a\"}}"),
        FORMAT, "lists tensor fc.bias in a");
}
