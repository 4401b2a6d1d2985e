/* report.c — `tally report`: a page about one run or several, from their folders.
 *
 *     folder.c, metrics.c       a run folder as it is read
 *     page.c                    the sections
 *     section/                  one section each; rows.c: the table behind lines
 *     landscape.c               curves and surfaces that probes have kept
 *     indexed.c                 adaptation and staleness
 *     lines.c, charts.c, plot/  plots, on the page and as files; colours.c
 *     series/                   runs that differ only in the seed, or in one option
 *     annotations.c             idle ranks and unequal steps, for the plots
 *     events.c                  instead of a page, what TensorBoard reads
 *     sheet.c, text.c, style.c  HTML or Markdown, everything escaped
 *
 * The same folders give the same bytes: no date, no network, no random names. */

#include "tools/report/report.h"

#include "base/file.h"
#include "base/spec/pairs.h"
#include "base/system/directory.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "run/checkpoint/rewind/outputs.h"
#include "tools/report/annotations.h"
#include "tools/report/events.h"
#include "tools/report/page.h"
#include "tools/report/series/series.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static tally_status choose_style(const report_job *j, report_style *style)
{
    static const char markdown[] = ".md .markdown";
    bool is_markdown = j->format ? strcmp(j->format, "markdown") == 0
                                 : j->out && tally_name_ends_in(j->out, markdown);

    *style = is_markdown ? REPORT_MARKDOWN : REPORT_HTML;
    if (is_markdown)
        return tally_name_check(j->out, markdown, "--format markdown writes Markdown");
    if (j->format && strcmp(j->format, "html") != 0) {
        TALLY_TRY(plot_files_refuse_image(j->format));
        return TALLY_FAIL(OPTION,
                          "tally report: format=%s is not one of html|markdown|svg|csv",
                          j->format);
    }
    if (j->out && strchr(j->out, '.')) TALLY_TRY(plot_files_refuse_image(j->out));
    return tally_name_check(
        j->out, ".html .htm",
        j->format ? "--format html writes HTML"
                  : "tally report writes .html or .md, and plots as .svg or .csv");
}

/* --output and --format may ask for plots in place of a page, and are then taken out of the job. */
static tally_status choose_plots(report_job *j, plot_files *files)
{
    const bool by_format = j->format && (strcmp(j->format, "svg") == 0 ||
                                         strcmp(j->format, "csv") == 0),
               by_name = !j->format && j->out && plot_files_are_named(j->out);

    files->path = j->plots;
    if (by_format || by_name) {
        if (j->plots && j->out)
            return TALLY_FAIL(
                OPTION,
                "--output %s and --plots %s both ask for plots; give one of them",
                j->out, j->plots);
        *files = (plot_files){j->out ? j->out : j->plots ? j->plots : "-", j->format};
        j->out = j->format = NULL;
    }
    return files->path ? plot_files_check(files) : TALLY_OK;
}

/* ---- names ---- */

static bool is_shared(const report_page *p, size_t i, const char *label)
{
    for (size_t k = 0; k < p->count; k++)
        if (k != i && strcmp(p->runs[k].name, label) == 0) return true;
    return false;
}

/* The length of the folders with which all paths begin. */
static size_t common_prefix(const report_page *p)
{
    const char *first = p->runs->path;
    size_t n = strlen(first);

    for (const report_run *r = p->runs; r < p->runs + p->count; r++)
        while (n > 0 && (first[n - 1] != '/' || strncmp(first, r->path, n) != 0))
            n--;
    return n;
}

/* Runs with the same name are named by where their paths differ. */
static void label_runs(report_page *p)
{
    const size_t common = common_prefix(p);

    for (size_t i = 0; i < p->count; i++) {
        const report_run *r = &p->runs[i];

        p->name[i] = is_shared(p, i, r->name) ? r->path + common : r->name;
    }
}

/* ---- reading and writing ---- */

/* The report replaces its output file, which must not be a device. */
static tally_status check_place(const report_job *j)
{
    struct stat facts;

    if (stat(j->out, &facts) != 0 || S_ISREG(facts.st_mode)) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot write the report to %s: it is %s", j->out,
                      S_ISDIR(facts.st_mode) ? "a directory" : "not a regular file");
}

