/* large_text.c — tokenizes a plain UTF-8 file in parts, without holding it in memory.
 *
 * A part ends after a word if one ends nearby, so a file needs no lines.  No sample spans two
 * parts.  A BPE is learned from the first 16 MiB, and a character vocabulary from all parts. */

#include "data/windows/large_text.h"

#include "base/scalar.h"
#include "data/blocks/hosts.h"
#include "data/io/file.h"
#include "data/text/corpus.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { SEARCH_BYTES = 256, CHECKED_BYTES = 1 << 17, LEARNED_BYTES_MAX = 16 << 20 };

static tally_status probe(void *context, tally_strbuf *out)
{
    const tally_text *o = context;
    const char *const paths[] = {o->file, o->test};
    bool is_plain = true;

    for (size_t i = 0; i < 2 && paths[i] && is_plain; i++) {
        TALLY_SCOPED_STREAM s = {0};

        if (strcmp(paths[i], "-") != 0)
            TALLY_TRY(tally_corpus_open_file(
                &s, paths[i], tally_corpus_encoding(o, i ? TALLY_TEST : TALLY_TRAIN)));
        is_plain = s.size > 0;
    }
    tally_strbuf_add(out, &is_plain, sizeof is_plain);
    return TALLY_OK;
}

tally_status tally_text_is_plain(tally_source *s, bool *is_plain)
{
    const tally_windows *of = s->inner;
    const tally_text *o = s->options;
    const uint64_t settings =
        tally_hash_texts(of[TALLY_TEST].input.stamp + (uint64_t)o->tokens,
                         (const char *[]){o->encoding, o->test_encoding}, 2);
    TALLY_SCOPED_STRBUF answer = {0};

    TALLY_TRY(tally_group_once("plain text 1", TALLY_PER_HOST,
                               tally_input_key(&of->input, settings), probe, s->options,
                               &answer));
    *is_plain = *(const bool *)answer.at;
    return TALLY_OK;
}

/* ---- parts ---- */

/* The first place in text[0..n] at which a part may end. */
static size_t find_cut(const char *text, size_t n)
{
    for (size_t i = 1; i < tally_min(n, SEARCH_BYTES); i++)
        if ((unsigned char)text[i - 1] > ' ' && (unsigned char)text[i] <= ' ') return i;
    for (size_t i = 0; i < tally_min(n, 4); i++)
        if ((text[i] & 0xc0) != 0x80 && text[i] != '\n') return i;
    return tally_min(n, 4);
}

/* Only a reading from the start knows the line of an invalid byte. */
static tally_status check_part(const char *path, tally_encoding e, tally_passage text)
{
    TALLY_SCOPED_STREAM s = {0};
    tally_text_decoder d = {path, e};

    if (tally_encoding_is_undeclared(e) ||
        !tally_text_decoder_check(&d, text.at, text.n, true))
        return TALLY_OK;
    TALLY_TRY(tally_stream_open(&s, path, e));
    while (!s.ended)
        TALLY_TRY(tally_stream_move(&s, s.used));
    return TALLY_FAIL(FILE, "%s has changed while it was read", path);
}

static tally_status read_part(const tally_text_part *p, uint64_t first, uint64_t end,
                              tally_strbuf *buffer, tally_passage *text)
{
    const tally_unit *file = p->windows->input.file;
    const size_t n = tally_min(end + SEARCH_BYTES, file->bytes) - first;
    char *at = tally_strbuf_extend(buffer, n);

    TALLY_TRY(tally_strbuf_status(buffer));
    TALLY_TRY(tally_read_at(file->path, first, at, n));
    const size_t from = first ? find_cut(at, n) : tally_mark_length(at, n);
    const size_t to =
        tally_max(from, end - first + find_cut(at + (end - first), n - (end - first)));

    for (size_t i = 0; i < n && p->options->tokens != TALLY_BY_BYTES;
         i += CHECKED_BYTES)
        if (tally_is_binary(at + tally_min(i, n - tally_min(n, CHECKED_BYTES)),
                            tally_min(n, CHECKED_BYTES)))
            return TALLY_FAIL(
                FORMAT, "%s has binary data after byte %" PRIu64 ", expected text",
                file->path, first + i);
    TALLY_TRY(
        check_part(file->path, p->encoding, (tally_passage){at + from, to - from}));
    *text = (tally_passage){at + from, tally_normalize_newlines(at + from, to - from)};
    return TALLY_OK;
}

