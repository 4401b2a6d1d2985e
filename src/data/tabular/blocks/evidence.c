/* evidence.c — what the sample of a table (sample.c) shows of each column. */

#include "data/blocks/hosts.h"
#include "data/tabular/blocks/merger.h"

/* A table of more rows does not overfit a feature for each category or period. */
enum { NOISE_ROWS_MAX = 50000 };

enum { FEW_CLASSES = 20 };

/* x <- the numbers of a column, or the places of its categories in their sorted order.  Categories without
 * a vocabulary are all 0. */
static tally_status read_column(const tally_table_merger *m,
                                const tally_merged_column *c, double *x)
{
    const tally_labels *l = &c->slot.to->words;
    const size_t place = c->slot.place, *end = m->job->sample_ends.at;
    const tally_frame *f = m->layout;
    const tally_real *cell = m->job->sample.at;
    TALLY_SCOPED size_t *sorted = tally_allocate(l->count + 1, sizeof *sorted);

    if (!sorted) return TALLY_FAIL(MEMORY, "no memory for %zu categories", l->count);
    for (size_t i = 0; i < l->count; i++)
        sorted[l->at[i].id] = i;
    for (size_t i = 0; i < m->groups.rows; i++) {
        const double stored = (double)cell[i * m->frame.width + place];

        for (; i * m->frame.width * sizeof *cell >= *end; end++)
            f++;
        x[i] = c->slot.to->kind == TALLY_NUMBER || isnan(stored)
                   ? f->base[place] + stored
               : c->is_full ? 0
                            : (double)sorted[f->category[place][(size_t)stored]];
    }
    return TALLY_OK;
}

static bool has_fractions(const double *x, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (floor(x[i]) < x[i]) return true;
    return false;
}

/* Neighbors above 2^24 may be stored as one number. */
static bool is_rising(const double *x, size_t n)
{
    double last = -(double)INFINITY;
    size_t ties = 0;

    for (size_t i = 0; i < n; i++) {
        if (isnan(x[i])) continue;
        if (x[i] < last) return false;
        ties += x[i] <= last;
        last = x[i];
    }
    return ties <= (last > 0x1p24 ? n / 100 : 0);
}

/* ---- the label ---- */

/* Counts do not enumerate 0, 1, 2, ... as classes do, and their extremes are rare.  Unless most of them are
 * unique, the features must also follow their order far more than they tell neighbors apart.  A row number
 * follows any label by which the table is sorted. */
static tally_status find_quantity(const tally_table_merger *m,
                                  tally_merged_column *label)
{
    const tally_value_groups *g = &m->groups;
    const tally_labels *l = &label->slot.to->words;
    const bool is_number = label->slot.to->kind == TALLY_NUMBER;
    size_t rare = 0;

    label->evidence.values = m->total.rows;
    if (g->count <= FEW_CLASSES ||
        (is_number ? has_fractions(m->y, g->rows) : l->at[l->count - 1].is_word))
        return TALLY_OK;
    const double min = is_number ? label->moments.min : l->at->number,
                 max = is_number ? label->moments.max : l->at[l->count - 1].number;
    const double count = (double)(is_number ? g->count : l->count);

    for (const tally_value_group *a = g->group; a < g->group + g->count; a++)
        rare += a->rows <= fmax(2, (double)g->values / (double)g->count / 10);
    if ((min >= 0 && min <= 1 && max - min < count) || 10 * rare < g->count)
        return TALLY_OK;
    const bool are_unique = 2 * g->count > g->values && max - min > 2 * count;
    double order = 0;

    for (const tally_merged_column *c = m->column; c < label && !are_unique; c++) {
        TALLY_TRY(read_column(m, c, m->x));
        if (!c->slot.to->date.order && is_rising(m->x, g->rows) &&
            !has_fractions(m->x, g->rows))
            continue;
        const double share = tally_association_order(g, m->x, m->columns);

        order += share < 0 ? 2 * share : share;
    }
    label->evidence.distinct = (uint64_t)count;
    label->evidence.is_quantity = are_unique || order > 0;
    return TALLY_OK;
}

