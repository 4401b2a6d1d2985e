/* landscape.c — reads and plots the curves and surfaces that probes have saved.
 *
 * All runs share the axes and contour levels, so that their sharpness can be compared. */

#include "base/file.h"
#include "base/text.h"
#include "tools/report/page.h"

#include <dirent.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CONTOURS = 8, BYTES_MOST = 1 << 26 };

/* RUN/probes/NAME-STEP.csv */
typedef struct landscape {
    uint64_t step;
    char columns[3][32];
    size_t width, rows; /* width 2: a curve; 3: a surface over a grid */
    double *cells;
} landscape;

/* ---- reading ---- */

/* "spectrum-1200.csv" -> 1200 */
static bool read_step(const char *file, const char *name, uint64_t *step)
{
    const char *digits = file + strlen(name) + 1;
    char text[32];

    if (strncmp(file, name, strlen(name)) != 0 || digits[-1] != '-') return false;
    size_t n = strspn(digits, "0123456789");
    snprintf(text, sizeof text, "%.*s", (int)n, digits);
    return strcmp(digits + n, ".csv") == 0 && tally_text_count(text, step);
}

static bool find_newest(const char *folder, const char *name, uint64_t *step)
{
    DIR *all = opendir(folder);
    bool found = false;
    uint64_t of;

    for (struct dirent *e; all && (e = readdir(all));)
        if (read_step(e->d_name, name, &of) && (!found || of > *step)) {
            *step = of;
            found = true;
        }
    if (all) closedir(all);
    return found;
}

/* Parses the header line; returns the rest. */
static char *read_heads(landscape *t, char *text)
{
    char *end = text + strcspn(text, "\n");

    while (text < end && t->width < 3) {
        size_t n = strcspn(text, ",\n");

        snprintf(t->columns[t->width++], sizeof t->columns[0], "%.*s", (int)n, text);
        text += n + 1;
    }
    return *end ? end + 1 : end;
}

static size_t count_lines(const char *text)
{
    size_t n = 0;

    for (; *text; text++)
        n += *text == '\n';
    return n;
}

size_t report_parse_numbers(const char *text, size_t max, double *x)
{
    size_t count = 0;

    for (char *end; count < max; text = end + 1, count++) {
        x[count] = plot_value(strtod(text, &end));
        if (end == text || (*end != ',' && *end != '\n')) break;
    }
    return count;
}

static tally_status parse(landscape *t, tally_arena *arena, const char *path,
                          char *text)
{
    char *at = read_heads(t, text);

    t->rows = count_lines(at);
    t->cells = tally_arena_allocate(arena, t->rows * t->width + 1, sizeof *t->cells);
    TALLY_TRY(tally_arena_check(arena, "%s", path));
    if (t->width < 2 ||
        report_parse_numbers(at, t->rows * t->width, t->cells) < t->rows * t->width)
        return TALLY_FAIL(FORMAT, "%s is not a table of numbers", path);
    return TALLY_OK;
}

/* Reads a run's newest table of this name, if it has one.  Returns TALLY_FORMAT if it is
 * malformed. */
static tally_status read_newest(landscape *t, tally_arena *arena, const char *run,
                                const char *name)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED char *text = NULL;
    size_t n;

    TALLY_TRY(tally_path(path, "%s/probes", run));
    if (!find_newest(path, name, &t->step)) return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s/probes/%s-%llu.csv", run, name,
                         (unsigned long long)t->step));
    TALLY_TRY(tally_file_read(path, BYTES_MOST, &text, &n));
    return parse(t, arena, path, text);
}

/* ---- drawing ---- */

/* Minimum and maximum of each column, over all runs. */
typedef struct frame {
    double least[3], most[3];
    bool logarithmic; /* the last column of curves */
} frame;

