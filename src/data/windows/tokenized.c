/* tokenized.c — files of token IDs for language modeling, as nanoGPT and llm.c prepare them.
 *
 * The files are read where they lie, and the block store keeps only their checksums, unless it groups
 * small ones or they are int64.  No sample spans two files.
 * Without a tokenizer the schema is {"tokens": "ids", "count": 50257}. */

#include "base/scalar.h"
#include "base/text.h"
#include "data/blocks/group.h"
#include "data/blocks/replay.h"
#include "data/holdout.h"
#include "data/io/file.h"
#include "data/note.h"
#include "data/source.h"
#include "data/windows/token_file.h"
#include "data/windows/windows.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct tokenized {
    char *train, *test, *validation, *tokenizer, *pretrained;
    uint64_t vocabulary, length, stride;
    int dtype; /* a token has 2^dtype bytes; 0: they are detected */
} tokenized;

static const tally_option options[] = {
    TALLY_OPTION(
        TEXT, tokenized, train, NULL, NULL,
        "the training tokens: a .bin file, a pattern with *, or a folder of splits; required"),
    TALLY_OPTION(TEXT, tokenized, test, NULL, NULL,
                 "the test tokens; default: those of a folder"),
    TALLY_OPTION(TEXT, tokenized, validation, NULL, NULL,
                 "the validation tokens; default: those of a folder"),
    TALLY_OPTION(
        TEXT, tokenized, tokenizer, NULL, NULL,
        "the tokenizer that made the files, for the run to store: tokenizer.json or its folder"),
    TALLY_OPTION(
        TEXT, tokenized, pretrained, NULL, NULL,
        "folder of a pretrained model whose tokenizer made them; default: that of --model"),
    TALLY_OPTION(COUNT, tokenized, vocabulary, "0", "[0, 4194304]",
                 "vocabulary size without a tokenizer; 0: the largest token + 1"),
    TALLY_OPTION(CHOICE, tokenized, dtype, "auto", "auto|uint16|uint32|int64",
                 "type of the tokens in a file without a header"),
    TALLY_OPTION(COUNT, tokenized, length, "0", "[0, 1000000]",
                 "sequence length in tokens; 0: the model's context length, or 64"),
    TALLY_OPTION(COUNT, tokenized, stride, "0", "[0, 1000000]",
                 "tokens between the starts of training sequences; 0: length"),
    TALLY_END,
};

typedef struct split_files {
    const tokenized *options;
    const tally_tokens *tokens;
    tally_windows *windows;
    tally_strbuf layouts; /* tally_token_file */
} split_files;

typedef struct token_data {
    tally_windows of[3]; /* first: see data/windows/windows.h */
    split_files split[3];
    tally_example_files files;
    tally_tokens tokens; /* empty without a tokenizer */
} token_data;

static const char *type_name(uint64_t width)
{
    return width == 2 ? "uint16" : width == 4 ? "uint32" : "int64";
}

static tally_status read_layouts(void *context, tally_strbuf *out)
{
    const split_files *p = context;
    const tally_file_list *files = p->windows->input.files;
    tally_token_file layout = {0};

    for (size_t i = 0; i < files->count; i++) {
        const uint64_t before = layout.width;

        TALLY_TRY(tally_token_file_read(
            &layout, files->path[i],
            p->options->dtype ? (size_t)1 << p->options->dtype : 0));
        if (i && layout.width != before)
            return TALLY_FAIL(
                FORMAT,
                "%s has %s tokens, unlike %s; convert it, or name the type of all with --data.dtype",
                files->path[i], type_name(layout.width), *files->path);
        tally_strbuf_add(out, &layout, sizeof layout);
    }
    return TALLY_OK;
}

/* A placeholder of --sync has no header, so the layouts are replayed however small the files are. */
static uint64_t layouts_key(const split_files *p)
{
    const tally_input *in = &p->windows->input;
    const uint64_t settings = 2 * (uint64_t)p->options->dtype;

    return tally_replay_is_active()
               ? XXH3_64bits_withSeed(&settings, sizeof settings, in->stamp) | 1
               : tally_input_key(in, settings);
}

/* A range ends where the first sample of the next one starts. */
static void divide_file(tally_windows *w, size_t file, tally_token_file layout,
                        uint64_t unit_bytes)
{
    const uint64_t step = w->stride * layout.width, size = w->input.file[file].bytes;
    const uint64_t bytes = tally_divide_up(unit_bytes, step) * step;

    for (uint64_t first = layout.offset; first < size; first += bytes)
        tally_ranges_add(&w->input.ranges,
                         (tally_file_range){TALLY_BYTE_RANGE, .files.first = file,
                                            .files.count = 1, .first = first,
                                            .end = tally_min(first + bytes, size)},
                         bytes);
}

/* int64 becomes uint32, in place.  What does not fit is outside every vocabulary. */
static void narrow(void *tokens, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const uint32_t token = (uint32_t)tally_min(
            tally_unsigned_at((const uint8_t *)tokens + 8 * i, 8, true), UINT32_MAX);

        memcpy((char *)tokens + 4 * i, &token, sizeof token);
    }
}