static tally_status examine_label(tally_table_merger *m, tally_merged_column *label)
{
    const bool is_open = m->job->plan->may_regress;
    const bool is_number = label->slot.to->kind == TALLY_NUMBER;

    TALLY_TRY(read_column(m, label, m->y));
    if (is_open || !is_number) tally_value_groups_find(&m->groups, m->y);
    if (is_open) TALLY_TRY(find_quantity(m, label));
    m->targets = tally_targets_of(m->y, is_number ? NULL : &m->groups);
    return TALLY_OK;
}

/* ---- features ---- */

uint64_t tally_table_min_frequency(const tally_table_merger *m,
                                   const tally_merged_column *c)
{
    enum { NOISE_FACTOR = 10 };

    const uint64_t given = m->total.options->min_frequency;

    return (given ? given : c->has_effect ? 2 : 5) * (c->is_noise ? NOISE_FACTOR : 1);
}

/* Whether a quarter of the rows have a value that would get its own feature. */
static bool can_be_embedded(const tally_table_merger *m, const tally_merged_column *c)
{
    const tally_column_evidence *e = &c->evidence;
    const tally_csv *o = m->total.options;
    const tally_value_groups *g = &m->groups;
    double frequent = 0;

    if (2 * e->distinct > e->values) return false;
    if (g->count <= o->words_most) return true;
    for (const tally_value_group *a = g->group; a < g->group + g->count; a++)
        if (a->rows * (double)e->values >=
            (double)(tally_table_min_frequency(m, c) * g->values))
            frequent += a->rows;
    return tally_csv_embeds(o) && 4 * frequent >= (double)g->values;
}

/* Above 2^24, neighbors within a few steps of a float show that levels would merge values. */
static bool is_large(const tally_value_groups *g)
{
    const tally_value_group *last = g->group + g->count - 1;
    const double gap = 0x1p-22 * fmin(fmax(fabs(g->group->value), fabs(last->value)),
                                      TALLY_LEVEL_LIMIT);
    double rows = 0;

    for (const tally_value_group *a = g->group; a <= last; a++) {
        const bool is_close = (a > g->group && a->value - a[-1].value < gap) ||
                              (a < last && a[1].value - a->value < gap);

        if (fabs(a->value) >= (is_close ? 0x1p24 : TALLY_LEVEL_LIMIT)) rows += a->rows;
    }
    return 100 * rows > (double)g->values;
}

static void examine_numbers(tally_table_merger *m, tally_merged_column *c)
{
    const tally_value_groups *g = &m->groups;
    tally_column_evidence *e = &c->evidence;

    e->has_fractions = has_fractions(m->x, g->rows) || *c->slot.to->unit;
    if (c->slot.to->declared ||
        (e->has_fractions && !m->total.gaps[c->slot.column].words))
        return;
    tally_value_groups_find(&m->groups, m->x);
    if (!g->count) return;
    /* A sample has a part of the repetitions that is its share of the rows. */
    const double repetitions = (double)(g->values - g->count) / (double)g->count *
                               c->moments.count / (double)g->values;

    e->values = (uint64_t)c->moments.count;
    e->distinct =
        (uint64_t)fmax((double)g->count, round(c->moments.count / (1 + repetitions)));
    e->is_unordered = !is_rising(m->x, g->rows);
    e->skips =
        c->moments.max - c->moments.min >= (1 + 0x1p-20) * (double)m->total.rows - 0.5;
    e->loses_digits = fabs(c->moments.max) >= 0x1p53 &&
                      c->moments.max - c->moments.min < 0x1p-24 * fabs(c->moments.max);
    e->is_large = is_large(g);
    e->starts_low = c->moments.min >= 0 && c->moments.min <= 1;
    e->is_categorical = !e->has_fractions && can_be_embedded(m, c) &&
                        tally_association_is_categorical(g, &m->targets, m->columns);
}

static bool tests_effects(const tally_table_merger *m)
{
    return m->total.rows <= NOISE_ROWS_MAX &&
           m->total.options->embed == TALLY_EMBED_AUTO && !tally_hosts_are_private();
}

static bool is_noise(tally_table_merger *m)
{
    tally_value_groups_find(&m->groups, m->x);
    return tally_association_effect(&m->groups, &m->targets) < 2.5;
}

