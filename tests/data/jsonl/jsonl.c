/* Examples in JSON Lines: what is counted, files as people save them, and packing. */

#include "data/blocks/store.h"
#include "data/loader.h"
#include "data/rows/objects.h"
#include "data/scratch.h"
#include "data/source.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

TestSuite(jsonl, .init = scratch_open, .fini = scratch_close);

/* With 259 tokens there are no merges, so a token is a byte. */
static tally_status open_bytes(tally_source *s, const void *bytes, size_t n,
                               const char *options)
{
    char spec[4400];

    scratch_write("rows", bytes, n);
    snprintf(spec, sizeof spec, "jsonl:train=%s,vocabulary=259%s", scratch_path("rows"),
             options);
    return tally_source_open(s, spec);
}

static tally_status open_text(tally_source *s, const char *text, const char *options)
{
    return open_bytes(s, text, strlen(text), options);
}

static void expect_marked(const char *line, const char *options, const char *marked)
{
    tally_source s;

    expect_ok(open_text(&s, line, options));
    cr_assert_str_eq(strchr(tally_sequences_of(&s)->preview, '\n') + 1, marked);
    tally_source_close(&s);
}

Test(jsonl, counts_answers_where_there_are_any)
{
    expect_marked("{\"text\": \"abc\", \"id\": 1}", "", "a«bc<|endoftext|>»\n");
    expect_marked("{\"text\": \"abc<|endoftext|>\"}", "", "a«bc<|endoftext|>»\n");
    expect_marked("{\"prompt\": \"q\", \"completion\": \"a\"}", "",
                  "q«a<|endoftext|>»\n");
    expect_marked("{\"prompt\": \"q\", \"completion\": \"a\"}", ",template=roles",
                  "User: q\n\nAssistant:« a<|endoftext|>»\n");
    expect_marked(
        "{\"instruction\": \"i\", \"input\": \"x\", \"output\": \"o\"}", "",
        "Below is an instruction that describes a task, paired with an input that "
        "provides further context. Write a response that appropriately completes the "
        "request.\n\n### Instruction:\ni\n\n### Input:\nx\n\n### Response:«o<|endoftext|>»\n");
    expect_marked(
        "{\"messages\": [{\"role\": \"user\", \"content\": \"q\"}, {\"role\": \"assistant\", \"content\": \"a\"},"
        " {\"role\": \"assistant\", \"content\": \"b\", \"weight\": 0}, {\"role\": \"assistant\", \"content\": \"c\"},"
        " {\"role\": \"user\", \"content\": \"r\"}]}",
        "",
        "<|im_start|>user\nq<|im_end|>\n<|im_start|>assistant\n«a<|im_end|>»\n"
        "<|im_start|>assistant\nb<|im_end|>\n<|im_start|>assistant\n«c<|im_end|>»\n");
}

Test(jsonl, takes_the_system_key_and_boolean_weights)
{
    static const char marked[] =
        "<|im_start|>system\ns<|im_end|>\n<|im_start|>assistant\n«a<|im_end|>»\n";
    tally_source s;

    expect_marked("{\"system\": \"s\", \"messages\": [{\"role\": \"assistant\", "
                  "\"content\": \"a\", \"weight\": true}]}",
                  "", marked);
    expect_marked("{\"system\": \"s\", \"conversations\": [{\"from\": \"system\", "
                  "\"value\": \"s\"}, {\"from\": \"gpt\", \"value\": \"a\"}]}",
                  "", marked);
    cr_assert_eq(open_text(&s,
                           "{\"messages\": [{\"role\": \"assistant\", "
                           "\"content\": \"a\", \"weight\": 0.5}]}",
                           ""),
                 TALLY_UNSUPPORTED);
}