static frame measure(const report_page *p, const landscape *of)
{
    frame f;

    for (size_t c = 0; c < 3; c++) {
        f.least[c] = (double)INFINITY;
        f.most[c] = -(double)INFINITY;
    }
    for (size_t k = 0; k < p->count; k++)
        for (size_t i = 0; i < of[k].rows * of[k].width; i++) {
            size_t c = i % of[k].width;

            f.least[c] = fmin(f.least[c], of[k].cells[i]);
            f.most[c] = fmax(f.most[c], of[k].cells[i]);
        }
    f.logarithmic = f.least[1] >= 0 && f.most[1] > 1e3 * f.least[1];
    if (f.logarithmic) f.least[1] = fmax(f.least[1], 1e-6 * f.most[1]);
    for (size_t c = 0; c < 3; c++)
        if (!(f.most[c] > f.least[c])) f.most[c] = f.least[c] + 1;
    return f;
}

/* Half of the height, a quarter, an eighth, ... */
static double contour(const frame *f, int i)
{
    return f->least[2] + (f->most[2] - f->least[2]) / (double)(1 << i);
}

static const char *describe(report_page *p, const landscape *t, const frame *f)
{
    double least = (double)INFINITY, most = -(double)INFINITY;

    for (size_t i = 0; i < t->rows; i++) {
        least = fmin(least, t->cells[(i + 1) * t->width - 1]);
        most = fmax(most, t->cells[(i + 1) * t->width - 1]);
    }
    const char *text = report_format(p, "%s from %.4g to %.4g.",
                                     t->columns[t->width - 1], least, most);

    for (int i = CONTOURS; i > 0; i--)
        text = report_format(p, "%s%s %.3g", text, i < CONTOURS ? "," : " Contours at",
                             contour(f, i));
    return report_format(p, "%s.", text);
}

static tally_status draw_one(report_page *p, const char *name, size_t k,
                             const landscape *t, const frame *f)
{
    const bool is_surface = t->width == 3;
    TALLY_SCOPED double *columns = calloc(t->rows * t->width, sizeof *columns);
    double levels[CONTOURS];

    if (!columns) return TALLY_FAIL(MEMORY, "no memory to plot %s", name);
    for (size_t i = 0; i < t->rows * t->width; i++)
        columns[i % t->width * t->rows + i / t->width] = t->cells[i];
    for (int i = 0; i < CONTOURS; i++)
        levels[i] = contour(f, i + 1);
    plot_series series = {p->name[k], .count = t->rows, .x = columns,
                          .y = columns + t->rows};
    plot_chart chart = {.name_column = "run", .count = 1, .series = &series};

    series.style.color = p->style[k].color;
    chart.caption.name = report_format(p, "%s %s", name, p->name[k]);
    chart.caption.title = report_format(p, "%s of %s, step %llu", name, p->name[k],
                                        (unsigned long long)t->step);
    chart.x = (plot_axis){t->columns[0], t->columns[0], .min = f->least[0],
                          .max = f->most[0]};
    chart.y = (plot_axis){t->columns[1], t->columns[1], .min = f->least[1],
                          .max = f->most[1]};
    chart.y.is_logarithmic = !is_surface && f->logarithmic;
    if (is_surface) {
        series.style.stroke = PLOT_CONTOURS;
        series.z = columns + 2 * t->rows;
        chart.caption.note = describe(p, t, f);
        chart.z_column = t->columns[2];
        chart.level_count = CONTOURS;
        chart.levels = levels;
    }
    return report_draw_chart(p, &chart);
}

tally_status report_draw_landscapes(report_page *p, const char *probe)
{
    TALLY_SCOPED_ARENA arena = {0};
    landscape of[REPORT_RUNS_MOST] = {0};
    bool any = false;

    for (size_t k = 0; k < p->count; k++) {
        tally_status status = read_newest(&of[k], &arena, p->runs[k].path, probe);

        if (status == TALLY_MEMORY) return status;
        if (status) {
            fprintf(stderr, "tally: %s; the report leaves it out\n",
                    tally_error_sentence());
            tally_error_clear();
            of[k].rows = 0;
        }
        any = any || of[k].rows > 0;
    }
    if (!any) return TALLY_OK;
    const frame f = measure(p, of);

    for (size_t k = 0; k < p->count; k++)
        if (of[k].rows) TALLY_TRY(draw_one(p, probe, k, &of[k], &f));
    return TALLY_OK;
}
