/* merge.c — merges the summaries of a split in unit order, and completes the schema.
 *
 * Every rank does this on the same summaries, and so comes to the same schema or the same error.  It goes
 * through all units for one column at a time. */

#include "data/tabular/blocks/job.h"
#include "data/tabular/blocks/settle.h"
#include "data/tabular/blocks/summary.h"
#include "data/tabular/csv/csv_summary.h"

#include <stdio.h>
#include <string.h>
#include <xxhash.h>

typedef struct unit {
    tally_passage summary; /* what is left of it */
    const char *path;
    size_t rows, lines_before;
    size_t categories; /* of the current column */
} unit;

typedef struct merger {
    tally_table_job *job;
    unit *unit;
    tally_frame *layout;
    size_t units, incomplete;
    tally_csv_values
        total;         /* the counts of all units, as if one reader had made them */
    tally_frame frame; /* without cells */
    tally_number_summary *numbers; /* by position, then by unit */
    bool is_revised;
    tally_arena memory;
} merger;

typedef struct column {
    tally_csv_slot slot;
    bool has_numbers, is_full;
    uint64_t *rows; /* by the id of a category */
    tally_category_sketch sketch;
} column;

static void close_merger(merger *m)
{
    tally_frame_close(&m->frame);
    tally_arena_free(&m->memory);
}

/* ---- rows ---- */

static void merge_unusable(tally_unusable_rows *all, unit *u, size_t count)
{
    const size_t before = all->places.count;
    size_t line[TALLY_NAMES_KEPT];

    if (!count) return;
    for (size_t i = 0; i < count && i < TALLY_NAMES_KEPT; i++) {
        tally_summary_take(&u->summary, &line[i], sizeof *line);
        tally_row_list_add(&all->places, u->path, u->lines_before + line[i]);
    }
    const char *error = tally_summary_take_text(&u->summary);

    all->places.count = before + count;
    if (!before)
        snprintf(all->first, sizeof all->first, "%s: line %zu%s", u->path,
                 u->lines_before + *line, error);
}

static void merge_counts(merger *m, uint64_t *hash)
{
    const tally_store_index *index = tally_store_index_of(m->job->store);
    tally_csv_values *v = &m->total;

    for (size_t i = 0, lines = 0; i < m->units; i++) {
        unit *u = &m->unit[i];
        tally_unit_counts c;

        u->summary = index->unit[i].summary;
        u->path = index->unit[i].path ? index->unit[i].path : "a file of another host";
        tally_summary_take(&u->summary, &c, sizeof c);
        u->rows = c.rows;
        u->lines_before = c.starts_file ? 0 : lines;
        lines = u->lines_before + c.lines;
        *hash = XXH3_64bits_withSeed(&c.hash, sizeof c.hash, *hash + m->job->split);
        m->incomplete += c.incomplete;
        v->rows += c.rows;
        v->totals |= c.totals != 0;
        v->file.dialect.transcoded |= c.transcoded != 0;
        v->file.counts.around += c.skipped.around;
        v->file.counts.headers += c.skipped.headers;
        v->file.counts.empty += c.skipped.empty;
        merge_unusable(v->file.unusable, u, c.unusable);
    }
    v->file.unusable->usable = v->rows;
    v->path = v->file.dialect.file = m->unit->path;
    m->frame.count = index->rows;
}

/* ---- one column ---- */

static void merge_gaps(tally_csv_values *v, tally_csv_gaps *all,
                       const tally_csv_gaps *g, const unit *u)
{
    if (!*all->marker) memcpy(all->marker, g->marker, sizeof g->marker);
    if (!all->unknown) memcpy(all->category, g->category, sizeof g->category);
    if (!all->words) {
        memcpy(all->word, g->word, sizeof g->word);
        all->place = (tally_place){u->path, "field", u->lines_before + g->place.line,
                                   g->place.at};
    }
    all->missing += g->missing;
    all->words += g->words;
    all->unknown += g->unknown;
    v->missing += g->missing;
    v->unknown += g->unknown;
}

