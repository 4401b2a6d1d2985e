/* record.c — packed names, the digests of files, and the name of a changed file. */

#include "data/files/checksums.h"
#include "data/files/digest.h"
#include "data/files/names.h"
#include "data/rows/files.h"
#include "data/scratch.h"
#include "support/expect.h"

#include <criterion/criterion.h>

#include <stdio.h>
#include <string.h>

TestSuite(file_record, .init = scratch_open, .fini = scratch_close);

/* Returns the length of the JSON text. */
static size_t expect_round_trip(const tally_strbuf *names)
{
    json_auto_t *packed = tally_names_pack(tally_strbuf_text(names));
    TALLY_SCOPED_STRBUF again = {0};

    expect_ok(tally_names_unpack(packed, &again));
    cr_assert(again.n == names->n && memcmp(again.at, names->at, names->n) == 0);
    return json_dumpb(packed, NULL, 0, JSON_ENCODE_ANY);
}

Test(file_record, a_hundred_thousand_numbered_names_are_small)
{
    TALLY_SCOPED_STRBUF names = {0};
    char name[64];

    for (int i = 0; i < 100000; i++)
        tally_strbuf_add(&names, name,
                         (size_t)sprintf(name, "data/train-%d-of-100000.parquet", i) +
                             1);
    cr_assert_lt(expect_round_trip(&names), 64000);
}

Test(file_record, names_of_any_bytes_survive_packing)
{
    TALLY_SCOPED_STRBUF names = {0};
    uint32_t state = 1;

    for (int i = 0; i < 3000; i++) {
        state = state * 1664525 + 1013904223;
        tally_strbuf_add(&names, &"\0ab/\xff\xc3zz"[state >> 29], 1);
        if (state >> 29 == 0) expect_round_trip(&names);
    }
}

Test(file_record, damaged_names_are_refused)
{
    static const char *const texts[] = {"\"\"", "\"eJw\"", "\"!\"", "[1]", "{}"};

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        json_auto_t *json = json_loads(texts[i], JSON_DECODE_ANY, NULL);
        TALLY_SCOPED_STRBUF names = {0};

        expect_fail(tally_names_unpack(json, &names), FORMAT, "damaged");
    }
}

Test(file_record, a_digest_covers_a_file_that_fits_and_the_ends_of_another)
{
    static char bytes[600001];
    static const size_t places[] = {0, 200000, 200001, 400001, 600000};

    scratch_write("a", bytes, sizeof bytes);
    const uint64_t whole = tally_file_digest(scratch_path("a"), sizeof bytes, 1 << 20);
    const uint64_t ends = tally_file_digest(scratch_path("a"), sizeof bytes, 4096);

    for (size_t i = 0; i < 5; i++) {
        bytes[places[i]] = 1;
        scratch_write("a", bytes, sizeof bytes);
        bytes[places[i]] = 0;
        cr_assert_neq(tally_file_digest(scratch_path("a"), sizeof bytes, 1 << 20),
                      whole);
        cr_assert_eq(tally_file_digest(scratch_path("a"), sizeof bytes, 4096) != ends,
                     i == 0 || i == 4);
    }
}

static json_t *list_and_print(tally_file_record *r)
{
    tally_example_files files;
    char folder[4096];
    json_t *sets;

    snprintf(folder, sizeof folder, "%s", scratch_path(""));
    tally_file_record_clear(r);
    tally_file_record_set(r);
    expect_ok(tally_example_files_find(&files, (const char *[3]){folder}));
    tally_file_record_set(NULL);
    tally_example_files_close(&files);
    expect_ok(tally_file_record_print(r, &sets));
    return sets;
}

static void expect_change(tally_file_record *r, const char *words)
{
    json_auto_t *sets = list_and_print(r);
    char sentence[TALLY_FILE_MESSAGE_MAX];

    cr_assert_eq(tally_file_record_find_change(r, sets, false, sentence),
                 words != NULL);
    if (words) cr_assert_not_null(strstr(sentence, words), "%s", sentence);
}

Test(file_record, the_sums_of_a_group_name_its_changed_file)
{
    tally_file_record r = {.is_kept = true};
    char name[32];

    for (int i = 0; i < 1000; i++) {
        sprintf(name, "part-%d.csv", i);
        scratch_write(name, "1,2\n", 4);
    }
    r.stored = list_and_print(&r);
    expect_change(&r, NULL);
    scratch_write("part-997.csv", "1,3\n", 4);
    expect_change(&r, "part-997.csv has changed");
    scratch_write("part-994.csv", "1,4\n", 4);
    expect_change(&r, "part-999.csv have changed");
    tally_file_record_clear(&r);
    json_decref(r.stored);
}
