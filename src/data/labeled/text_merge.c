/* text_merge.c — merges the summaries of labeled texts: those of this host's units, and then those of
 * all hosts (blocks/hosts.h). */

#include "data/blocks/hosts.h"
#include "data/labeled/text_labels.h"
#include "data/labeled/text_summary.h"
#include "data/units/ragged.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct host_summary {
    tally_text_counts counts;
    uint64_t hash;
} host_summary;

tally_status tally_text_adopt_columns(tally_source *source, tally_text_schema *s,
                                      const column_choice *c)
{
    const tally_labeled_text *o = source->options;

    memcpy(s->name, c->name, sizeof s->name);
    for (size_t i = 0; i < 3; i++)
        s->at[i] = c->at[i];
    s->texts = c->texts;
    s->columns = c->columns;
    s->separator = (char)c->separator;
    snprintf(source->note, sizeof source->note, "%s", c->note);
    if (s->target.name && !(o->text || o->label || o->target)) return TALLY_OK;
    free(s->target.name);
    s->target.name = strdup(s->name[TALLY_LABEL_COLUMN]);
    return s->target.name ? TALLY_OK
                          : TALLY_FAIL(MEMORY, "no memory for a column's name");
}

void tally_text_counts_merge(tally_text_counts *c, const tally_text_counts *more,
                             uint64_t lines)
{
    c->rows += more->rows;
    c->tokens += more->tokens;
    c->squared_tokens += more->squared_tokens;
    c->truncated += more->truncated;
    c->ignores_names += more->ignores_names;
    c->skipped.around += more->skipped.around;
    c->skipped.headers += more->skipped.headers;
    c->skipped.unquoted += more->skipped.unquoted;
    tally_unusable_merge(&c->unusable, &more->unusable, lines);
    tally_row_list_merge(&c->incomplete, &more->incomplete, lines);
    tally_mean_variance_merge(&c->target, more->target);
}

/* Takes the classes of this host's units, and counts their rows by id. */
static tally_status merge_classes(tally_text_split *p, tally_labels *classes,
                                  size_t column, tally_strbuf *rows)
{
    const tally_store_index *index = tally_store_index_of(p->input.store);
    uint64_t lines = 0;

    p->class_of.n = p->first_class.n = 0;
    for (size_t unit = 0; unit < index->units; unit++) {
        const tally_unit_info *u = &index->unit[unit];
        const summary *s = (const void *)u->summary.at;

        tally_strbuf_add(&p->first_class, &(size_t){p->class_of.n / sizeof(int32_t)},
                         sizeof(size_t));
        if (!s) continue;
        const uint64_t before = tally_lines_before(&lines, s->lines);

        for (const class_count *c = s->class; c < s->class + s->classes; c++) {
            const tally_place place = {u->path ? u->path : p->options->train, "column",
                                       before + c->line, column + 1};
            int32_t id = classes->closed ? tally_labels_find(classes, c->name) : -1;

            classes->reals = true; /* the unit has checked it */
            if (id < 0) TALLY_TRY(tally_labels_take(classes, place, c->name, &id));
            tally_strbuf_add(&p->class_of, &id, sizeof id);
            TALLY_TRY(tally_labels_count(rows, id, c->rows));
        }
    }
    TALLY_TRY(tally_strbuf_status(&p->first_class));
    return tally_strbuf_status(&p->class_of);
}

/* *names <- the class names of the last file with rows. */
static tally_status merge_units(tally_text_split *p, tally_source *source,
                                tally_text_schema *schema, host_summary *own,
                                tally_passage *names)
{
    const tally_store_index *index = tally_store_index_of(p->input.store);
    uint64_t lines = 0;

    for (size_t i = 0; i < index->own_units; i++) {
        const tally_unit_info *u = &index->unit[index->first_own + i];
        const summary *s = (const void *)u->summary.at;
        const size_t fixed = sizeof *s + s->classes * sizeof *s->class;

        if (s->choice.texts)
            TALLY_TRY(tally_text_adopt_columns(source, schema, &s->choice));
        tally_text_counts_merge(&own->counts, &s->counts,
                                tally_lines_before(&lines, s->lines));
        own->hash = tally_row_hash_join(own->hash, s->hash, u->rows);
        if (u->rows)
            *names = (tally_passage){u->summary.at + fixed, u->summary.n - fixed};
    }
    return TALLY_OK;
}