static void examine_categories(tally_table_merger *m, tally_merged_column *c)
{
    if (c->distinct > (double)m->total.options->words_most && !c->is_full &&
        tests_effects(m)) {
        c->has_effect = !is_noise(m);
        c->is_noise = !c->has_effect && !c->slot.to->declared;
    }
    if (!m->total.gaps[c->slot.column].missing) return;
    for (size_t i = 0; i < m->groups.rows; i++)
        m->x[i] = isnan(m->x[i]) != 0;
    tally_value_groups_find(&m->groups, m->x);
    c->evidence.absence_matters = tally_association_effect(&m->groups, &m->targets) > 6;
}

static tally_status examine(tally_table_merger *m, tally_merged_column *c)
{
    const tally_column *to = c->slot.to;
    const bool is_label = to == &m->total.schema->target;

    TALLY_TRY(read_column(m, c, m->x));
    if (to->kind == TALLY_CATEGORY) {
        if (!is_label) examine_categories(m, c);
        return TALLY_OK;
    }
    for (size_t i = 0; to->date.order && i < m->groups.rows; i++)
        c->evidence.has_times |= fabs(fmod(m->x[i], 24)) > 0;
    if (!to->date.order && !is_label && !to->has_levels) examine_numbers(m, c);
    const tally_number_summary s = tally_number_summary_of(
        &c->moments, m->x, m->targets.has_classes ? NULL : m->y, m->groups.rows);

    if (to->has_levels) examine_categories(m, c);
    tally_strbuf_add(&c->numbers, &s, sizeof s);
    return tally_strbuf_status(&c->numbers);
}

/* A quantity that categories determine, such as the distance of a route, differs between its values as they
 * do.  It is more useful as a number, so an integer column must also explain what they leave. */
static tally_status confirm_categories(tally_table_merger *m, tally_arena *memory)
{
    tally_merged_column *const label = m->column + m->columns - 1;
    tally_targets residuals = m->targets;
    bool has_candidates = false;

    for (const tally_merged_column *c = m->column; c < label; c++)
        has_candidates |= c->evidence.is_categorical;
    if (!has_candidates) return TALLY_OK;
    residuals.fit = tally_arena_allocate(memory, m->groups.rows * residuals.count,
                                         sizeof *residuals.fit);
    TALLY_TRY(tally_arena_check(memory, "a sample of %zu rows", m->groups.rows));
    for (const tally_merged_column *c = m->column; c < label; c++) {
        if (!tally_column_has_categories(c->slot.to)) continue;
        TALLY_TRY(read_column(m, c, m->x));
        tally_value_groups_find(&m->groups, m->x);
        tally_association_fit(&m->groups, &residuals);
    }
    for (tally_merged_column *c = m->column; c < label; c++) {
        if (!c->evidence.is_categorical) continue;
        TALLY_TRY(read_column(m, c, m->x));
        tally_value_groups_find(&m->groups, m->x);
        c->evidence.is_categorical =
            tally_association_is_categorical(&m->groups, &residuals, m->columns);
    }
    return TALLY_OK;
}

tally_status tally_table_find_evidence(tally_table_merger *m, tally_arena *memory)
{
    const size_t rows = m->job->sample.n / sizeof(tally_real) / m->frame.width;

    m->x = tally_arena_allocate(memory, rows + 1, sizeof *m->x);
    m->y = tally_arena_allocate(memory, rows + 1, sizeof *m->y);
    TALLY_TRY(tally_value_groups_open(&m->groups, rows, memory));
    TALLY_TRY(examine_label(m, &m->column[m->columns - 1]));
    for (size_t k = 0; k < m->columns; k++)
        TALLY_TRY(examine(m, &m->column[k]));
    return confirm_categories(m, memory);
}

tally_status tally_table_test_period(tally_table_merger *m,
                                     const tally_merged_column *c)
{
    tally_date_column *d = &c->slot.to->date;
    tally_date_term term[TALLY_DATE_TERMS_MAX];
    const tally_date_term *t = &term[tally_date_terms(d, term) - 1];

    TALLY_TRY(read_column(m, c, m->x));
    for (size_t i = 0; i < m->groups.rows; i++)
        m->x[i] = floor((m->x[i] - t->origin) / t->unit);
    if (tests_effects(m) && is_noise(m)) d->period = 0;
    return TALLY_OK;
}
