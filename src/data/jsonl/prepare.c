/* prepare.c — tokenizes the examples of one split into the block store. */

#include "data/jsonl/prepare.h"

#include "base/scalar.h"
#include "data/text/chat/templates.h"
#include "data/units/lines.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/* The columns that no record has had follow it, as JSON. */
typedef struct summary {
    tally_example_counts counts;
    tally_unit_lines lines;
    uint64_t hash, records, are_pairs;
    uint64_t chats, ran_jinja; /* bits, by place in tally_tokenizing.chat */
    uint64_t first_chat;
} summary;

typedef struct workspace {
    tally_tokenizing z;
    tally_record_reader reader;
} workspace;

static void close_workspace(void *context)
{
    workspace *w = context;

    if (!w) return;
    tally_tokenizing_close(&w->z);
    tally_record_reader_close(&w->reader);
    free(w);
}

/* The encoder's cache, the chat formats and the Python processes serve all units of a thread. */
static tally_status begin_unit(workspace *w, const tally_example_split *p, size_t unit,
                               tally_unit_writer *to)
{
    tally_tokenizing *z = &w->z;
    tally_record_reader *r = &w->reader;

    z->records = p->settings.records;
    z->are_pairs = p->settings.are_pairs;
    z->first_chat = NULL;
    z->used_chats = z->ran_jinja = 0;
    tally_ragged_close(&z->rows);
    z->rows = (tally_ragged_writer){to, p->input.block_bytes};
    tally_columns_close(&z->columns);
    r->range = tally_input_range(&p->input, unit);
    r->files = *p->input.files;
    r->opened = r->range->files.first;
    r->files.count = r->opened + r->range->files.count;
    r->is_open = false;
    r->rows.request = p->request;
    r->rows.counts = (tally_row_counts){0};
    return tally_columns_open(&z->columns, p->columns, p->ignore);
}

static tally_status build(void *context, size_t unit, void **kept,
                          tally_unit_writer *to)
{
    const tally_example_split *p = context;
    workspace *w = *kept ? *kept : calloc(1, sizeof *w);
    summary s = {.counts.unusable.is_continued = unit > 0};

    if (!w) return TALLY_FAIL(MEMORY, "no memory for a tokenizer");
    tally_tokenizing *z = &w->z;

    if (!*kept) *z = p->settings;
    *kept = w;
    TALLY_TRY(begin_unit(w, p, unit, to));
    w->reader.rows.unusable = &s.counts.unusable;
    const tally_status status = tally_tokenize_records(z, &w->reader, &s.counts);

    w->reader.rows.unusable = NULL;
    TALLY_TRY(tally_lines_correct_error(&p->input, unit, status));
    s.counts.unusable.is_continued = false;
    s.counts.unquoted = w->reader.rows.counts.unquoted;
    s.lines = tally_lines_of(&w->reader.rows, w->reader.range);
    s.hash = z->rows.hash;
    s.records = z->records;
    s.are_pairs = z->are_pairs;
    s.chats = z->used_chats;
    s.ran_jinja = z->ran_jinja;
    s.first_chat = z->first_chat ? (uint64_t)(z->first_chat - z->chat) : 0;
    TALLY_SCOPED char *unseen = json_dumps(z->columns.unseen, JSON_COMPACT);

    tally_strbuf_add(tally_unit_summary(to), &s, sizeof s);
    tally_strbuf_add_text(tally_unit_summary(to), unseen ? unseen : "{}");
    return TALLY_OK;
}

/* ---- merging ---- */

static void merge_counts(tally_example_counts *c, const tally_example_counts *more,
                         uint64_t lines)
{
    if (!c->examples) c->first_line = lines + more->first_line;
    c->examples += more->examples;
    c->truncated += more->truncated;
    c->divided += more->divided;
    c->too_long += more->too_long;
    c->empty += more->empty;
    c->unquoted += more->unquoted;
    tally_unusable_merge(&c->unusable, &more->unusable, lines);
    tally_row_list_merge(&c->empty_rows, &more->empty_rows, lines);
    for (size_t i = 0; i < TALLY_CHAT_REMARKS; i++)
        c->remarks[i] += more->remarks[i];
    c->tokens += more->tokens;
    c->counted += more->counted;
    c->counted_bytes += more->counted_bytes;
    c->squared_inputs += more->squared_inputs;
    c->longest = tally_max(c->longest, more->longest);
    c->longest_read = tally_max(c->longest_read, more->longest_read);
}