Test(jsonl, reads_files_as_people_save_them)
{
    static const char clean[] = "{\"text\": \"a{\\\"\"}\n{\"text\": \"b\\\\\"}\n";
    static const char *const others[] = {
        "\xef\xbb\xbf{\"text\": \"a{\\\"\"}\r\n\r\n \n\xef\xbb\xbf{\"text\": \"b\\\\\", \"n\": 1e99}",
        "[\n{\n \"text\": \"a{\\\"\"\n},\n{\"prompt\": null, \"text\": \"b\\\\\"}\n]\n"};
    uint8_t packed[4096];
    tally_source s;

    expect_ok(open_text(&s, clean, ""));
    const uint64_t hash = s.hash;
    tally_source_close(&s);
    for (size_t i = 0; i < 3; i++) {
        expect_ok(i < 2 ? open_text(&s, others[i], "")
                        : open_bytes(&s, packed,
                                     scratch_pack(clean, strlen(clean), packed), ""));
        cr_assert(s.hash == hash && s.train_count == 2);
        tally_source_close(&s);
    }
    expect_ok(open_text(&s, "{\"text\": \"a{\\\"\"}\n{\"text\": \"c\\\\\"}\n", ""));
    cr_assert(s.hash != hash);
    tally_source_close(&s);
}

#define ASK       "{\"role\": \"user\", \"content\": \"q\"}"
#define SAY(text) "{\"role\": \"assistant\", \"content\": \"" text "\"}"
#define CHAT(text)                                                                     \
    "<|im_start|>user\nq<|im_end|>\n<|im_start|>assistant\n«" text "<|im_end|>"

Test(jsonl, honors_the_keys_that_it_can)
{
    expect_marked(
        "{\"messages\": [" ASK ", {\"role\": \"assistant\", \"content\": [{\"type\": "
        "\"text\", \"text\": \"a\"}, {\"type\": \"text\", \"text\": \"b\"}]}], "
        "\"tools\": \"[]\", \"label\": true, \"id\": 123456789012345678901234567890}",
        "", CHAT("ab") "»\n");
    expect_marked("{\"prompt\": [" ASK "], \"completion\": \"a\"}", "",
                  CHAT("a") "»\n");
    expect_marked("{\"system\": \"s\", \"prompt\": \"q\", \"completion\": \"a\"}", "",
                  "s\n\nq«a<|endoftext|>»\n");
    expect_marked("{\"text\": \"abc\", \"label\": 0}", "", "a«bc<|endoftext|>»\n");
    expect_marked("{\"messages\": [" ASK ", " SAY("a") "]}", ",mask=turn",
                  CHAT("a") "\n»\n");
    expect_marked("{\"prompt\": \"qr\", \"completion\": \"a\"}", ",mask=all",
                  "q«ra<|endoftext|>»\n");
}

Test(jsonl, refuses_the_keys_that_it_cannot_honor)
{
    static const char *const keys[][2] = {
        {"label",             "false"           },
        {"label",             "0"               },
        {"kto_tag",           "\"False\""       },
        {"images",            "[\"a.png\"]"     },
        {"weight",            "0.5"             },
        {"history",           "[[\"a\", \"b\"]]"},
        {"context",           "\"c\""           },
        {"labels",            "[true]"          },
        {"rejected_response", "\"r\""           }
    };
    char line[256], option[64];
    tally_source s;

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        snprintf(line, sizeof line,
                 "{\"prompt\": \"q\", \"completion\": \"a\", \"%s\": %s}", keys[i][0],
                 keys[i][1]);
        snprintf(option, sizeof option, "--data.ignore %s", keys[i][0]);
        expect_fail(open_text(&s, line, ""), UNSUPPORTED, option);
        snprintf(option, sizeof option, ",ignore=%s", keys[i][0]);
        expect_marked(line, option, "q«a<|endoftext|>»\n");
    }
}

