/* The public inference API on runs that are trained here. */

#include "tally/inference.h"

#include "support/expect.h"
#include "support/train_run.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char folder[] = "/tmp/tally-inference-XXXXXX";

static void enter_folder(void)
{
    cr_assert(mkdtemp(folder) && chdir(folder) == 0);
}

static void remove_folder(void)
{
    char command[64];

    snprintf(command, sizeof command, "rm -rf %s", folder);
    cr_assert(chdir("/") == 0 && system(command) == 0);
}

TestSuite(inference, .init = enter_folder, .fini = remove_folder);

/* The file is removed before the model is opened. */
static tally_inference *train(const char *line, const char *data, const char *model)
{
    FILE *file = fopen("data", "w");
    tally_inference *m;

    cr_assert_not_null(file);
    if (strncmp(data, "csv", 3) == 0) fputs("time,color,kind\n", file);
    for (int i = 0; i < 20; i++)
        fputs(line, file);
    fclose(file);
    expect_ok(train_run("run", data, model, "60"));
    unlink("data");
    expect_ok(tally_inference_open(&m, "run", NULL));
    return m;
}

/* The two times are the same number in 32 bits, and they alone decide the class. */
static tally_inference *train_table(void)
{
    return train("1700000001,red,early\n1700000001,blue,early\n"
                 "1700000003,red,late\n1700000003,blue,late\n",
                 "csv:train=data,label=kind", "mlp:hidden=4");
}

Test(inference, describes_and_predicts_a_table)
{
    tally_inference *m = train_table();
    const tally_inference_info *info = tally_inference_get_info(m);
    const double x[] = {1700000001, 0, 1700000003, 1, NAN, NAN, 1700000002, -1};
    tally_real p[8];

    cr_expect_str_eq(tally_inference_warning(m), "");
    cr_expect(info->input.size == 2 && info->output.size == 2 && info->step == 60);
    cr_expect(info->class_count == 2 && info->parameters == 4 * 4 + 2 * 5);
    cr_expect_str_eq(info->classes[1], "late");
    cr_expect_str_eq(info->columns[1].name, "color");
    cr_expect_str_eq(info->columns[1].categories[1], "red");
    cr_expect_eq(tally_inference_category(m, 1, "RED"), 1);
    cr_expect_eq(tally_inference_category(m, 1, "green"), -1);
    cr_expect(isnan(tally_inference_date(m, 0, "2024-01-01")));
    cr_expect_eq(tally_inference_category(m, 0, "red"), -1);
    expect_fail(tally_inference_predict_texts(m, &(const char *){"a"}, NULL, 1, p),
                OPTION, "not a text classifier");
    expect_ok(tally_inference_predict(m, x, 4, p));
    cr_expect(p[0] > 0.9 && p[3] > 0.9);
    cr_expect(fabs(p[4] - p[6]) < 1e-6, "a missing number is the mean");
    expect_ok(tally_inference_predict(m, NULL, 0, NULL));
    tally_inference_close(m);
}

Test(inference, reads_a_table_file)
{
    tally_inference *m = train_table();
    FILE *file = fopen("new.csv", "w");
    double x[4];
    size_t count = 2;

    cr_assert_not_null(file);
    fputs("color,time\nred,1700000003\ngreen,\nblue,1700000001\n", file);
    fclose(file);
    expect_ok(tally_inference_read_table(m, "new.csv", x, &count));
    cr_expect_eq(count, 3);
    cr_expect(fabs(x[0] - 1700000003) < 1e-6 && (int)x[1] == 1 && isnan(x[2]) &&
              (int)x[3] == -1);
    cr_expect_not_null(strstr(tally_inference_warning(m), "\"green\""));
    expect_fail(tally_inference_read_table(m, "absent.csv", x, &count), FILE,
                "absent.csv");
    tally_inference_close(m);
}

Test(inference, reads_a_row_in_memory)
{
    tally_inference *m = train_table();
    char row[] = "q........s........tan";
    const size_t size = sizeof row - 1;
    double x[2];

    memcpy(row + 1, &(int64_t){1700000003}, 8);
    memcpy(row + 10, &(int64_t){3}, 8);
    cr_expect_not(tally_inference_takes_numbers(m));
    expect_ok(tally_inference_read_row(m, row, size, x));
    cr_expect(fabs(x[0] - 1700000003) < 1e-6 && (int)x[1] == -1);
    cr_expect_not_null(strstr(tally_inference_warning(m), "\"tan\""));
    for (size_t n = 0; n < size; n++)
        expect_fail(tally_inference_read_row(m, row, n, x), FORMAT, "truncated");
    expect_fail(tally_inference_read_row(m, row, size + 1, x), FORMAT, "more than 2");
    memcpy(row + 18, "red", sizeof "red");
    expect_ok(tally_inference_read_row(m, row, size, x));
    cr_expect_eq((int)x[1], 1);
    cr_expect_str_eq(tally_inference_warning(m), "");
    row[9] = 'q';
    expect_fail(tally_inference_read_row(m, row, 18, x), MISMATCH, "such as 'blue'");
    tally_inference_close(m);
}

