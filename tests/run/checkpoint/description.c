#include "run/checkpoint/description.h"

#include "base/file.h"
#include "run/checkpoint/checked_json.h"
#include "run/checkpoint/checkpoint.h"
#include "run/example.h"
#include "support/expect.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- formats ---- */

static tally_status parse(const char *text)
{
    json_t *json;
    tally_status status = tally_description_parse(&json, "a", text, strlen(text));

    cr_assert(eq(int, json == NULL, status != TALLY_OK));
    json_decref(json);
    return status;
}

static char *with_checksum(const char *format)
{
    json_t *json = json_pack("{s:s, s:s, s:{s:s}}", "format", format, "run",
                             "00000000000000aa", "options", "seed", "5");
    char *text;

    expect_ok(tally_checked_json_print(json, &text));
    json_decref(json);
    return text;
}

Test(description, format_1_still_opens)
{
    expect_ok(parse(example_description));
}

Test(description, invalid_text_gets_an_error_message)
{
    expect_fail(parse("{"), FORMAT, "a:1: invalid JSON");
    expect_fail(parse("[]"), FORMAT, "a: \"format\" is missing, not \"tally run 3\"");
    expect_fail(parse("{\"format\": \"tally run 1\"}"), FORMAT,
                "\"options\" is not an object");
    expect_fail(parse("{\"format\": \"tally run 9\", \"options\": {}}"), FORMAT,
                "is tally run 9, from a newer Tally; this one reads up to "
                "\"tally run 3\"");
}

Test(description, a_newer_format_is_named_though_its_checksum_matches)
{
    char *text = with_checksum("tally run 10");

    expect_fail(parse(text), FORMAT, "is tally run 10, from a newer Tally");
    free(text);
}

/* Every flipped bit is detected, except in the format's digit, where 3 may become 7. */
Test(description, every_flipped_bit_and_every_cut_of_format_3_is_found)
{
    char *text = with_checksum("tally run 3");
    size_t n = strlen(text);
    char *digit = strstr(text, "run 3") + 4;

    expect_ok(parse(text));
    for (size_t i = 0; i < 8 * n; i++) {
        char *at = text + i / 8;
        char right = *at;

        *at = (char)(right ^ (1 << i % 8));
        tally_status status = parse(text);
        cr_assert(status == TALLY_CORRUPT || (status == TALLY_FORMAT && at == digit) ||
                      *at == '\0',
                  "bit %zu: %s", i, tally_error_sentence());
        cr_assert(status != TALLY_OK);
        *at = right;
    }
    while (n > strlen("{\n  \"format\": \"tally run 3")) {
        text[--n] = '\0';
        expect_fail(parse(text), CORRUPT, "a is corrupt");
    }
    free(text);
}

/* ---- where it is ---- */

static tally_status describe_and_save(tally_comm *c, void *out)
{
    example e;
    tally_folder *folder = NULL;
    tally_status status = example_open(&e, true);

    if (!status) status = tally_folder_open(&folder, c, out, false);
    if (!status) status = tally_folder_describe(folder, example_description);
    example_set(&e, 1, c->rank);
    if (!status) status = tally_folder_save(folder, &e.what, 1);
    tally_folder_close(folder);
    example_close(&e);
    return status;
}

static void expect_read(const char *path)
{
    json_t *json, *options;

    expect_ok(tally_description_read(&json, path));
    options = json_object_get(json, "options");
    cr_assert(
        eq(str, (char *)json_string_value(json_object_get(options, "batch")), "5"));
    json_decref(json);
}

Test(description, a_run_its_checkpoint_and_a_copy_of_that_are_described)
{
    const char *top = example_directory(), *out = below(top, "out"),
               *checkpoint = below(out, "checkpoints/step-000000000001"),
               *copy = below(top, "copy");
    json_t *json;

    expect_fail(tally_description_read(&json, out), FILE, "holds no run");
    expect_ok(tally_launch("sim:ranks=3", describe_and_save, (void *)out));
    expect_read(out);
    expect_read(checkpoint);
    cr_assert(eq(int, remove(below(out, "manifest.json")), 0));
    expect_read(out);
    cr_assert(eq(int, rename(checkpoint, copy), 0));
    expect_read(copy);
    example_remove(top);
}

/* A checkpoint written with format 1 has no copy, so its folder describes it. */
Test(description, a_checkpoint_without_one_is_described_by_its_folder)
{
    const char *top = example_directory(),
               *checkpoint = below(top, "checkpoints/step-000000000001");

    save("self", top, 1, 1);
    expect_ok(tally_file_replace(below(top, "manifest.json"), example_description,
                                 strlen(example_description)));
    expect_read(checkpoint);
    example_remove(top);
}

static tally_status load_other(tally_comm *c, void *out)
{
    uint64_t step, skipped;

    return refused(example_load(c, out, &step, &skipped), TALLY_MISMATCH,
                   "the checkpoint of step 1 belongs to a different run than");
}

Test(description, a_manifest_of_another_run_ends_a_resume)
{
    const char *top = example_directory(), *a = below(top, "a"), *b = below(top, "b");

    expect_ok(tally_launch("sim:ranks=2", describe_and_save, (void *)a));
    expect_ok(tally_launch("sim:ranks=2", describe_and_save, (void *)b));
    cr_assert(eq(u64, load("sim:ranks=2", a), 1));
    cr_assert(eq(int, rename(below(b, "manifest.json"), below(a, "manifest.json")), 0));
    expect_ok(tally_launch("sim:ranks=2", load_other, (void *)a));
    example_remove(top);
}