Test(jsonl, maps_columns)
{
    static const char line[] =
        "{\"question\": \"q\", \"answer\": \"a\", \"messages\": []}";
    tally_source s;

    expect_marked(line, ",columns=prompt=question+completion=answer",
                  "q«a<|endoftext|>»\n");
    expect_marked("{\"chosen\": [" ASK ", " SAY("a") "], \"rejected\": [" ASK
                                                     ", " SAY("b") "]}",
                  ",columns=messages=chosen", CHAT("a") "»\n");
    expect_marked("{\"turns\": [{\"who\": \"user\", \"says\": \"q\"}, " SAY("a") "]}",
                  ",columns=messages=turns+role=who+content=says", CHAT("a") "»\n");
    expect_fail(open_text(&s, line, ",columns=question=prompt"), OPTION,
                "prompt=question");
    expect_fail(open_text(&s, line, ",columns=text=body"), FORMAT,
                "no column \"body\"");
    expect_fail(open_text(&s, line, ",columns=text=answer+system=rules"), OPTION,
                "no column \"rules\"");
}

Test(jsonl, reads_preference_pairs_in_every_layout)
{
    static const char *const layouts[] = {
        "{\"prompt\": [" ASK
        "], \"chosen\": [" SAY("a") "], \"rejected\": [" SAY("b") "]}",
        "{\"prompt\": \"q\", \"chosen\": [" ASK ", " SAY("a") "], \"rejected\": [" ASK
                                                              ", " SAY("b") "]}",
        "{\"messages\": [" ASK "], \"chosen\": " SAY("a") ", \"rejected\": \"b\"}"};
    uint64_t hash = 0;
    tally_source s;

    for (size_t i = 0; i < sizeof layouts / sizeof *layouts; i++) {
        expect_ok(open_text(&s, layouts[i], ""));
        cr_assert(strstr(tally_sequences_of(&s)->preview, CHAT("b")) != NULL);
        cr_assert(s.train_count == 1 && (i == 0 || s.hash == hash));
        cr_assert(tally_sequences_counted(&s, TALLY_TRAIN, &(uint64_t){0}, 1) == 1);
        hash = s.hash;
        tally_source_close(&s);
    }
    expect_ok(
        open_text(&s, "{\"chosen\": \"It is é\", \"rejected\": \"It is è\"}", ""));
    cr_assert(strstr(tally_sequences_of(&s)->preview, "It is« è<|endoftext|>»") !=
              NULL);
    tally_source_close(&s);
    expect_fail(
        open_text(&s, "{\"question\": \"q\", \"chosen\": \"a\", \"rejected\": \"b\"}",
                  ""),
        FORMAT, "prompt=question");
    expect_fail(
        open_text(&s, "{\"chosen\": \"qa\", \"rejected\": \"qb\"}\n{\"text\": \"ab\"}",
                  ""),
        FORMAT, "rows:2: this example lacks");
}

/* The template writes no tags around a question, but has only the literals of ChatML. */
Test(jsonl, renders_a_guessed_template_by_its_format)
{
    static const char line[] =
        "{\"messages\": [" ASK ", " SAY("a") "], \"label\": false}";
    char spec[4400];
    tally_source s;

    expect_ok(open_text(&s, line, ",ignore=label"));
    json_auto_t *schema = json_loads(s.schema, 0, NULL);

    tally_source_close(&s);
    json_object_set_new(schema, "chat_is_guessed", json_true());
    json_object_set_new(schema, "chat", json_string("model"));
    json_object_set_new(
        json_object_get(schema, "settings"), "chat_template",
        json_string("{% for m in messages %}{% if m.role == 'user' %}{{ m.content }}"
                    "{% else %}<|im_start|>{{ m.content }}<|im_end|>{% endif %}"
                    "{% endfor %}"));
    char *text = json_dumps(schema, JSON_COMPACT);

    snprintf(spec, sizeof spec, "jsonl:train=%s,ignore=label", scratch_path("rows"));
    expect_ok(tally_source_open_as(&s, spec, text));
    cr_assert_str_eq(strchr(tally_sequences_of(&s)->preview, '\n') + 1,
                     CHAT("a") "»\n");
    json_auto_t *kept = json_loads(s.schema, 0, NULL);

    cr_assert(json_equal(kept, schema), "%s", s.schema);
    tally_source_close(&s);
    free(text);
}