Test(inference, reads_cells_and_sparse_rows_as_in_training)
{
    tally_inference *m = train_table();
    const size_t start[] = {0, 1, 4};
    const double values[] = {1700000001, 1, 1700000000, 3};
    tally_real dense[4], sparse[4];
    double x;

    cr_expect(strstr(tally_inference_schema(m), "\"name\":\"color\"") != NULL);
    cr_expect_eq(tally_inference_category(m, 1, " red "), 1);
    cr_expect(tally_inference_number(m, 0, "1,200.5", &x) && fabs(x - 1200.5) < 1e-9);
    cr_expect(tally_inference_number(m, 0, "N/A", &x) && isnan(x));
    cr_expect(not(tally_inference_number(m, 0, "5%", &x)));
    cr_expect(not(tally_inference_number(m, 2, "5", &x)));
    expect_ok(
        tally_inference_predict(m, (double[]){1700000001, 0, 1700000003, 1}, 2, dense));
    expect_ok(tally_inference_predict_csr(m, start, (uint32_t[]){0, 1, 0, 0}, values, 2,
                                          sparse));
    for (size_t i = 0; i < 4; i++)
        cr_expect(fabs(dense[i] - sparse[i]) < 1e-7);
    expect_fail(
        tally_inference_predict_csr(m, start, (uint32_t[]){2}, values, 1, sparse),
        FORMAT, "index 2");
    tally_inference_close(m);
}

static bool collect(void *context, const char *bytes, size_t n)
{
    strncat(context, bytes, n);
    return strlen(context) < 12;
}

Test(inference, refuses_bad_arguments)
{
    tally_inference *m = train_table(), *none = m;
    tally_real p[4];

    expect_fail(tally_inference_predict(m, (double[]){1, 0, INFINITY, 0}, 2, p), FORMAT,
                "sample 1 has inf in column time");
    expect_fail(tally_inference_predict(m, (double[]){1, 2}, 1, p), FORMAT,
                "the index of a category");
    expect_fail(tally_inference_predict(m, (double[]){1, 0.5}, 1, p), FORMAT, "color");
    expect_fail(tally_inference_generate(m, &(tally_generation){0}, collect, NULL),
                OPTION, "not trained on a text");
    expect_fail(tally_inference_export(m, "m.pt", NULL), OPTION, ".onnx or .gguf");
    expect_fail(tally_inference_open(&none, "nowhere", NULL), FILE, "nowhere");
    cr_expect_null(none);
    tally_inference_close(none);
    tally_inference_close(m);
}

Test(inference, opens_a_run_whose_paths_are_removed)
{
    tally_inference *m = train_table();

    tally_inference_close(m);
    cr_assert(eq(int, system("grep -q tally-inference- run/manifest.json"), 0));
    expect_ok(tally_inference_remove_paths("run"));
    cr_assert(ne(int, system("grep -q tally-inference- run/manifest.json"), 0));
    expect_ok(tally_inference_open(&m, "run", NULL));
    tally_inference_close(m);
    expect_fail(tally_inference_remove_paths("nowhere"), FILE, "nowhere");
}

Test(inference, generates_from_an_exported_file)
{
    tally_inference *trained = train("abcdefg", "text:file=data",
                                     "transformer:layers=1,heads=2,width=16,block=8"),
                    *m;

    expect_ok(tally_inference_export(trained, "m.safetensors", NULL));
    expect_ok(tally_inference_export(trained, "m.onnx", NULL));
    tally_inference_close(trained);
    expect_ok(tally_inference_open(&m, "m.safetensors", NULL));
    for (int use = TALLY_KV_CACHE_AUTO; use <= TALLY_KV_CACHE_OFF; use++) {
        const tally_generation greedy = {
            .prompt = "abc", .tokens = 99, .kv_cache = use};
        char text[16] = "";

        expect_ok(tally_inference_generate(m, &greedy, collect, text));
        cr_expect_str_eq(text, "defgabcdefga", "the callback stops it");
    }
    const tally_completion nucleus = {
        {.prompt = "abc", .tokens = 99, .temperature = 100},
        .top_p = 1e-6
    };
    char text[16] = "";

    expect_ok(tally_inference_complete(m, &nucleus, collect, text));
    cr_expect_str_eq(text, "defgabcdefga",
                     "a tiny top_p leaves the most probable token");
    expect_fail(
        tally_inference_generate(m, &(tally_generation){.prompt = "z"}, collect, NULL),
        FORMAT, "the prompt");
    expect_fail(tally_inference_generate(m, &(tally_generation){.temperature = NAN},
                                         collect, NULL),
                OPTION, "temperature");
    tally_inference_close(m);
}