/* Only a mark or a currency that the first rows did not show can differ between units. */
static tally_status merge_notation(tally_column *c, const tally_column_head *head,
                                   const unit *u)
{
    if (*c->unit && *head->unit && strcmp(c->unit, head->unit) != 0)
        return TALLY_FAIL(
            FORMAT,
            "%s: column %s has the units %s and %s; write all its values in one unit",
            u->path, c->name, c->unit, head->unit);
    if (u->lines_before && c->mark && head->mark && c->mark != head->mark)
        return TALLY_FAIL(
            FORMAT,
            "%s: column %s has both decimal points and decimal commas; correct it after line %zu",
            u->path, c->name, u->lines_before);
    if (head->mark) c->mark = head->mark;
    if (*head->unit) memcpy(c->unit, head->unit, sizeof c->unit);
    return TALLY_OK;
}

/* The unit's layout gets the ids that its categories have among those of all units; in a full column,
 * the complements of their hashes. */
static tally_status merge_categories(merger *m, column *c, size_t i,
                                     const tally_column_head *head)
{
    unit *u = &m->unit[i];
    const tally_place place = {u->path, "field", u->lines_before + 1, c->slot.cell + 1};
    const bool is_label = c->slot.to == &m->total.schema->target;
    tally_labels *l = &c->slot.to->words;
    tally_category_sketch sketch;

    c->is_full |= head->is_full;
    u->categories = head->categories;
    int32_t *id = u->categories
                      ? tally_arena_allocate(&m->job->memory, u->categories, sizeof *id)
                      : NULL;

    TALLY_TRY(tally_arena_check(&m->job->memory, "%zu categories", u->categories));
    m->layout[i].category[c->slot.place] = id;
    for (size_t k = 0; k < head->categories; k++) {
        tally_category_count count;

        tally_summary_take(&u->summary, &count, sizeof count);
        const char *name = tally_summary_take_text(&u->summary);

        tally_category_sketch_add(&c->sketch, count.hash, count.rows);
        if (id) id[count.id] = ~(int32_t)count.hash;
        if (c->is_full || !id) continue;
        TALLY_TRY(tally_labels_take(l, place, name, &id[count.id]));
        c->rows[id[count.id]] += count.rows;
        c->is_full = !is_label && l->count == l->most;
    }
    if (!head->is_full) return TALLY_OK;
    tally_summary_take(&u->summary, &sketch, sizeof sketch);
    for (size_t k = 0; k < sketch.count; k++)
        tally_category_sketch_add(&c->sketch, sketch.hash[k], sketch.rows[k]);
    return TALLY_OK;
}

/* A column that was empty in the first rows has the type of its first value, which each unit has taken for
 * its own first one. */
static void merge_kind(merger *m, column *c, bool is_category)
{
    tally_column *to = c->slot.to;

    if (is_category && !c->has_numbers) to->kind = TALLY_CATEGORY;
    c->has_numbers = to->kind == TALLY_NUMBER;
    if (is_category != c->has_numbers) return;
    tally_column_plan *planned = &m->job->plan->column[c->slot.column];

    planned->is_category = !c->has_numbers;
    planned->values = planned->numbers = planned->whole = 1;
    m->is_revised = true;
}

static tally_status merge_unit(merger *m, column *c, size_t i)
{
    tally_csv_values *v = &m->total;
    tally_column *to = c->slot.to;
    unit *u = &m->unit[i];
    tally_column_head head;
    tally_csv_gaps gaps = {0};

    tally_summary_take(&u->summary, &head, sizeof head);
    if (head.has_gaps) tally_summary_take(&u->summary, &gaps, sizeof gaps);
    m->layout[i].base[c->slot.place] = head.base;
    merge_gaps(v, &v->gaps[c->slot.column], &gaps, u);
    if (!v->learns) return TALLY_OK;
    if (u->rows > gaps.missing) merge_kind(m, c, head.is_category);
    if (head.is_prose) snprintf(to->why, sizeof to->why, "free text");
    TALLY_TRY(merge_categories(m, c, i, &head));
    if (head.is_category) return TALLY_OK;
    tally_summary_take(&u->summary, &m->numbers[c->slot.place * m->units + i],
                       sizeof *m->numbers);
    return merge_notation(to, &head, u);
}