static const char default_name[] = "report.html";

/* The type of file of standard output, or 0. */
static mode_t output_type(void)
{
    struct stat facts;

    return fstat(STDOUT_FILENO, &facts) == 0 ? facts.st_mode : 0;
}

/* Sets j->out; NULL is standard output.  HTML is not printed to a terminal, but a
 * redirection or a pipe receives it. */
static void choose_place(report_job *j, report_style style)
{
    if (!j->out && style == REPORT_HTML && !S_ISREG(output_type()))
        j->out = default_name;
    if (j->out && strcmp(j->out, "-") == 0) j->out = NULL;
}

static tally_status put(const report_job *j, const tally_strbuf *text)
{
    const bool is_piped = S_ISFIFO(output_type()) || S_ISSOCK(output_type());

    if (j->out) TALLY_TRY(tally_file_replace(j->out, text->at, text->n));
    if (j->out == default_name) fprintf(stderr, "The report is in %s\n", j->out);
    if (!j->out || (j->out == default_name && is_piped))
        fwrite(text->at, 1, text->n, stdout); /* main checks for write errors */
    return TALLY_OK;
}

static void leave_out(report_page *p)
{
    const char *reason = tally_error_sentence();

    fprintf(stderr, "tally: %s; the report leaves it out\n", reason);
    report_add(&p->reasons, "%s%s", p->left_out++ ? "; " : "", reason);
    report_run_close(&p->runs[p->count]);
    tally_error_clear();
}

static bool is_run(report_page *p, const char *folder)
{
    return tally_file_exists(report_format(p, "%s/manifest.json", folder));
}

typedef struct found_runs {
    const char *folders[REPORT_RUNS_MOST], *titles[REPORT_RUNS_MOST];
    size_t count;    /* may exceed the arrays */
    size_t mentions; /* the count with repetitions */
} found_runs;

/* A run that is given again counts once, under the last title that it was given. */
static void add_folder(found_runs *j, const char *path, const char *title)
{
    j->mentions++;
    for (size_t i = 0; i < j->count && i < REPORT_RUNS_MOST; i++)
        if (tally_is_same_file(j->folders[i], path)) {
            if (title) j->titles[i] = title;
            return;
        }
    if (j->count < REPORT_RUNS_MOST) {
        j->folders[j->count] = path;
        j->titles[j->count] = title;
    }
    j->count++;
}

/* Adds the runs directly in a folder, or else those in its subfolders, down to `levels` below it. */
static void add_runs_in(found_runs *j, report_page *p, const char *folder,
                        const char *title, int levels)
{
    struct dirent **entries = NULL;
    const int count = scandir(folder, &entries, NULL, versionsort);
    const size_t before = j->mentions;

    for (int pass = 0; pass < 1 + (levels > 1) && j->mentions == before; pass++)
        for (int i = 0; i < count; i++) {
            const char *name = entries[i]->d_name;
            const char *path =
                report_format(p, "%s%s%s", folder,
                              folder[strlen(folder) - 1] == '/' ? "" : "/", name);

            if (name[0] == '.' || strcmp(name, "checkpoints") == 0) continue;
            if (pass)
                add_runs_in(j, p, path, title, levels - 1);
            else if (is_run(p, path))
                add_folder(j, path, title);
        }
    for (int i = 0; i < count; i++)
        free(entries[i]);
    free(entries);
}

/* word: FOLDER or NAME=FOLDER, either of which may contain "=". */
static void add_word(found_runs *j, report_page *p, const char *word)
{
    const char *folder = word, *title = NULL;
    const size_t before = j->mentions;

    for (const char *at = strchr(word, '='); at && !tally_file_exists(folder);
         at = strchr(at + 1, '='))
        if (at > word && tally_file_exists(at + 1)) {
            folder = at + 1;
            title = report_format(p, "%.*s", (int)(at - word), word);
        }
    if (!is_run(p, folder)) add_runs_in(j, p, folder, title, 3);
    if (j->mentions == before) add_folder(j, folder, title);
}

