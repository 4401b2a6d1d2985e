/* Data that is divided into units gives the samples of the same data read whole. */

#include "base/strbuf.h"
#include "data/blocks/extents.h"
#include "data/blocks/group.h"
#include "data/detect.h"
#include "data/scratch.h"
#include "data/sequences.h"
#include "data/source.h"
#include "data/tabular/blocks/statistics.h"
#include "data/units/grouping.h"
#include "support/expect.h"
#include "support/golden.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROWS = 9000, WIDTH = 16 };

TestSuite(units, .init = scratch_open, .fini = scratch_close);

/* block_bytes: 1024 divides the files of these tests; NULL reads them whole. */
static tally_status open_data(tally_source *s, const char *source, const char *file,
                              const char *block_bytes, const char *schema)
{
    char spec[4400];

    snprintf(spec, sizeof spec, "%s=%s", source, scratch_path(file));
    unsetenv("TALLY_BLOCK_BYTES");
    if (block_bytes) setenv("TALLY_BLOCK_BYTES", block_bytes, 1);
    return tally_source_open_as(s, spec, schema);
}

/* Line 8000 is replaced by `odd`. */
static void write_lines(const char *name, void (*write)(FILE *, int), const char *odd)
{
    FILE *file = fopen(scratch_path(name), "w");

    cr_assert(file != NULL);
    for (int i = 1; i <= ROWS; i++)
        if (i == 8000)
            fputs(odd, file);
        else
            write(file, i);
    fclose(file);
}

static bool is_same_row(const tally_source *a, const tally_source *b, uint64_t row)
{
    tally_real x[2][WIDTH];
    tally_sequence e[2];
    int32_t label[2][WIDTH] = {0}; /* a window of tokens has one for each position */

    if (tally_sequences_of(a))
        return !tally_sequence_read(a, TALLY_TRAIN, row, e) &&
               !tally_sequence_read(b, TALLY_TRAIN, row, e + 1) &&
               e[0].first == e[1].first && e[0].count == e[1].count &&
               memcmp(e[0].token, e[1].token, 4 * e->count) == 0;
    if (a->ops->fetch(a, TALLY_TRAIN, &row, 1, x[0], label[0]) ||
        b->ops->fetch(b, TALLY_TRAIN, &row, 1, x[1], label[1]))
        return false;
    for (size_t i = 0; i < a->features; i++)
        if (!(fabs((double)(x[0][i] - x[1][i])) < 1e-5)) return false;
    for (size_t i = 0; i < WIDTH; i++)
        if (abs(label[0][i] - label[1][i]) > (a->classes == 1)) return false;
    return true;
}

static void expect_same(const tally_source *a, const tally_source *b)
{
    uint64_t row = 0;

    cr_assert(a->train_count == b->train_count && a->features == b->features &&
              a->classes == b->classes && a->features <= WIDTH);
    while (row < a->train_count && is_same_row(a, b, row))
        row++;
    cr_assert(eq(u64, row, a->train_count));
}

static size_t units_of(const tally_source *s)
{
    return tally_store_index_of(
               tally_source_extents(s, TALLY_TRAIN, &(size_t){0})->store)
        ->units;
}

/* Either run also resumes with units of another size. */
static void expect_divisible(const char *source, const char *file, const char *note)
{
    tally_source s[2], resumed;

    expect_ok(open_data(s, source, file, NULL, NULL));
    expect_ok(open_data(s + 1, source, file, "1024", NULL));
    cr_assert(units_of(s) == 1 && units_of(s + 1) > 60);
    cr_assert_str_eq(s[0].note, s[1].note);
    cr_assert(strstr(s->note, note) != NULL, "%s", s->note);
    expect_same(s, s + 1);
    for (size_t i = 0; i < 2; i++) {
        expect_ok(open_data(&resumed, source, file, "1088", s[i].schema));
        cr_assert(eq(u64, resumed.hash, s[i].hash));
        expect_same(&resumed, s + i);
        tally_source_close(&resumed);
        tally_source_close(s + i);
    }
}

static void write_example(FILE *file, int i)
{
    if (i > 5000 && i % 7 == 0)
        fprintf(file, "{\"prompt\": \"%d?\", \"completion\": \"yes\"}\r\n", i);
    else
        fprintf(file, "{\"text\": \"this is the text number %*d\"}\n",
                i == 77 ? 9000 : i % 20, i);
}