static tally_status merge_state(tally_tokenizing *z, tally_passage bytes)
{
    const summary *s = (const void *)bytes.at;
    json_auto_t *unseen =
        json_loadb(bytes.at + sizeof *s, bytes.n - sizeof *s, 0, NULL);
    const char *key;
    json_t *value;
    void *next;

    if (z->records && s->records && z->are_pairs != (s->are_pairs != 0))
        return TALLY_FAIL(
            FORMAT,
            "data jsonl: only some examples have \"chosen\" and \"rejected\"; preference pairs cannot be mixed with other examples");
    if (s->records) z->are_pairs = s->are_pairs;
    z->records += s->records;
    z->ran_jinja |= (unsigned)s->ran_jinja;
    for (tally_example_kind kind = 0; kind < TALLY_EXAMPLE_TEXT; kind++)
        if (s->chats >> kind & 1) TALLY_TRY(tally_tokenizing_open_chat(z, kind));
    if (s->chats && !z->first_chat) z->first_chat = &z->chat[s->first_chat];
    json_object_foreach_safe(z->columns.unseen, next, key, value)
    {
        if (!json_object_get(unseen, key)) json_object_del(z->columns.unseen, key);
    }
    return TALLY_OK;
}

static tally_status merge(tally_example_split *p, tally_tokenizing *z)
{
    const tally_store_index *index = tally_store_index_of(p->input.store);
    uint64_t lines = 0;

    p->unit_start = calloc(index->units + 1, sizeof *p->unit_start);
    if (!p->unit_start) return TALLY_FAIL(MEMORY, "no memory for examples");
    for (size_t i = 0; i < index->units; i++) {
        const summary *s = (const void *)index->unit[i].summary.at;

        TALLY_TRY(merge_state(z, index->unit[i].summary));
        merge_counts(&p->counts, &s->counts, tally_lines_before(&lines, s->lines));
        p->hash = tally_row_hash_join(p->hash, s->hash, index->unit[i].rows);
        p->unit_start[i + 1] = p->counts.tokens;
    }
    return tally_unusable_check(&p->counts.unusable);
}

/* ---- the key of the cache ---- */

/* It is the same for a new run and for its resumes, whose schema has only the template arguments
 * that were used.  The date counts only if a template asks for it. */
static tally_status hash_settings(const tally_example_split *p,
                                  const tally_tokenizing *z, uint64_t *hash)
{
    static const char date[] = "strftime_now";
    const tally_tokens *t = z->tokens;
    const tally_row_request *q = &p->request;
    json_auto_t *arguments = json_object();
    json_auto_t *templates =
        z->format ? json_pack("[s?, O?]", z->chat->jinja, z->chat->templates)
                  : tally_chat_templates_of(t);
    TALLY_SCOPED char *text = json_dumps(templates, JSON_SORT_KEYS);

    json_object_update(arguments, json_object_get(t->chat_settings, "arguments"));
    if (text && !strstr(text, date)) json_object_del(arguments, date);
    TALLY_SCOPED char *values = json_dumps(arguments, JSON_SORT_KEYS);
    const char *const texts[] = {
        text,       values,    z->format ? z->chat->name : NULL,
        p->columns, p->ignore, q->encoding};
    const uint64_t numbers[] = {z->length,
                                z->mask,
                                z->divides_texts,
                                z->example.alpaca_prompt,
                                z->example.messages.is_lenient,
                                z->records > 0,
                                z->are_pairs,
                                (uint64_t)q->separator,
                                (uint64_t)q->quotes,
                                q->is_legacy,
                                p->input.files->are_documents,
                                json_object_get(t->chat_settings, "decodes_calls") !=
                                    NULL};

    if (!text || !values) return TALLY_FAIL(MEMORY, "no memory for chat templates");
    TALLY_TRY(tally_tokens_hash(t, hash));
    *hash = tally_hash_texts(XXH3_64bits_withSeed(numbers, sizeof numbers, *hash),
                             texts, sizeof texts / sizeof *texts);
    return TALLY_OK;
}

tally_status tally_example_split_prepare(tally_example_split *p, tally_tokenizing *z)
{
    tally_store_input how = {"examples 1",   .bytes = 2 * p->input.bytes,
                             .build = build, .close_workspace = close_workspace,
                             .context = p,   .file = tally_input_file};

    p->settings = (tally_tokenizing){z->tokens,
                                     z->format,
                                     z->length,
                                     z->divides_texts,
                                     z->mask,
                                     .records = z->records > 0,
                                     .are_pairs = z->are_pairs};
    p->settings.example.alpaca_prompt = z->example.alpaca_prompt;
    p->settings.example.messages.is_lenient = z->example.messages.is_lenient;
    if (p->input.files->count || p->input.is_large)
        TALLY_TRY(hash_settings(p, z, &how.settings));
    TALLY_TRY(tally_input_divide(&p->input, &p->request));
    TALLY_TRY(tally_input_prepare(&p->input, how));
    return merge(p, z);
}

void tally_example_split_close(tally_example_split *p)
{
    tally_input_close(&p->input);
    free(p->unit_start);
}