/* The name that --compare of tally bench train gave to the method, or NULL. */
static const char *stored_title(report_page *p, const char *folder)
{
    json_auto_t *record =
        json_load_file(report_format(p, "%s/bench.json", folder), 0, NULL);
    const tally_substring name =
        tally_spec_value(NULL, tally_json_text_at(record, "method"), "name");

    return name.length ? report_format(p, "%.*s", (int)name.length, name.at) : NULL;
}

/* Skips unreadable folders; if none can be read, returns the last error. */
static tally_status read_runs(const report_job *given, report_page *p)
{
    found_runs found = {0}, *j = &found;

    for (size_t i = 0; i < given->count; i++)
        add_word(j, p, given->folders[i]);
    if (j->count > REPORT_RUNS_MOST)
        return TALLY_FAIL(
            OPTION, "tally report takes at most %d runs, and these folders have %zu",
            REPORT_RUNS_MOST, j->count);
    for (size_t i = 0; i < j->count; i++) {
        tally_status status = report_run_open(&p->runs[p->count], j->folders[i]);

        if (status == TALLY_OK)
            p->runs[p->count++].title =
                j->titles[i] ? j->titles[i] : stored_title(p, j->folders[i]);
        else if (status == TALLY_MEMORY || (p->count == 0 && i + 1 == j->count))
            return status;
        else
            leave_out(p);
    }
    return tally_strbuf_status(&p->reasons);
}

/* DIR/RUN; duplicate or empty names ("..") get numbers. */
static tally_status name_events(const report_job *j, const report_page *p, size_t i,
                                char folder[TALLY_PATH_MOST])
{
    const char *name = p->runs[i].name;

    if (strspn(name, "./") == strlen(name))
        return tally_path(folder, "%s/%zu", j->tensorboard, i + 1);
    if (is_shared(p, i, name))
        return tally_path(folder, "%s/%zu-%s", j->tensorboard, i + 1, name);
    return tally_path(folder, "%s/%s", j->tensorboard, name);
}

static tally_status write_events(const report_job *j, report_page *p)
{
    char folder[TALLY_PATH_MOST];

    if (j->out || j->format || j->plots)
        return TALLY_FAIL(OPTION,
                          "tally report --tensorboard writes no page, so it cannot be "
                          "combined with --output, --format or --plots");
    TALLY_TRY(read_runs(j, p));
    for (size_t i = 0; i < p->count; i++) {
        TALLY_TRY(name_events(j, p, i, folder));
        TALLY_TRY(report_events_write(&p->runs[i], folder));
    }
    return TALLY_OK;
}

static tally_status write_report(report_job *j, report_page *p)
{
    TALLY_TRY(choose_plots(j, &p->files));
    const bool has_page = !p->files.path || j->out || j->format;

    TALLY_TRY(choose_style(j, &p->sheet.style));
    if (has_page) choose_place(j, p->sheet.style);
    if (j->out) TALLY_TRY(check_place(j));
    TALLY_TRY(read_runs(j, p));
    for (size_t i = 0; i < p->count; i++) {
        TALLY_TRY(outputs_check(j->out, p->runs[i].manifest));
        TALLY_TRY(outputs_check(p->files.path, p->runs[i].manifest));
    }
    label_runs(p);
    report_annotate_runs(p);
    report_find_series(p);
    report_find_sweeps(p);
    TALLY_TRY(report_page_write(p));
    if (has_page) TALLY_TRY(put(j, &p->sheet.text));
    return p->files.path ? plot_files_write(&p->files) : TALLY_OK;
}

tally_status report_write(report_job *j)
{
    report_run runs[REPORT_RUNS_MOST] = {0};
    report_page page = {.runs = runs};
    tally_status status =
        j->tensorboard ? write_events(j, &page) : write_report(j, &page);
    for (size_t i = 0; i < REPORT_RUNS_MOST; i++)
        report_run_close(&runs[i]);
    report_page_close(&page);
    return status;
}