static void close_encoder(void *encoder)
{
    tally_encoder_close(encoder);
}

static tally_status build(void *context, size_t unit, void *kept, tally_unit_writer *to)
{
    const tally_text_part *p = context;
    const tally_file_range *range = tally_input_range(&p->windows->input, unit);
    tally_encoder *encoder = kept;
    TALLY_SCOPED_STRBUF buffer = {0};
    TALLY_SCOPED_CORPUS c = {0};
    tally_passage text = {0};

    encoder->tokens = p->tokens;
    TALLY_TRY(read_part(p, range->first, range->end, &buffer, &text));
    TALLY_TRY(tally_corpus_append(&c, encoder, p->windows->input.file->path, text,
                                  unit == 0));
    tally_window_counts counts = {.bytes = c.bytes};

    TALLY_TRY(tally_windows_write(p->windows, p->tokens,
                                  (tally_block_array){c.ids.at, c.ids.n}, c.width, to,
                                  &counts));
    tally_strbuf_add(tally_unit_summary(to), &counts, sizeof counts);
    return TALLY_OK;
}

/* ---- the vocabulary ---- */

/* Appends the length and the bytes of each distinct character of the texts. */
static tally_status pack_characters(const tally_passage *texts, size_t count,
                                    tally_strbuf *to)
{
    __attribute__((cleanup(tally_tokens_close))) tally_tokens t = {0};

    TALLY_TRY(tally_tokens_learn(&t, TALLY_BY_CHARACTERS, 0, texts, count));
    for (uint32_t i = 0; i < t.count; i++) {
        const tally_passage text = tally_token_text(&t, i);

        tally_strbuf_add(to, &(char){(char)text.n}, 1);
        tally_strbuf_add(to, text.at, text.n);
    }
    return TALLY_OK;
}

/* Appends a tally_passage for each of them. */
static void unpack_characters(tally_passage from, tally_strbuf *texts)
{
    for (size_t k = 0; k < from.n; k += 1 + (size_t)from.at[k])
        tally_strbuf_add(texts, &(tally_passage){from.at + k + 1, (size_t)from.at[k]},
                         sizeof from);
}

static tally_status list_characters(void *context, size_t unit, void *kept,
                                    tally_unit_writer *to)
{
    const tally_text_part *p = context;
    const tally_file_range *range = tally_input_range(&p->windows->input, unit);
    TALLY_SCOPED_STRBUF buffer = {0};
    tally_passage text = {0};

    (void)kept;
    TALLY_TRY(read_part(p, range->first, range->end, &buffer, &text));
    return pack_characters(&text, 1, tally_unit_summary(to));
}

static tally_status learn_characters(tally_large_text *t)
{
    TALLY_SCOPED_STRBUF all = {0};
    TALLY_SCOPED_STRBUF own = {0};
    TALLY_SCOPED_GATHERED hosts = {0};

    for (tally_text_part *p = t->of; p < t->of + 3; p++) {
        tally_input *in = &p->windows->input;

        TALLY_TRY(tally_input_prepare(
            in, (tally_store_input){"characters 1", .bytes = in->bytes,
                                    .build = list_characters, .context = p}));
        const tally_store_index *index = tally_store_index_of(in->store);

        for (size_t i = 0; i < index->units; i++)
            unpack_characters(index->unit[i].summary, &all);
    }
    TALLY_TRY(tally_strbuf_status(&all));
    TALLY_TRY(pack_characters(all.at, all.n / sizeof(tally_passage), &own));
    TALLY_TRY(tally_hosts_gather("characters", TALLY_OK, &own, &hosts));
    all.n = 0;
    for (size_t h = 0; h < hosts.count; h++)
        unpack_characters(hosts.of[h], &all);
    TALLY_TRY(tally_strbuf_status(&all));
    return tally_tokens_learn(&t->tokens, TALLY_BY_CHARACTERS, 0, all.at,
                              all.n / sizeof(tally_passage));
}

