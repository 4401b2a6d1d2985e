#include "data/text/text.h"

#include "tally/model.h"

#include "data/scratch.h"
#include "data/source.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

TestSuite(text, .init = scratch_open, .fini = scratch_close);

static void write_text(const char *name, const char *text)
{
    scratch_write(name, text, strlen(text));
}

/* "text:file=.../NAME" and more. */
static tally_status opened(tally_source *s, const char *name, const char *more)
{
    char spec[4096];

    snprintf(spec, sizeof spec, "text:file=%s%s", scratch_path(name), more);
    return tally_source_open(s, spec);
}

static void expect_row(const tally_source *s, tally_split split, uint64_t row,
                       const char *tokens)
{
    tally_real x[16];
    int32_t label[16];

    cr_assert(s->features <= 16);
    expect_ok(s->ops->fetch(s, split, &row, 1, x, label));
    for (size_t i = 0; i < s->features; i++) {
        cr_assert(eq(int, (int)x[i], tokens[i] - 'a'));
        cr_assert(eq(int, label[i], tokens[i + 1] - 'a'));
    }
}

/* Nine tenths are the training set, the last is the test set; no sample spans both. */
Test(text, samples_are_consecutive_and_labels_are_the_next_tokens)
{
    tally_source s;

    write_text("t", "abcdefghijabcdefghijabcdefghijabcdefghij"); /* 36 + 4 */
    expect_ok(opened(&s, "t", ",length=3"));
    cr_assert(eq(sz, s.features, 3));
    cr_assert(eq(sz, s.labels, 3));
    cr_assert(eq(sz, s.classes, 10));
    cr_assert(eq(sz, s.train_count, 11));
    cr_assert(eq(sz, s.test_count, 1));
    expect_row(&s, TALLY_TRAIN, 0, "abcd");
    expect_row(&s, TALLY_TRAIN, 10, "abcd");
    expect_row(&s, TALLY_TEST, 0, "ghij");
    cr_assert(s.label_bytes[TALLY_TEST] == 1);
    expect_fail(s.ops->fetch(&s, TALLY_TEST, &(uint64_t){1}, 1, NULL, NULL), OPTION,
                "sample 1 is out of range");
    tally_source_close(&s);
}

Test(text, overlapping_samples_cannot_be_held_out)
{
    tally_source s;
    tally_sampler p;

    write_text("t", "abcdefghijabcdefghijabcdefghijabcdefghij");
    expect_ok(opened(&s, "t", ",length=3,stride=1"));
    cr_assert(eq(sz, s.train_count, 33));
    expect_row(&s, TALLY_TRAIN, 1, "bcde");
    expect_row(&s, TALLY_TRAIN, 32, "cdef");
    expect_fail(tally_sampler_open(&p, &s, 1, 4, 4, 1), OPTION, "--data.validate");
    tally_source_close(&s);
    expect_ok(opened(&s, "t", ",length=3,stride=1,validate=0.1"));
    cr_assert(eq(sz, s.train_count, 29));
    cr_assert(eq(sz, s.validate_count, 1));
    expect_row(&s, TALLY_VALIDATE, 0, "cdef");
    tally_source_close(&s);
}

/* ---- encodings and line ends ---- */

static const char clean[] = "Wo sind wir?\nIn Köln, im Café: dort drüben.\nUnd du?\n";

static uint64_t hash_of(const char *name, const char *more, char note[1024])
{
    tally_source s;

    expect_ok(opened(&s, name, more));
    uint64_t hash = s.hash;
    if (note) memcpy(note, s.note, 1024);
    tally_source_close(&s);
    return hash;
}

/* to <- clean with \r\n or \n, as units of `width` bytes; width 1: windows-1252.  Returns
 * its length. */
static size_t save(char *to, const char *mark, size_t width, bool turned, bool dos)
{
    size_t n = 0;

    for (; mark[n]; n++)
        to[n] = mark[n];
    for (const char *p = clean; *p; p++) {
        unsigned code = (unsigned char)*p;

        if (code >= 0xc0) code = (code & 0x1f) << 6 | (*++p & 0x3f);
        for (int again = dos && code == '\n'; again >= 0; again--) {
            unsigned unit = again ? '\r' : code;

            if (width == 1) to[n++] = (char)unit;
            if (width == 2) {
                to[n++] = (char)(turned ? unit >> 8 : unit);
                to[n++] = (char)(turned ? unit : unit >> 8);
            }
        }
    }
    return n;
}