/* message <- the host's summary without places and targets, and the classes if those are learned. */
static tally_status summarize_host(tally_text_split *p, tally_source *source,
                                   tally_text_schema *schema, host_summary *own,
                                   tally_strbuf *message)
{
    __attribute__((cleanup(tally_labels_close))) tally_labels found =
        tally_text_classes_empty(p->options);
    TALLY_SCOPED_STRBUF rows = {0};
    tally_passage names = {"", 0};

    TALLY_TRY(merge_units(p, source, schema, own, &names));
    TALLY_TRY(merge_classes(p, numbers_classes(schema) ? &found : &schema->target.words,
                            schema->at[TALLY_LABEL_COLUMN], &rows));
    host_summary sent = *own;

    sent.counts.target = (tally_mean_variance){0};
    tally_unusable_withhold(&sent.counts.unusable);
    tally_row_list_withhold(&sent.counts.incomplete);
    tally_strbuf_add(message, &sent, sizeof sent);
    tally_labels_pack(&found, &rows, message);
    if (numbers_classes(schema)) tally_strbuf_add(message, names.at, names.n);
    return TALLY_OK;
}

/* Numbers the classes of all hosts, which have `rows` by id, and then those of the units. */
static tally_status number_classes(tally_text_split *p, tally_text_schema *schema,
                                   const tally_strbuf *rows, tally_passage names)
{
    const size_t count = schema->target.words.count;
    TALLY_SCOPED int32_t *class = tally_allocate(count + 1, sizeof *class);
    json_auto_t *order = json_loadb(names.at, names.n, 0, NULL);
    TALLY_SCOPED_STRBUF own_rows = {0};

    if (!class) return TALLY_FAIL(MEMORY, "no memory for the classes");
    for (size_t i = 0; i < count; i++)
        class[i] = (int32_t)i;
    TALLY_TRY(merge_classes(p, &schema->target.words, schema->at[TALLY_LABEL_COLUMN],
                            &own_rows));
    TALLY_TRY(tally_text_labels_finish(&(tally_text_labels){schema, order},
                                       p->options->train, p->options->alike, class,
                                       rows->at, count));
    int32_t *id = p->class_of.at;

    for (size_t i = 0; i < p->class_of.n / sizeof *id; i++)
        id[i] = class[id[i]];
    return TALLY_OK;
}

tally_status tally_text_split_merge(tally_text_split *p, tally_source *source,
                                    tally_text_schema *schema, bool learns)
{
    const tally_file_list *files = p->input.files;
    TALLY_SCOPED_STRBUF message = {0};
    TALLY_SCOPED_STRBUF rows = {0};
    TALLY_SCOPED_GATHERED hosts = {0};
    tally_passage names = {"", 0};
    host_summary own = {0};

    TALLY_TRY(tally_hosts_gather("labeled texts",
                                 summarize_host(p, source, schema, &own, &message),
                                 &message, &hosts));
    for (size_t h = 0; h < hosts.count; h++) {
        const host_summary *s =
            h == tally_hosts_own() ? &own : (const void *)hosts.of[h].at;
        tally_passage rest = {hosts.of[h].at + sizeof *s, hosts.of[h].n - sizeof *s};

        tally_text_counts_merge(&p->counts, &s->counts, 0);
        p->hash = tally_row_hash_join(p->hash, s->hash, s->counts.rows);
        schema->target.words.reals |=
            *rest.at != '\0'; /* the units have checked them */
        TALLY_TRY(tally_labels_unpack(&schema->target.words, &rows, &rest));
        if (s->counts.rows) names = rest;
    }
    TALLY_TRY(tally_unusable_check(&p->counts.unusable));
    if (!p->counts.rows && files->count)
        return TALLY_FAIL(FORMAT, "%s has no row with both a text and a label",
                          files->path[files->count - 1]);
    if (learns && schema->target.kind == TALLY_NUMBER) {
        TALLY_TRY(tally_mean_variance_of_hosts(&p->counts.target));
        tally_target_standardize(&schema->target, p->counts.target);
    }
    return numbers_classes(schema) ? number_classes(p, schema, &rows, names) : TALLY_OK;
}