typedef struct sample {
    const tally_text_part *part;
    uint64_t bytes;
} sample;

static tally_status learn_merges(void *context, tally_strbuf *schema)
{
    const sample *s = context;
    __attribute__((cleanup(tally_tokens_close))) tally_tokens t = {0};
    TALLY_SCOPED_STRBUF buffer = {0};
    tally_passage part[3] = {0};

    TALLY_TRY(read_part(s->part, 0, s->bytes, &buffer, part));
    TALLY_TRY(tally_corpus_find_tokens(&t, s->part->options, NULL, part));
    TALLY_SCOPED char *text = tally_tokens_print(&t);

    if (!text) return TALLY_FAIL(MEMORY, "no memory for the vocabulary");
    tally_strbuf_add_text(schema, text);
    return TALLY_OK;
}

static tally_status find_tokens(tally_large_text *t, const char *schema,
                                uint64_t training_bytes)
{
    const tally_text *o = t->of->options;
    sample s = {t->of, tally_min(training_bytes, LEARNED_BYTES_MAX)};
    const tally_passage none[3] = {0};
    TALLY_SCOPED_STRBUF learned = {0};

    if ((schema && *schema) || o->pretrained || o->bpe || o->tokens == TALLY_BY_BYTES)
        return tally_corpus_find_tokens(&t->tokens, o, schema, none);
    if (o->tokens == TALLY_BY_CHARACTERS) return learn_characters(t);
    TALLY_TRY(tally_group_once(
        "tokenizer of a text 1", TALLY_PER_JOB,
        tally_input_key(&t->of->windows->input, s.bytes << 32 | o->vocabulary),
        learn_merges, &s, &learned));
    return tally_tokens_parse(&t->tokens, learned.at);
}

tally_status tally_large_text_prepare(tally_large_text *t, tally_source *s,
                                      uint64_t unit_bytes)
{
    const tally_text *o = s->options;
    tally_windows *of = s->inner;
    const uint64_t size = of->input.bytes, test = tally_text_test_start(o, size);
    const uint64_t train = test - tally_min((size_t)(o->validate * (double)size), test);
    const uint64_t first[] = {0, train, o->test ? 0 : test},
                   end[] = {train, test, of[TALLY_TEST].input.bytes};
    uint64_t settings;

    /* The end of each part, less than a sample, is left out. */
    unit_bytes = tally_max(unit_bytes, 1024 * of->length);
    for (size_t i = 0; i < 3; i++) {
        t->of[i] = (tally_text_part){o, &t->tokens, &of[i],
                                     tally_corpus_encoding(o, (tally_split)i)};
        tally_ranges_add(&of[i].input.ranges,
                         (tally_file_range){TALLY_BYTE_RANGE, .files.count = 1,
                                            .first = first[i], .end = end[i]},
                         unit_bytes);
    }
    TALLY_TRY(find_tokens(t, s->schema, train));
    TALLY_TRY(tally_tokens_hash(&t->tokens, &settings));
    for (tally_split i = 0; i < 3; i++)
        TALLY_TRY(tally_windows_prepare(
            s, i,
            (tally_store_input){
                "text 2",
                tally_hash_texts(settings + first[i], &t->of[i].encoding.name, 1),
                .bytes = of[i].input.bytes, .build = build,
                .workspace_bytes = sizeof(tally_encoder),
                .close_workspace = close_encoder, .context = &t->of[i]}));
    return TALLY_OK;
}