Test(text, reads_the_same_whatever_it_was_saved_as)
{
    char room[512];

    write_text("clean", clean);
    uint64_t hash = hash_of("clean", ",length=3", NULL);
    snprintf(room, sizeof room, "\xef\xbb\xbf%s", clean);
    write_text("mark", room);
    cr_assert(eq(u64, hash_of("mark", ",length=3", NULL), hash));
    for (int i = 0; i < 4; i++) {
        bool turned = i / 2;
        size_t n = save(room, turned ? "\xfe\xff" : "\xff\xfe", 2, turned, i % 2);

        scratch_write("wide", room, n);
        cr_assert(eq(u64, hash_of("wide", ",length=3", NULL), hash));
    }
    scratch_write("old", room, save(room, "", 1, false, true));
    cr_assert(eq(u64, hash_of("old", ",length=3,encoding=windows-1252", NULL), hash));
    uint8_t packed[4096];
    scratch_write("packed", packed, scratch_pack(clean, sizeof clean - 1, packed));
    cr_assert(eq(u64, hash_of("packed", ",length=3", NULL), hash));
}

Test(text, reports_invalid_input)
{
    char room[512];
    tally_source s;

    scratch_write("old", room, save(room, "", 1, false, false));
    expect_fail(opened(&s, "old", ",length=3"), FORMAT, "--data.encoding windows-1252");
    hash_of("old", ",length=3,tokens=bytes", NULL);
    write_text("short", "abc");
    expect_fail(opened(&s, "short", ""), FORMAT, "use --data.length");
    write_text("empty", "");
    expect_fail(opened(&s, "empty", ""), FORMAT, "empty");
    expect_fail(opened(&s, "nowhere", ""), FILE, "nowhere");
    expect_fail(tally_source_open(&s, "text"), OPTION, "file is required");
    expect_fail(opened(&s, "old", ",vocabulary=300"), OPTION,
                "requires --data.tokenizer bpe");
    expect_fail(opened(&s, "old", ",tokens=bpe,vocabulary=100"), OPTION,
                "256 byte tokens");
    scratch_write("array", "\x93NUMPY\x01\x00", 8);
    expect_fail(opened(&s, "array", ""), FORMAT, "expected text");
}

/* ---- a run's vocabulary ---- */

Test(text, uses_the_vocabulary_of_the_resumed_run)
{
    tally_source s, other;
    char spec[4096];

    write_text("t", "abcdefghijabcdefghijabcdefghijabcdefghij");
    write_text("u", "jjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjj");
    write_text("v", "jjjjjjjjjjjjjjjjjjjjjjjjjjjjjjxjjjjjjjjjjjj");
    expect_ok(opened(&s, "t", ",length=3"));
    snprintf(spec, sizeof spec, "text:file=%s,length=3", scratch_path("u"));
    expect_ok(tally_source_open_as(&other, spec, s.schema));
    cr_assert(eq(sz, other.classes, 10));
    expect_row(&other, TALLY_TRAIN, 0, "jjjj");
    tally_source_close(&other);
    snprintf(spec, sizeof spec, "text:file=%s,length=3", scratch_path("v"));
    expect_fail(tally_source_open_as(&other, spec, s.schema), FORMAT,
                "\"x\" is not among the 10 characters");
    tally_source_close(&s);
}

Test(text, sequence_length_follows_the_model)
{
    char fit[256];

    expect_ok(tally_text_fit("text:file=a", &tally_model_family, "transformer", 32, fit,
                             sizeof fit));
    cr_assert(strstr(fit, ",length=32") != NULL);
    cr_assert(strstr(fit, "text:file=a,") == fit);
    expect_ok(tally_text_fit("text:file=a,length=8", &tally_model_family, "transformer",
                             32, fit, sizeof fit));
    cr_assert(strstr(fit, ",length=8") != NULL);
    expect_ok(tally_text_fit("digits", &tally_model_family, "transformer", 32, fit,
                             sizeof fit));
    cr_assert(eq(str, fit, "digits"));
    expect_fail(
        tally_text_fit("text:file=a", &tally_model_family, "transformer", 32, fit, 16),
        MEMORY, "");
}