static tally_status number_categories(merger *m, const column *c)
{
    TALLY_SCOPED int32_t *order =
        tally_allocate(c->slot.to->words.count + 1, sizeof *order);

    if (!order)
        return TALLY_FAIL(MEMORY, "no memory for the categories of %s",
                          c->slot.to->name);
    TALLY_TRY(tally_settle_categories(&m->total, c->slot.to, c->rows, false, order));
    for (size_t i = 0; i < m->units; i++) {
        int32_t *id = m->layout[i].category[c->slot.place];

        for (size_t k = 0; k < m->unit[i].categories; k++)
            id[k] = id[k] < 0 ? tally_category_bucket(c->slot.to, (uint32_t)~id[k])
                              : order[id[k]];
    }
    return TALLY_OK;
}

static tally_status merge_column(merger *m, size_t k)
{
    tally_csv_values *v = &m->total;
    tally_column *to = tally_table_column(v->schema, k);
    const bool is_label = k == v->schema->count;
    TALLY_SCOPED uint64_t *rows = tally_allocate(to->words.most + 1, sizeof *rows);
    column c = {
        .slot = {is_label ? v->schema->label : k, tally_table_place(&m->frame, k), k,
                 to},
        .rows = rows
    };

    if (!rows)
        return TALLY_FAIL(MEMORY, "no memory for the categories of %s", to->name);
    for (size_t i = 0; i < m->units; i++)
        TALLY_TRY(merge_unit(m, &c, i));
    if (!v->learns || m->is_revised) return TALLY_OK;
    TALLY_TRY(tally_csv_values_finish(v, &c.slot));
    if (!is_label && to->kind != TALLY_IGNORED)
        tally_settle_judge(v, k,
                           c.is_full ? tally_category_sketch_distinct(&c.sketch) : 0);
    return to->kind == TALLY_CATEGORY ? number_categories(m, &c) : TALLY_OK;
}

/* ---- the table ---- */

/* Decides whether missing values are imputed, and revises the plan if the units have dropped other rows. */
static void settle_missing(merger *m)
{
    const tally_csv_values *v = &m->total;
    tally_table_plan *plan = m->job->plan;
    size_t longest = 0; /* a lower bound of the incomplete rows */
    bool is_count_wrong = false;

    for (size_t k = 0; k < plan->count; k++) {
        const bool is_used = tally_column_is_required(&v->schema->column[k]);
        const tally_csv_gaps *g = &v->gaps[k];

        is_count_wrong |= is_used != plan->column[k].is_required &&
                          (g->missing || (g->words && v->missing));
        if (is_used && g->missing > longest) longest = g->missing;
    }
    const bool fills = tally_settle_fills(
        v->options, is_count_wrong ? longest : m->incomplete, v->rows);

    v->schema->fills = fills;
    m->is_revised = is_count_wrong ? !(fills && plan->fills)
                                   : m->incomplete && fills != plan->fills;
    if (!m->is_revised) return;
    plan->fills = fills;
    for (size_t k = 0; k < plan->count; k++)
        plan->column[k].is_required = tally_column_is_required(&v->schema->column[k]);
}

static tally_status fit_scales(const merger *m)
{
    tally_schema *schema = m->total.schema;

    TALLY_TRY(tally_settle_check_trainable(&m->total));
    for (size_t k = 0; k <= schema->count; k++) {
        tally_column *c = tally_table_column(schema, k);

        if (c->kind != TALLY_NUMBER) continue;
        TALLY_TRY(tally_number_summaries_fit(
            c, m->numbers + tally_table_place(&m->frame, k) * m->units, m->units,
            k < schema->count ? m->total.options->scale : TALLY_TABLE_STANDARD,
            schema->target.kind == TALLY_NUMBER));
    }
    return TALLY_OK;
}