#define GOOD "{\"text\": \"abc\"}\n\n"

Test(jsonl, validates_on_the_validation_files_of_a_folder)
{
    char spec[4400];
    tally_source s;

    scratch_write("train.jsonl", GOOD, strlen(GOOD));
    scratch_write("validation.jsonl", GOOD, strlen(GOOD));
    snprintf(spec, sizeof spec, "jsonl:train=%s", scratch_path(""));
    expect_ok(tally_source_open(&s, spec));
    cr_assert(s.validate_count == 1 && s.test_count == 0);
    tally_source_close(&s);
}

Test(jsonl, names_a_bad_line)
{
    tally_source s;

    expect_fail(open_text(&s, GOOD "{\"text\": \"abc\n" GOOD, ""), FORMAT,
                "rows:3: invalid JSON");
    expect_fail(open_text(&s, GOOD "{\"text\": \"abc\"\n" GOOD, ""), FORMAT,
                "rows:3: invalid JSON");
    expect_fail(open_text(&s, GOOD "{\"text\": \"\xe9\"}", ""), FORMAT,
                "--data.encoding");
    expect_fail(open_text(&s, GOOD "abc", ""), FORMAT,
                "rows:3: expected a JSON object");
    expect_fail(open_text(&s, GOOD "{\"text\": 1}", ""), FORMAT,
                "rows:3: \"text\" is not a string");
    expect_fail(open_text(&s, GOOD "{\"question\": \"q\"}", ""), FORMAT,
                "found \"question\"");
    expect_fail(open_text(&s, GOOD "{\"messages\": [{\"role\": \"bot\"}]}", ""), FORMAT,
                "rows:3: unknown role \"bot\"");
    expect_fail(open_text(&s, GOOD "{\"messages\": [], \"tools\": [1]}", ""),
                UNSUPPORTED, "rows:3: \"tools\"");
    expect_fail(open_text(&s, "[" GOOD, ""), FORMAT, "ends inside its array");
    expect_fail(open_text(&s, "\n", ""), FORMAT, "has no examples");
    expect_fail(open_text(&s, GOOD, ",template=llama3"), OPTION, "<|eot_id|>");
    expect_fail(open_text(&s, GOOD, ",template=other"), OPTION,
                "expected model, chatml");
}

Test(jsonl, refuses_an_example_beyond_the_limit)
{
    char *text = malloc(TALLY_RECORD_BYTES_MOST + 2);
    tally_source s;

    memset(text, ' ', TALLY_RECORD_BYTES_MOST + 2);
    *text = '{';
    expect_fail(open_bytes(&s, text, TALLY_RECORD_BYTES_MOST + 2, ""), FORMAT,
                "over 16 MiB");
    free(text);
}

Test(jsonl, counts_truncated_examples_aloud)
{
    static const char rows[] =
        "{\"text\": \"abc\"}\n{\"text\": \"abcdefg\"}\n{\"text\": \"\"}\n"
        "{\"prompt\": \"abcd\", \"completion\": \"e\"}\n";
    tally_source s;

    expect_ok(open_text(&s, rows, ",length=4,truncate=true"));
    cr_assert(s.train_count == 2 && tally_sequences_of(&s)->longest == 4);
    cr_assert(
        strstr(
            s.note,
            "2 of 4 training examples are truncated at length=4 (the longest has 8 tokens), and 1 of those dropped") !=
            NULL,
        "%s", s.note);
    cr_assert(strstr(s.note, "1 of 4 training examples has no text or answer") != NULL);
    tally_source_close(&s);
}

