/* metrics.c — lines of metrics.jsonl, sorted into metrics over the steps and those of
 * one rank.
 *
 *     {"step":20,"name":"train/loss","value":0.5}               columns["train/loss"]
 *     {"step":60,"name":"exchange/bytes_sent/1","value":800}    entries, index 1
 *
 * Counts begin anew with each process, which says so by train/seconds = 0
 * (docs/reference/metrics.md); they are summed here. */

#include "run/metrics/metrics.h"

#include "tools/report/folder.h"

#include <math.h>
#include <string.h>

static const char *const counts[] = {
    "train/seconds",    "exchange/bytes_sent", "gradient/seconds",
    "exchange/seconds", "encode/seconds",      "wait/seconds",
    "wire/seconds",     "decode/seconds",      "apply/seconds"};

bool report_is_count(const char *name)
{
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++)
        if (strcmp(counts[i], name) == 0) return true;
    return false;
}

static tally_status add_row(report_run *r, const char *where, uint64_t step)
{
    const uint64_t last = report_run_steps(r);

    if (r->rows > 0 && last == step) return TALLY_OK;
    if (last > step)
        return TALLY_FAIL(FORMAT, "%s: step %llu comes after step %llu", where,
                          (unsigned long long)step, (unsigned long long)last);
    TALLY_TRY(tally_array_reserve(&r->steps, &r->rows_room, r->rows + 1, sizeof step));
    r->steps[r->rows++] = step;
    return TALLY_OK;
}

static tally_status column_named(report_run *r, const char *name, report_column **c)
{
    for (size_t i = 0; i < r->column_count; i++) {
        *c = &r->columns[i];
        if (strcmp((*c)->name, name) == 0) return TALLY_OK;
    }
    TALLY_TRY(tally_array_reserve(&r->columns, &r->column_room, r->column_count + 1,
                                  sizeof **c));
    *c = &r->columns[r->column_count];
    (*c)->name = tally_arena_adopt(&r->strings, strdup(name));
    TALLY_TRY(tally_arena_check(&r->strings, "the metric %s", name));
    r->column_count++;
    return TALLY_OK;
}

/* A process takes over: what was counted so far is its start. */
static void begin_process(report_run *r)
{
    r->process_step = report_run_steps(r);
    for (size_t i = 0; i < r->column_count; i++) {
        report_column *c = &r->columns[i];

        if (report_is_count(c->name) && c->count) c->before = c->value[c->count - 1];
    }
}

/* A value more, at the last row. */
static tally_status add_value(const report_run *r, report_column *c)
{
    const size_t n = c->count + 1;

    TALLY_TRY(tally_array_reserve(&c->row, &c->row_room, n, sizeof *c->row));
    TALLY_TRY(tally_array_reserve(&c->value, &c->value_room, n, sizeof *c->value));
    c->row[c->count++] = r->rows - 1;
    return TALLY_OK;
}

tally_status report_run_add_value(report_run *r, const char *where, uint64_t step,
                                  const char *name, double value)
{
    report_column *c = NULL;

    TALLY_TRY(add_row(r, where, step));
    TALLY_TRY(column_named(r, name, &c));
    if (strcmp(name, counts[0]) == 0 && value <= 0) begin_process(r);
    if (!c->count || c->row[c->count - 1] != r->rows - 1) TALLY_TRY(add_value(r, c));
    c->value[c->count - 1] = report_is_count(name) ? c->before + value : value;
    return TALLY_OK;
}

static int compare(const report_entry *e, const char *name, size_t length,
                   uint64_t index)
{
    int order = strncmp(e->name, name, length);

    if (order == 0) order = e->name[length] != '\0';
    return order ? order : (e->index > index) - (e->index < index);
}

/* Where an entry is, or belongs: they are sorted. */
static size_t place_of(const report_run *r, const char *name, size_t length,
                       uint64_t index, bool *found)
{
    size_t least = 0, most = r->entry_count;

    *found = false;
    while (least < most) {
        size_t middle = least + (most - least) / 2;
        int order = compare(&r->entries[middle], name, length, index);

        *found = order == 0;
        if (*found) return middle;
        if (order < 0)
            least = middle + 1;
        else
            most = middle;
    }
    return least;
}

static tally_status add_to_entry(report_run *r, const char *name, size_t length,
                                 uint64_t index, double value)
{
    bool found;
    size_t place = place_of(r, name, length, index, &found);

    if (found) {
        r->entries[place].value += value;
        return TALLY_OK;
    }
    const char *copy = tally_arena_adopt(&r->strings, strndup(name, length));
    TALLY_TRY(tally_arena_check(&r->strings, "the metric %s", name));
    TALLY_TRY(tally_array_reserve(&r->entries, &r->entry_room, r->entry_count + 1,
                                  sizeof *r->entries));
    memmove(&r->entries[place + 1], &r->entries[place],
            (r->entry_count - place) * sizeof *r->entries);
    r->entries[place] = (report_entry){copy, index, value};
    r->entry_count++;
    return TALLY_OK;
}