Test(units, examples)
{
    static const char source[] = "jsonl:vocabulary=259,length=32,train";
    tally_source s;

    write_lines("a.jsonl", write_example, "{broken}\n");
    expect_divisible(source, "a.jsonl", "a.jsonl:8000: invalid JSON");
    expect_ok(open_data(&s, source, "a.jsonl", NULL, NULL));
    write_lines("a.jsonl", write_example, "{\"text\": \"\xe9\"}\n");
    expect_fail(open_data(&(tally_source){0}, source, "a.jsonl", "1024", s.schema),
                FORMAT, "a.jsonl:8000: byte 0xe9 is not valid in UTF-8");
    tally_source_close(&s);
}

static void write_review(FILE *file, int i)
{
    fprintf(file, "{\"text\": \"a %s film\", \"label\": \"%s\", \"score\": %d}\n",
            i % 3 ? "good" : "bad bad",
            i > 6000    ? "late"
            : i % 5 < 2 ? "yes"
                        : "no",
            i);
}

Test(units, labeled_texts)
{
    char source[2200];

    write_lines("a.jsonl", write_review,
                "{\"text\": \"\", \"label\": \"no\", \"score\": 1}\n");
    for (int i = 0; i < 2; i++) {
        snprintf(source, sizeof source, "labeled_text:tokenizer=%s,length=16,%strain",
                 golden_path("classifiers/bert"), i ? "target=score," : "");
        expect_divisible(source, "a.jsonl", "a.jsonl:8000");
    }
}

static void write_sparse(FILE *file, int i)
{
    fprintf(file, "%d 1:%d.25 2:7 %d:-%d.5 15:0.00012345\n", 5 - i / 2000, i,
            3 + i / 1000, i % 11);
}

Test(units, sparse_rows)
{
    tally_source s;

    write_lines("a.svm", write_sparse, "-3 0:1\n");
    expect_divisible("libsvm:train", "a.svm", "6 classes, 16 features from index 0");
    expect_fail(open_data(&s, "libsvm:classes_most=4,train", "a.svm", "1024", NULL),
                FORMAT, "line 8000, column 1: label -3 exceeds");
    write_lines("a.svm", write_sparse, "0.5 2:7\n");
    expect_divisible("libsvm:scale=standard,train", "a.svm", "a number to predict");
    write_lines("a.svm", write_sparse, "1 2:x\n");
    expect_fail(open_data(&s, "libsvm:train", "a.svm", "1024", NULL), FORMAT,
                "line 8000, column 5");
}

static void write_words(FILE *file, int i)
{
    fprintf(file,
            i < 4000 ? "some words and a line end %d\r\n" : "日本語には空白がない%d",
            i);
}

Test(units, a_text_keeps_each_character)
{
    static const char source[] = "text:length=4,validate=0.1,file";
    tally_source whole, parts, resumed;

    write_lines("a.txt", write_words, "ß");
    expect_ok(open_data(&whole, source, "a.txt", NULL, NULL));
    expect_ok(open_data(&parts, source, "a.txt", "1024", NULL));
    cr_assert_str_eq(whole.note, parts.note);
    const size_t lost = whole.train_count + whole.validate_count + whole.test_count -
                        parts.train_count - parts.validate_count - parts.test_count;

    cr_assert(units_of(&parts) > 50 && lost < 75, "at most one sample of each part");
    for (int i = 0; i < 2; i++) {
        tally_source *s = i ? &parts : &whole;

        expect_ok(open_data(&resumed, source, "a.txt", "1088", s->schema));
        cr_assert(resumed.hash == s->hash && resumed.train_count == s->train_count);
        tally_source_close(&resumed);
        tally_source_close(s);
    }
}

/* ---- token files ---- */

static uint32_t token_at(size_t i, size_t width)
{
    return (uint32_t)(i * 7919 % (width == 2 ? 50257 : 128256));
}

static void write_tokens(const char *name, size_t width, uint32_t magic, uint32_t count)
{
    const uint32_t header[256] = {magic, width == 2 ? 1 : 7, count};
    TALLY_SCOPED_STRBUF bytes = {0};

    if (magic) tally_strbuf_add(&bytes, header, sizeof header);
    for (size_t i = 0; i < ROWS; i++)
        tally_strbuf_add(&bytes, &(uint64_t){token_at(i, width)}, width);
    scratch_write(name, bytes.at, bytes.n);
}