Test(jsonl, a_long_text_continues_unless_a_stored_run_cut_it)
{
    static const char row[] = "{\"text\": \"abcdefg\"}\n";
    char spec[4400];
    tally_source s, resumed;

    snprintf(spec, sizeof spec, "jsonl:train=%s,length=4", scratch_path("rows"));
    for (int cuts = 0; cuts < 2; cuts++) {
        expect_ok(open_text(&s, row, cuts ? ",length=4,truncate=true" : ",length=4"));
        cr_assert(eq(sz, s.train_count, cuts ? 1 : 3));
        cr_assert(tally_sequences_counted(&s, TALLY_TRAIN, (uint64_t[]){0, 1, 2},
                                          s.train_count) == (cuts ? 3 : 7));
        expect_ok(tally_source_open_as(&resumed, spec, s.schema));
        cr_assert(eq(u64, resumed.hash, s.hash));
        tally_source_close(&resumed);
        tally_source_close(&s);
    }
}

/* ---- packing ---- */

/* Rows 3, 5, 2 and 4; counted tokens 2, 3, 2 and 1. */
static const char four[] =
    "{\"prompt\": \"ab\", \"completion\": \"c\"}\n{\"prompt\": \"abc\", \"completion\": \"de\"}\n"
    "{\"text\": \"ab\"}\n{\"prompt\": \"abcd\", \"completion\": \"\"}\n";
static const uint64_t order[] = {0, 1, 2, 3};

/* "0120" for the positions of each micro-batch, separated by |; a counted row is a letter. */
static const char *describe(tally_loader *l, tally_samples s, size_t parts)
{
    static char text[128];
    tally_batch b = {0};
    size_t n = 0;

    expect_ok(tally_loader_begin(l, s, parts));
    for (size_t i = 0; !b.is_last; i++) {
        expect_ok(tally_loader_load(l, s, i, true, &b));
        for (size_t k = 0; k < b.samples.count; k++) {
            text[n++] = (char)((b.label[k] == TALLY_NOT_COUNTED ? '0' : 'a') +
                               (int)b.position[k]);
            if (k + 1 < b.samples.count && b.position[k + 1] > 0 && b.label[k] >= 0)
                cr_assert(b.label[k] == (int32_t)b.x[k + 1]);
        }
        text[n++] = b.is_last ? '\0' : '|';
    }
    return text;
}

/* A peer with 4 examples, 24 counted tokens and 16 micro-batches. */
static tally_status add_peer(void *context, double *v, size_t n)
{
    size_t *level = context;

    v[0] += 4;
    v[1] += 24;
    for (size_t i = 2; i < n; i++)
        v[i] += 16 > (*level)++;
    return TALLY_OK;
}

Test(jsonl, packs_examples_without_padding)
{
    tally_samples request = {.rows = order, .count = 4, .weight = 0.25};
    tally_source s;
    tally_loader l;
    tally_batch b;

    expect_ok(open_text(&s, four, ",micro_batch=10"));
    expect_ok(tally_loader_open(&l, &s, 4));
    cr_assert_str_eq(describe(&l, request, 1), "0bc01cde|ab012d");
    cr_assert(fabs(l.packing.weight - 1.0 / 8) < 1e-15);
    cr_assert_str_eq(describe(&l, request, 4), "0bc|01cde|ab|012d");
    expect_ok(tally_loader_load(&l, request, 1, true, &b));
    cr_assert(b.samples.count == 5 && b.counted == 3 && b.samples.rows[0] == 4);

    request.weight = 1.0 / 8;
    request.peers = &(tally_peers){.sum = add_peer, .context = &(size_t){0}};
    cr_assert_str_eq(describe(&l, request, 1), "0bc01cde|ab012d||||||||||||||");
    cr_assert(fabs(l.packing.weight - 1.0 / 32) < 1e-15);
    tally_loader_close(&l);
    tally_source_close(&s);
}