/* Writes the samples that start in bytes [first, end) of a file. */
static tally_status write_tokens(const split_files *p, const tally_unit *file,
                                 tally_span bytes, bool in_place, tally_unit_writer *to,
                                 tally_window_counts *counts)
{
    const tally_windows *w = p->windows;
    const size_t width = ((const tally_token_file *)p->layouts.at)->width;
    const size_t n =
        tally_min(bytes.count + w->length * width, file->bytes - bytes.first);
    TALLY_SCOPED void *tokens = tally_allocate(n + 1, 1);

    if (!tokens) return TALLY_FAIL(MEMORY, "no memory for %zu bytes of tokens", n);
    TALLY_TRY(tally_read_at(file->path, bytes.first, tokens, n));
    const bool is_narrowed = width == 8;
    const tally_block_array array = {tokens, is_narrowed ? n / 2 : n,
                                     in_place && !is_narrowed, bytes.first};

    if (is_narrowed) narrow(tokens, n / width);
    TALLY_TRY(
        tally_windows_write(w, p->tokens, array, tally_min(width, 4), to, counts));
    counts->tokens = bytes.count / width;
    return TALLY_OK;
}

static tally_status build(void *context, size_t unit, void *workspace,
                          tally_unit_writer *to)
{
    const split_files *p = context;
    const tally_file_range *range = tally_input_range(&p->windows->input, unit);
    const tally_unit *file = &p->windows->input.file[range->files.first];
    const tally_token_file *layout =
        (const tally_token_file *)p->layouts.at + range->files.first;
    tally_window_counts counts = {0};

    (void)workspace;
    if (range->kind == TALLY_BYTE_RANGE)
        TALLY_TRY(write_tokens(p, file,
                               (tally_span){range->first, range->end - range->first},
                               true, to, &counts));
    for (size_t i = 0; range->kind == TALLY_WHOLE_FILES && i < range->files.count;
         i++) {
        tally_window_counts more = {0};

        TALLY_TRY(write_tokens(
            p, &file[i],
            (tally_span){layout[i].offset, file[i].bytes - layout[i].offset}, false, to,
            &more));
        tally_window_counts_add(&counts, &more);
    }
    tally_strbuf_add(tally_unit_summary(to), &counts, sizeof counts);
    return TALLY_OK;
}

static bool find_file(void *context, size_t unit, size_t i, char *path)
{
    return tally_input_file(&((split_files *)context)->windows->input, unit, i, path);
}

static tally_status read_split(tally_source *s, tally_split split, uint64_t unit_bytes,
                               uint64_t settings)
{
    const tokenized *o = s->options;
    token_data *t = s->inner;
    tally_windows *w = &t->of[split];
    split_files *p = &t->split[split];
    const tally_file_list *files = w->input.files;
    const size_t limit = s->classes ? s->classes : TALLY_TOKENS_MOST;

    *p = (split_files){o, &t->tokens, w};
    TALLY_TRY(tally_group_once("token files 2", TALLY_PER_HOST, layouts_key(p),
                               read_layouts, p, &p->layouts));
    if (p->layouts.n != files->count * sizeof(tally_token_file))
        return TALLY_FAIL(FILE, "the files of %s changed while they were listed",
                          o->train);
    for (size_t i = 0; i < files->count; i++) {
        if (w->input.groups_files && 2 * w->input.file[i].bytes <= w->input.unit_bytes)
            tally_ranges_add_files(
                &w->input.ranges,
                (tally_file_range){TALLY_WHOLE_FILES, .files.first = i,
                                   .files.count = 1, .bytes = w->input.file[i].bytes},
                w->input.unit_bytes);
        else
            divide_file(w, i, ((const tally_token_file *)p->layouts.at)[i], unit_bytes);
    }
    if (files->count) settings += ((const tally_token_file *)p->layouts.at)->width << 8;
    TALLY_TRY(tally_windows_prepare(
        s, split,
        (tally_store_input){"token files 2", settings + (uint64_t)o->dtype,
                            .build = build, .context = p, .file = find_file}));
    const char *name = files->count == 1 ? *files->path : o->train;

    if (w->counts.largest >= limit)
        return TALLY_FAIL(
            MISMATCH,
            "%s: token %" PRIu64
            " is outside the vocabulary of %zu; check the tokenizer and --data.dtype",
            name, w->counts.largest, limit);
    if (w->counts.samples || !files->count) return TALLY_OK;
    return TALLY_FAIL(
        FORMAT,
        "%s: no %s file has more tokens than the sequence length %zu; use a smaller --data.length",
        name, tally_split_words[split], w->length);
}