static void expect_windows(const tally_source *s, size_t width, size_t stride)
{
    const size_t per_file = (ROWS - WIDTH - 1) / stride + 1;
    tally_real x[WIDTH];
    int32_t label[WIDTH];
    size_t wrong = 0;

    cr_assert(s->train_count == 2 * per_file &&
              s->validate_count == (ROWS - 1) / WIDTH);
    for (uint64_t row = 0; row < s->train_count; row++) {
        wrong += s->ops->fetch(s, TALLY_TRAIN, &row, 1, x, label) != TALLY_OK;
        for (size_t k = 0, i = row % per_file * stride; k < WIDTH; k++, i++)
            wrong += (uint32_t)x[k] != token_at(i, width) ||
                     (uint32_t)label[k] != token_at(i + 1, width);
    }
    cr_assert(eq(sz, wrong, 0));
}

Test(units, token_files_give_each_window_once)
{
    static const uint32_t magic[] = {0, 0, 20240520, 20240801};
    static const size_t stride[] = {16, 1, 5, 40};
    char text[4400];
    tally_source s;

    for (size_t i = 0; i < 4; i++) {
        const size_t width = i % 2 ? 4 : 2;

        write_tokens("web_val_000000.bin", width, magic[i], ROWS);
        write_tokens("web_train_000001.bin", width, magic[i], ROWS);
        write_tokens("web_train_000002.bin", width, magic[i], ROWS);
        expect_ok(tally_source_detect(scratch_path(""), TALLY_HINT_NONE, NULL, text,
                                      sizeof text));
        cr_assert(strstr(text, "tokenized:") == text, "%s", text);
        snprintf(text, sizeof text, "tokenized:length=16,stride=%zu,train", stride[i]);
        expect_ok(open_data(&s, text, "", "1024", NULL));
        expect_windows(&s, width, stride[i]);
        tally_source_close(&s);
    }
}

Test(units, int64_tokens_are_detected)
{
    tally_source s;

    write_tokens("a.bin", 8, 0, ROWS);
    expect_ok(
        open_data(&s, "tokenized:length=16,dtype=uint32,train", "a.bin", NULL, NULL));
    cr_assert_not_null(strstr(s.note, "seems to have int64 tokens"), "%s", s.note);
    tally_source_close(&s);
    write_tokens("web_val_000000.bin", 8, 0, ROWS);
    write_tokens("web_train_000001.bin", 8, 0, ROWS);
    write_tokens("web_train_000002.bin", 8, 0, ROWS);
    expect_ok(open_data(&s, "tokenized:length=16,stride=5,train", "", "1024", NULL));
    expect_windows(&s, 8, 5);
    tally_source_close(&s);
}

Test(units, wrong_token_files_are_refused)
{
    tally_source s;

    write_tokens("a.bin", 2, 20240520, ROWS + 1);
    expect_fail(open_data(&s, "tokenized:train", "a.bin", NULL, NULL), FORMAT,
                "for the 9001 tokens of its header");
    write_tokens("a.bin", 2, 20240522, ROWS);
    expect_fail(open_data(&s, "tokenized:train", "a.bin", NULL, NULL), FORMAT,
                "magic number 20240522");
    write_tokens("a.bin", 2, 0, 0);
    expect_fail(open_data(&s, "tokenized:vocabulary=100,train", "a.bin", NULL, NULL),
                MISMATCH, "outside the vocabulary of 100");
    expect_fail(open_data(&s, "tokenized:dtype=uint32,train", "a.bin", NULL, NULL),
                MISMATCH, "--data.dtype");
    expect_fail(open_data(&s, "tokenized:length=9000,train", "a.bin", NULL, NULL),
                FORMAT, "use a smaller --data.length");
}

/* ---- many small files ---- */

enum { PARTS = TALLY_UNGROUPED_FILES_MAX + 1 };

static void write_part(const char *extension, int i, const char *text)
{
    char name[32];

    snprintf(name, sizeof name, "p%04d.%s", i, extension);
    scratch_write(name, text, strlen(text));
}

/* The samples are those of a reader that takes all files as one unit. */
static void expect_grouped(const char *source, const char *pattern, const char *note)
{
    tally_source s, resumed, whole;

    setenv("TALLY_CACHE", scratch_path(""), 1);
    setenv("TALLY_CACHE_MIN", "20k", 1);
    expect_ok(open_data(&s, source, pattern, "64", NULL));
    cr_assert(units_of(&s) > 1 && units_of(&s) < PARTS / 2, "%zu units", units_of(&s));
    cr_assert(strstr(s.note, note) != NULL, "%s", s.note);
    expect_ok(open_data(&resumed, source, pattern, "64", s.schema));
    cr_assert(resumed.hash == s.hash && units_of(&resumed) == units_of(&s));
    cr_assert_str_eq(resumed.schema, s.schema);
    unsetenv("TALLY_CACHE_MIN");
    expect_ok(open_data(&whole, source, pattern, NULL, NULL));
    expect_same(&s, &whole);
    tally_source_close(&whole);
    tally_source_close(&resumed);
    tally_source_close(&s);
}