static bool read_value(const json_t *json, double *value)
{
    const char *text = json_string_value(json);

    *value = text ? strtod(text, NULL) : json_number_value(json);
    if (!text) return json_is_number(json);
    return strcmp(text, "nan") == 0 || strcmp(text + (*text == '-'), "inf") == 0;
}

/* At its end, a process logs the bytes of each rank, or with a parameter server their sum. */
static void add_counted_bytes(report_run *r, double bytes, bool includes_rank_0)
{
    const report_column *own = report_run_column(r, "exchange/bytes_sent");

    r->counted_bytes += bytes;
    if (own && includes_rank_0)
        r->counted_own_bytes += own->value[own->count - 1] - own->before;
}

static tally_status add_metric(report_run *r, const char *where, const json_t *line)
{
    const json_t *step = json_object_get(line, "step");
    const char *name = json_string_value(json_object_get(line, "name"));
    double value;
    uint64_t index;

    if (!json_is_integer(step) || json_integer_value(step) < 0 || !name ||
        !read_value(json_object_get(line, "value"), &value))
        return TALLY_FAIL(FORMAT,
                          "%s: the line is not {\"step\":N,\"name\":\"...\","
                          "\"value\":X}",
                          where);
    if (strcmp(name, REPORT_ALL_BYTES) == 0) {
        add_counted_bytes(r, value, true);
        return TALLY_OK;
    }
    const char *slash = tally_metric_index(name, &index);
    if (slash) {
        if (strstr(name, "exchange/bytes_sent/") == name)
            add_counted_bytes(r, value, index == 0);
        r->entries_step = (uint64_t)json_integer_value(step);
        if (strstr(name, "gradient/seconds/") == name &&
            r->entries_step > r->process_step) {
            r->entries_steps += r->entries_step - r->process_step;
            r->process_step = r->entries_step;
        }
        if (strstr(name, "balance/samples/") == name) { /* a level, not an amount */
            static const char changes[] = "balance/changes"; /* times their steps */
            double before = 0;

            report_run_entry(r, "balance/samples", index, &before);
            value -= before;
            TALLY_TRY(add_to_entry(r, changes, sizeof changes - 1, index,
                                   value * (double)r->entries_step));
        }
        return add_to_entry(r, name, (size_t)(slash - name), index, value);
    }
    return report_run_add_value(r, where, (uint64_t)json_integer_value(step), name,
                                value);
}

tally_status report_run_add_line(report_run *r, const char *where, const char *line,
                                 size_t n)
{
    json_error_t error;
    json_auto_t *json = json_loadb(line, n, JSON_REJECT_DUPLICATES, &error);

    if (!json) return TALLY_FAIL(FORMAT, "%s: %s", where, error.text);
    return add_metric(r, where, json);
}

/* ---- looking up ---- */

const report_column *report_run_column(const report_run *r, const char *name)
{
    if (r->bytes.count && strcmp(name, REPORT_ALL_BYTES) == 0) return &r->bytes;
    for (size_t i = 0; i < r->column_count; i++)
        if (strcmp(r->columns[i].name, name) == 0) return &r->columns[i];
    return NULL;
}

const report_column *report_run_curve(const report_run *r, const char *name)
{
    const report_column *c = report_run_column(r, name);

    if (!c || strcmp(name, "train/loss") != 0) return c;
    const report_column *current = report_run_column(r, "train/current_loss");

    return current && current->row[0] <= c->row[0] ? current : c;
}

bool report_column_at(const report_column *c, size_t row, double *value)
{
    size_t least = 0, most = c ? c->count : 0;

    while (least < most) {
        size_t middle = least + (most - least) / 2;

        if (c->row[middle] == row) {
            *value = c->value[middle];
            return true;
        }
        if (c->row[middle] < row)
            least = middle + 1;
        else
            most = middle;
    }
    return false;
}

double report_run_last(const report_run *r, const char *name)
{
    const report_column *c = report_run_column(r, name);
    const bool is_of_best = r->best_step && strncmp(name, "validate/", 9) == 0;

    for (size_t i = 0; c && is_of_best && i < c->count; i++)
        if (r->steps[c->row[i]] == r->best_step) return c->value[i];
    return c && c->count ? c->value[c->count - 1] : (double)NAN;
}

double report_run_per_step(const report_run *r, const char *name)
{
    const report_column *c = report_run_column(r, name);

    if (!c || r->steps[c->row[c->count - 1]] == r->steps[0]) return (double)NAN;
    return c->value[c->count - 1] /
           (double)(r->steps[c->row[c->count - 1]] - r->steps[0]);
}

uint64_t report_run_steps(const report_run *r)
{
    return r->rows ? r->steps[r->rows - 1] : 0;
}

bool report_run_has_entries(const report_run *r, const char *name)
{
    for (size_t i = 0; i < r->entry_count; i++)
        if (strcmp(r->entries[i].name, name) == 0) return true;
    return false;
}

bool report_run_entry(const report_run *r, const char *name, uint64_t index,
                      double *value)
{
    bool found;
    size_t place = place_of(r, name, strlen(name), index, &found);

    if (found) *value = r->entries[place].value;
    return found;
}
