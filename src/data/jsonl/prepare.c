/* prepare.c — tokenizes the examples of one split into the block store. */

#include "data/jsonl/prepare.h"

#include "base/scalar.h"
#include "data/blocks/hosts.h"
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
    uint64_t chats; /* bits, by place in tally_tokenizing.chat */
    uint64_t first_chat;
} summary;

typedef struct workspace {
    tally_tokenizing z;
    tally_record_reader reader;
} workspace;

static void close_workspace(void *context)
{
    workspace *w = context;

    tally_tokenizing_close(&w->z);
    tally_record_reader_close(&w->reader);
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
    z->used_chats = 0;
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

static void add_summary(tally_strbuf *to, const summary *s, const json_t *unseen)
{
    TALLY_SCOPED char *text = json_dumps(unseen, JSON_COMPACT);

    tally_strbuf_add(to, s, sizeof *s);
    tally_strbuf_add_text(to, text ? text : "{}");
}

static tally_status build(void *context, size_t unit, void *kept, tally_unit_writer *to)
{
    const tally_example_split *p = context;
    workspace *w = kept;
    tally_tokenizing *z = &w->z;
    summary s = {.counts.unusable.is_continued = unit > 0};

    if (!z->tokens) *z = p->settings;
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
    s.first_chat = z->first_chat ? (uint64_t)(z->first_chat - z->chat) : 0;
    add_summary(tally_unit_summary(to), &s, z->columns.unseen);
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

static tally_status check_pairs(uint64_t records, bool are_pairs, const summary *more)
{
    if (!records || !more->records || are_pairs == (more->are_pairs != 0))
        return TALLY_OK;
    return TALLY_FAIL(
        FORMAT,
        "data jsonl: only some examples have \"chosen\" and \"rejected\"; preference pairs cannot be mixed with other examples");
}

/* Adds the summary of a unit or of a host, and removes the columns that it has seen. */
static tally_status merge_summary(summary *s, json_t *unseen, tally_passage bytes,
                                  uint64_t *lines)
{
    const summary *more = (const void *)bytes.at;
    json_auto_t *also = json_loadb(bytes.at + sizeof *s, bytes.n - sizeof *s, 0, NULL);
    const char *key;
    json_t *value;
    void *next;

    TALLY_TRY(check_pairs(s->records, s->are_pairs, more));
    if (more->records) s->are_pairs = more->are_pairs;
    if (!s->chats) s->first_chat = more->first_chat;
    s->records += more->records;
    s->chats |= more->chats;
    s->hash = tally_row_hash_join(s->hash, more->hash, more->counts.examples);
    merge_counts(&s->counts, &more->counts, tally_lines_before(lines, more->lines));
    json_object_foreach_safe(unseen, next, key, value)
    {
        if (!json_object_get(also, key)) json_object_del(unseen, key);
    }
    return TALLY_OK;
}

/* s <- the summary of this host.  p->unit_start counts from its first unit. */
static tally_status merge_units(tally_example_split *p, summary *s, json_t *unseen)
{
    const tally_store_index *index = tally_store_index_of(p->input.store);
    uint64_t lines = 0;

    p->unit_start = calloc(index->units + 1, sizeof *p->unit_start);
    if (!p->unit_start) return TALLY_FAIL(MEMORY, "no memory for examples");
    for (size_t i = index->first_own; i < index->first_own + index->own_units; i++) {
        p->unit_start[i] = s->counts.tokens;
        TALLY_TRY(merge_summary(s, unseen, index->unit[i].summary, &lines));
    }
    return TALLY_OK;
}

static tally_status merge_hosts(tally_example_split *p, summary *all, json_t *unseen)
{
    const size_t units = tally_store_index_of(p->input.store)->units;
    TALLY_SCOPED_STRBUF message = {0};
    TALLY_SCOPED_GATHERED hosts = {0};
    summary own = {0};
    const tally_status status = merge_units(p, &own, unseen);
    summary sent = own;

    sent.counts.first_line = 0;
    tally_unusable_withhold(&sent.counts.unusable);
    tally_row_list_withhold(&sent.counts.empty_rows);
    add_summary(&message, &sent, unseen);
    TALLY_TRY(tally_hosts_gather("examples", status, &message, &hosts));
    memcpy(message.at, &own, sizeof own);
    hosts.of[tally_hosts_own()] = tally_strbuf_text(&message);
    for (size_t h = 0; h < hosts.count; h++) {
        for (size_t i = 0; h == tally_hosts_own() && i < units; i++)
            p->unit_start[i] += all->counts.tokens;
        TALLY_TRY(merge_summary(all, unseen, hosts.of[h], &(uint64_t){0}));
    }
    return TALLY_OK;
}

static tally_status merge(tally_example_split *p, tally_tokenizing *z)
{
    summary s = {0};

    TALLY_TRY(merge_hosts(p, &s, z->columns.unseen));
    TALLY_TRY(check_pairs(z->records, z->are_pairs, &s));
    if (s.records) z->are_pairs = s.are_pairs;
    z->records += s.records;
    for (tally_example_kind kind = 0; kind < TALLY_EXAMPLE_TEXT; kind++)
        if (s.chats >> kind & 1) TALLY_TRY(tally_tokenizing_open_chat(z, kind));
    if (s.chats && !z->first_chat) z->first_chat = &z->chat[s.first_chat];
    p->counts = s.counts;
    p->hash = s.hash;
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
        p->columns, p->ignore, q->encoding.name};
    const uint64_t numbers[] = {z->length,
                                z->mask,
                                z->divides_texts,
                                z->example.alpaca_prompt,
                                t->chat_is_guessed,
                                z->records > 0,
                                z->are_pairs,
                                (uint64_t)q->separator,
                                (uint64_t)q->quotes,

                                p->input.files->are_documents};

    if (!text || !values) return TALLY_FAIL(MEMORY, "no memory for chat templates");
    TALLY_TRY(tally_tokens_hash(t, hash));
    *hash = tally_hash_texts(XXH3_64bits_withSeed(numbers, sizeof numbers, *hash),
                             texts, sizeof texts / sizeof *texts);
    return TALLY_OK;
}

tally_status tally_example_split_prepare(tally_example_split *p, tally_tokenizing *z)
{
    tally_store_input how = {"examples 3",
                             .bytes = 2 * p->input.bytes,
                             .build = build,
                             .workspace_bytes = sizeof(workspace),
                             .close_workspace = close_workspace,
                             .context = p,
                             .file = tally_input_file};

    p->settings = (tally_tokenizing){z->tokens,
                                     z->format,
                                     z->length,
                                     z->divides_texts,
                                     z->mask,
                                     .records = z->records > 0,
                                     .are_pairs = z->are_pairs};
    p->settings.example.alpaca_prompt = z->example.alpaca_prompt;
    if (p->input.files->count || p->input.is_large)
        TALLY_TRY(hash_settings(p, z, &how.settings));
    TALLY_TRY(tally_input_divide(&p->input, &p->request, p->request.encoding));
    TALLY_TRY(tally_input_prepare(&p->input, how));
    return merge(p, z);
}

void tally_example_split_close(tally_example_split *p)
{
    tally_input_close(&p->input);
    free(p->unit_start);
}