Test(units, small_parts_of_a_table_are_grouped)
{
    tally_source s;
    char text[128];

    for (int i = 0; i < PARTS; i++) {
        if (i % 2)
            snprintf(text, sizeof text, "y,town,x\nb,t%d,%d.5\n%s", i % 3, i,
                     i == 701 ? "a,t1\n" : "");
        else
            snprintf(text, sizeof text, "x,town,y\n%d.25,t%d,a\n%s,t0,b\n", i % 9,
                     i % 5, i == 500 ? "" : "0.5");
        write_part("csv", i, text);
    }
    expect_grouped("csv:label=y,train", "p*.csv", "p0701.csv: line 3 has 2 fields");
    write_part("csv", 902, "x,town,y\n1,t0,a\noops,t0,a\n");
    expect_fail(open_data(&s, "csv:label=y,train", "p*.csv", "64", NULL), FORMAT,
                "p0902.csv: line 3");
}

Test(units, small_parts_of_other_data_are_grouped)
{
    tally_source s;
    char text[128];

    for (int i = 0; i < PARTS; i++) {
        snprintf(text, sizeof text, "{\"text\": \"this is part %d\"}\n", i);
        write_part("jsonl", i, text);
        snprintf(text, sizeof text, "%d 1:%d.5 3:0.125\n1 2:%d\n", i % 2, i, i % 7);
        write_part("svm", i, text);
        snprintf(text, sizeof text, "a\1b\1%c\1d\1e\1%c\1g\1h\1i\1j\1", 'a' + i % 20,
                 'a' + i % 7);
        write_part("bin", i, text);
    }
    expect_grouped("jsonl:vocabulary=260,train", "p*.jsonl", "1025 examples");
    expect_grouped("libsvm:train", "p*.svm", "2050 rows");
    expect_grouped("tokenized:length=4,dtype=uint16,train", "p*.bin",
                   "10250 training tokens");
    write_part("svm", 902, "1 1:1\n0.5 1:1\n");
    expect_fail(open_data(&s, "libsvm:regression=false,train", "p*.svm", "64", NULL),
                FORMAT, "p0902.svm: line 2");
}

/* ---- the categories of several hosts ---- */

/* Host h has the categories from h * shift on. */
static double count_union(int hosts, int each, int shift)
{
    tally_distinct_union all = {0};

    for (int h = 0; h < hosts; h++) {
        tally_category_sketch own = {0};

        for (int i = h * shift; i < h * shift + each; i++)
            tally_category_sketch_add(
                &own, tally_category_hash((const char *)&i, sizeof i), 1);
        const tally_distinct_sketch sketch = tally_distinct_sketch_of(&own, each);

        tally_distinct_union_add(&all, &sketch);
    }
    return tally_distinct_union_count(&all);
}

Test(units, hosts_count_their_categories_without_sending_them)
{
    for (int each = 3; each < 100000; each *= 5) {
        cr_assert(each == (int)count_union(8, each, 0));
        for (int shift = each / 3; shift <= each; shift += 2 * each / 3)
            cr_assert(fabs(count_union(8, each, shift) / (each + 7 * shift) - 1) < 0.25,
                      "%d, %d", each, shift);
    }
}

Test(units, a_small_host_sends_no_target_of_a_single_row)
{
    const tally_data_group private_hosts = {.hosts = 2, .local = true};
    const tally_data_group *before = tally_group_set(&private_hosts);

    for (int rows = 10; rows <= 160; rows *= 2) {
        TALLY_SCOPED_ARENA memory = {0};
        tally_row_statistics all;
        double x[160], target[160];
        int means = 1;

        cr_assert(TALLY_OK == tally_row_statistics_open(&all, 2, true, &memory));
        for (int i = 0; i < rows; i++) {
            x[i] = i;
            target[i] = 3 * i;
            tally_row_statistics_add(
                &all, (tally_real[]){(tally_real)x[i], (tally_real)target[i]});
        }
        const tally_moments moments =
            tally_row_statistics_of(&all, 0, (double[]){0, 0});
        tally_number_summary s =
            tally_number_summary_of(&moments, x, target, (size_t)rows);

        tally_number_summary_round(&s, false);
        for (size_t i = 1; i < TALLY_QUANTILES; i++)
            means += s.target[i] > s.target[i - 1];
        cr_assert(means == (rows < 150 ? rows / 10 : TALLY_QUANTILES), "%d rows", rows);
    }
    tally_group_set(before);
}