/* Sets s->classes, unless the files decide it.  A run without a tokenizer may get one later. */
static tally_status open_tokenizer(tally_source *s, tally_tokens *t)
{
    const tokenized *o = s->options;
    json_auto_t *schema =
        s->schema ? json_loads(s->schema, JSON_ALLOW_NUL, NULL) : NULL;
    const json_int_t count = json_integer_value(json_object_get(schema, "count"));

    if ((o->vocabulary > 0) + (o->tokenizer != NULL) + (o->pretrained != NULL) > 1)
        return TALLY_FAIL(
            OPTION, "data tokenized: the tokenizer is that of %s; remove --data.%s",
            o->pretrained ? o->pretrained : o->tokenizer,
            o->vocabulary ? "vocabulary" : "tokenizer");
    if (schema && count <= 0)
        TALLY_TRY(tally_tokens_parse_at(t, s->schema, o->pretrained));
    else if (o->pretrained)
        TALLY_TRY(tally_tokens_read(t, o->pretrained));
    else if (o->tokenizer)
        TALLY_TRY(tally_tokens_import(t, o->tokenizer));
    s->classes = t->count    ? tally_tokens_classes(t)
                 : count > 0 ? (size_t)count
                             : o->vocabulary;
    return TALLY_OK;
}

static void warn_of_width(tally_source *s)
{
    const token_data *t = s->inner;

    for (size_t split = 0; split < 3; split++)
        for (size_t i = 0; i < t->files.of[split].count; i++) {
            const tally_token_file *f =
                (const tally_token_file *)t->split[split].layouts.at + i;

            if (f->detected_width <= f->width) continue;
            tally_note_warn(
                s, "%s seems to have %s tokens, but is read as %s; check --data.dtype",
                t->files.of[split].path[i], type_name(f->detected_width),
                type_name(f->width));
            return;
        }
}

static void summarize(tally_source *s)
{
    const token_data *t = s->inner;
    const tally_token_file *first = t->split[TALLY_TRAIN].layouts.at;
    size_t used = 0;

    tally_text_append(
        s->note, sizeof s->note, &used,
        "%" PRIu64 " training tokens as %s, vocabulary size %zu, sequence length %zu",
        t->of[TALLY_TRAIN].counts.tokens, type_name(first->width), s->classes,
        s->features);
    tally_example_files_describe(&t->files, s->note, sizeof s->note, &used);
    warn_of_width(s);
    if (!t->tokens.count && !s->schema)
        tally_note_warn(
            s,
            "tally generate and tally export need the tokenizer that made these files; name it with --data.tokenizer PATH");
}

static tally_status open(tally_source *s)
{
    const tokenized *o = s->options;
    const char *const paths[] = {o->train, o->validation, o->test};
    token_data *t = s->inner = calloc(1, sizeof *t);
    uint64_t settings = 0, largest = 1;
    char ids[64];

    if (!t) return TALLY_FAIL(MEMORY, "no memory for tokens");
    if (!o->train)
        return TALLY_FAIL(
            OPTION, "data tokenized: train is required, such as tokenized:train=FILE");
    TALLY_TRY(open_tokenizer(s, &t->tokens));
    if (t->tokens.count) TALLY_TRY(tally_tokens_hash(&t->tokens, &settings));
    TALLY_TRY(tally_parts_find(&t->files, paths, ".bin"));
    tally_windows_begin(t->of, o->length, o->stride);
    for (size_t i = 0; i < 3; i++)
        TALLY_TRY(tally_input_open(&t->of[i].input, &t->files.of[i]));
    const uint64_t recorded = tally_recorded_unit_bytes(s->schema, &t->of->input);
    const uint64_t unit_bytes = recorded ? recorded : t->of->input.unit_bytes;

    for (tally_split i = 0; i < 3; i++) {
        TALLY_TRY(read_split(s, i, unit_bytes, settings));
        largest = tally_max(largest, t->of[i].counts.largest);
    }
    if (!s->classes) s->classes = largest + 1;
    TALLY_TRY(tally_windows_publish(s));
    summarize(s);
    snprintf(ids, sizeof ids, "{\"tokens\":\"ids\",\"count\":%zu}", s->classes);
    TALLY_SCOPED char *schema = t->tokens.count ? tally_tokens_print(&t->tokens) : NULL;

    return tally_schema_record_units(s, t->tokens.count ? schema : ids, unit_bytes);
}

static void close(tally_source *s)
{
    token_data *t = s->inner;

    if (!t) return;
    for (size_t i = 0; i < 3; i++) {
        tally_input_close(&t->of[i].input);
        tally_strbuf_close(&t->split[i].layouts);
    }
    tally_example_files_close(&t->files);
    tally_tokens_close(&t->tokens);
    free(t);
}

const tally_source_ops tally_source_tokenized = {
    .about =
        {.name = "tokenized",
                .brief =
             "token IDs for language modeling, in the .bin files of nanoGPT or llm.c", //
         .paper = "",
                .options = options,
                .options_size = sizeof(tokenized),
                .brings = TALLY_HOLDS_OUT "model=transformer\n"
                                   "provides tokens token_files\n"
                                   "defines start vocabulary"},
    .open = open,
    .fetch = tally_windows_fetch,
    .close = close,
};