/* The layouts outlive the merger. */
static tally_status open_layouts(merger *m)
{
    tally_arena *memory = &m->job->memory;
    const size_t width = m->frame.width;
    size_t *place = tally_arena_allocate(memory, m->frame.place_count, sizeof *place);
    double *base = tally_arena_allocate(memory, m->units, width * sizeof *base);
    int32_t **category =
        tally_arena_allocate(memory, m->units, width * sizeof *category);

    m->layout = tally_arena_allocate(memory, m->units, sizeof *m->layout);
    TALLY_TRY(tally_arena_check(memory, "the index of a table"));
    memcpy(place, m->frame.place, m->frame.place_count * sizeof *place);
    for (size_t i = 0; i < m->units; i++)
        m->layout[i] =
            (tally_frame){.width = width,
                          .base = base + i * width,
                          .place = place,
                          .category = m->job->plan ? category + i * width : NULL};
    return TALLY_OK;
}

static tally_status open_merger(merger *m)
{
    const tally_table_plan *plan = m->job->plan;
    tally_dense_table *t = m->job->table;
    tally_csv_values *v = &m->total;
    tally_dialect *d = &v->file.dialect;

    *v = (tally_csv_values){t->options, .schema = &t->schema, .frame = &m->frame,
                            .learns = plan != NULL};
    v->file.unusable = memset(&t->unusable[m->job->split], 0, sizeof *t->unusable);
    TALLY_TRY(tally_frame_open(&m->frame, &t->schema));
    d->notation = tally_csv_request(t->options, &t->schema).notation;
    d->columns = t->schema.count;
    d->bytes = plan && plan->lacks_header;
    d->profile = tally_arena_allocate(&m->memory, d->columns, sizeof *d->profile);
    v->gaps = tally_arena_allocate(&m->memory, d->columns + 1, sizeof *v->gaps);
    m->unit = tally_arena_allocate(&m->memory, m->units, sizeof *m->unit);
    if (plan)
        m->numbers = tally_arena_allocate(&m->memory, m->units,
                                          m->frame.width * sizeof *m->numbers);
    TALLY_TRY(tally_arena_check(&m->memory, "the summaries of a table"));
    for (size_t k = 0; plan && k < d->columns; k++)
        tally_column_plan_profile(&plan->column[k], &d->profile[k]);
    return open_layouts(m);
}

tally_status tally_table_job_merge(tally_table_job *j, tally_source *s,
                                   bool *is_revised)
{
    __attribute__((cleanup(close_merger)))
    merger m = {j, .units = tally_store_index_of(j->store)->units};
    const tally_csv_values *v = &m.total;
    uint64_t hash = s->hash;

    *is_revised = false;
    if (!m.units)
        return j->split == TALLY_TRAIN
                   ? TALLY_FAIL(FORMAT, "%s holds no rows", j->table->options->train)
                   : TALLY_OK;
    TALLY_TRY(open_merger(&m));
    merge_counts(&m, &hash);
    TALLY_TRY(tally_settle_check_read(v));
    for (size_t k = 0; k <= v->schema->count; k++)
        if (tally_table_column(v->schema, k)->kind != TALLY_IGNORED)
            TALLY_TRY(merge_column(&m, k));
    if (j->plan && !m.is_revised) settle_missing(&m);
    *is_revised = m.is_revised;
    if (m.is_revised) return TALLY_OK;
    TALLY_TRY(j->plan ? fit_scales(&m) : tally_settle_check_kept(v));
    j->table->split[j->split] =
        (tally_table_split){j->store, 0, m.frame.count, m.layout};
    s->hash = hash;
    if (j->split == TALLY_TRAIN)
        tally_csv_describe_table(s->note, sizeof s->note, v);
    else
        tally_csv_describe_split(s->note, sizeof s->note, v,
                                 tally_split_words[j->split]);
    return TALLY_OK;
}
