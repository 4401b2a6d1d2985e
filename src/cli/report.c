/* report.c — `tally report`: a page about one run or several, from their folders.
 *
 *     folder.c, metrics.c       a run folder as it is read
 *     page.c                    the sections
 *     summary.c ... runs.c      one section each; rows.c: the table behind lines
 *     terrain.c                 curves and surfaces that probes have kept
 *     lines.c, bars.c           pictures, drawn by gnuplot: plot.c; colours.c
 *     events.c                  instead of a page, what TensorBoard reads
 *     sheet.c, text.c, style.c  HTML or Markdown, everything escaped
 *
 * The same folders give the same bytes: no date, no network, no random names. */

#include "base/file.h"
#include "base/status.h"
#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/report/events.h"
#include "tools/report/page.h"
#include "tools/report/plot.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

typedef struct job {
    const char *out, *format, *tensorboard;
    const char *folders[REPORT_RUNS_MOST];
    size_t count;
    bool help, names_itself; /* the page, since nobody did */
    bool piped;              /* somebody reads standard output */
} job;

static const char usage[] =
    "tally report RUN... [--output FILE] [--format html|markdown] [--tensorboard DIR]\n\n"
    "  RUN                     a run folder from tally train --output, at most 64;\n"
    "                          unreadable folders are skipped\n"
    "  --output FILE, -o FILE  output file, or - for standard output (report.html, also\n"
    "                          sent to a pipe; standard output if it is redirected to a\n"
    "                          file, and for markdown)\n"
    "  --format html|markdown  plots and tables, or tables only (markdown for FILE.md,\n"
    "                          otherwise html)\n"
    "  --tensorboard DIR       write TensorBoard events to DIR/RUN instead of a report;\n"
    "                          view them with tensorboard --logdir DIR\n"
    "  --backtrace             show the source locations of an error\n"
    "  --help                  show this help\n\n"
    "Writes one self-contained file: loss and accuracy against steps, time and bytes; time\n"
    "breakdown by run and rank; scaling; bytes by tensor and link; staleness; options and\n"
    "command lines. Plots need gnuplot (Debian: gnuplot-nox).\n";

/* ---- words ---- */

/* The value of --out FILE, --out=FILE or -o FILE; *found: this is the flag. */
static tally_status read_flag(const char *name, const char *letter, int count,
                              char *const *words, int *at, const char **value,
                              bool *found)
{
    const char *before = *value;

    TALLY_TRY(cli_arguments_value(name, letter, count, words, at, value, found));
    if (*found && before) return TALLY_FAIL(OPTION, "%s is given twice", name);
    return TALLY_OK;
}

static tally_status read_word(job *j, int count, char *const *words, int *at)
{
    const char *word = words[*at];
    bool found;

    TALLY_TRY(read_flag("--out", "-o", count, words, at, &j->out, &found));
    if (found) return TALLY_OK;
    TALLY_TRY(read_flag("--format", "--format", count, words, at, &j->format, &found));
    if (found) return TALLY_OK;
    TALLY_TRY(read_flag("--tensorboard", "--tensorboard", count, words, at,
                        &j->tensorboard, &found));
    if (found || strcmp(word, "--backtrace") == 0)
        return TALLY_OK; /* main has seen it */
    if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0) {
        j->help = true;
        return TALLY_OK;
    }
    if (word[0] == '-')
        return TALLY_FAIL(
            OPTION,
            "tally report has no option %s; it has --output, --format and --tensorboard",
            word);
    if (j->count == REPORT_RUNS_MOST)
        return TALLY_FAIL(OPTION, "tally report takes at most %d runs",
                          REPORT_RUNS_MOST);
    j->folders[j->count++] = word;
    return TALLY_OK;
}

static tally_status choose_style(const job *j, report_style *style)
{
    size_t n = j->out ? strlen(j->out) : 0;
    bool named = n > 3 && strcmp(j->out + n - 3, ".md") == 0;

    *style = named ? REPORT_MARKDOWN : REPORT_HTML;
    if (!j->format) return TALLY_OK;
    *style = strcmp(j->format, "markdown") == 0 ? REPORT_MARKDOWN : REPORT_HTML;
    if (*style == REPORT_HTML && strcmp(j->format, "html") != 0)
        return TALLY_FAIL(OPTION, "tally report: format=%s is not one of html|markdown",
                          j->format);
    return TALLY_OK;
}

/* ---- names ---- */

enum { SHOWN = 14 }; /* characters of a label */

static bool is_shared(const report_page *p, size_t i, const char *label)
{
    for (size_t k = 0; k < p->count; k++)
        if (k != i && strcmp(p->runs[k].name, label) == 0) return true;
    return false;
}

static bool is_taken(const report_page *p, size_t i)
{
    for (size_t k = 0; k < i; k++)
        if (strcmp(p->label[k], p->label[i]) == 0) return true;
    return false;
}

/* Runs of one name are told apart by their whole paths; those of one label by numbers.
 */
static void label_runs(report_page *p)
{
    for (size_t i = 0; i < p->count; i++) {
        const report_run *r = &p->runs[i];
        char label[64];

        plot_shorten(is_shared(p, i, r->name) ? r->path : r->name, SHOWN, label,
                     sizeof label);
        snprintf(p->label[i], sizeof p->label[i], "%s", label);
        if (is_taken(p, i))
            snprintf(p->label[i], sizeof p->label[i], "%u: %s", (unsigned)i + 1, label);
    }
}

/* ---- reading and writing ---- */

/* Whether there is a gnuplot that draws: without one the page has tables. */
static tally_status find_gnuplot(report_page *p)
{
    report_text svg = {0};
    report_plot nothing = {.title = "", .description = "", .height = 100};

    if (p->sheet.style != REPORT_HTML) return TALLY_OK;
    report_add(&nothing.script, "plot 0\n");
    tally_status status = report_plot_draw(&nothing, &svg);
    report_text_close(&nothing.script);
    report_text_close(&svg);
    p->draws = status == TALLY_OK;
    if (status == TALLY_OK || status == TALLY_MEMORY) return status;
    fprintf(stderr, "tally: %s; the report has tables only\n", tally_error_sentence());
    tally_error_clear();
    return TALLY_OK;
}

static bool is_of_run(const struct stat *facts, const char *folder)
{
    static const char *const names[] = {"manifest.json", "metrics.jsonl"};
    char path[TALLY_PATH_MOST];
    struct stat of;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        int n = snprintf(path, sizeof path, "%s/%s", folder, names[i]);

        if (n > 0 && (size_t)n < sizeof path && stat(path, &of) == 0 &&
            of.st_dev == facts->st_dev && of.st_ino == facts->st_ino)
            return true;
    }
    return false;
}

/* A new file takes the place of an old one; it must not take that of /dev/null, nor of
 * what it tells of. */
static tally_status check_place(const job *j)
{
    struct stat facts;

    if (stat(j->out, &facts) != 0) return TALLY_OK;
    if (!S_ISREG(facts.st_mode))
        return TALLY_FAIL(FILE, "cannot write the report to %s: it is %s", j->out,
                          S_ISDIR(facts.st_mode) ? "a directory"
                                                 : "not a regular file");
    for (size_t i = 0; i < j->count; i++)
        if (is_of_run(&facts, j->folders[i]))
            return TALLY_FAIL(
                FILE, "cannot write the report to %s: the run %s needs that file",
                j->out, j->folders[i]);
    return TALLY_OK;
}

/* j->out <- where the report goes; NULL: to standard output.  A page is no sight on a
 * terminal; whoever writes > page.html gets it there, and a pipe gets it, too. */
static void choose_place(job *j, report_style style)
{
    struct stat facts;
    bool known = fstat(STDOUT_FILENO, &facts) == 0;

    j->names_itself =
        !j->out && style == REPORT_HTML && !(known && S_ISREG(facts.st_mode));
    j->piped = known && (S_ISFIFO(facts.st_mode) || S_ISSOCK(facts.st_mode));
    if (j->names_itself) j->out = "report.html";
    if (j->out && strcmp(j->out, "-") == 0) j->out = NULL;
}

static tally_status put(const job *j, const report_text *text)
{
    if (j->out) {
        TALLY_TRY(tally_file_replace(j->out, text->at, text->used));
        if (j->names_itself) fprintf(stderr, "The report is in %s\n", j->out);
        if (!j->names_itself || !j->piped) return TALLY_OK;
    }
    fwrite(text->at, 1, text->used, stdout); /* main asks whether it went well */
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

/* One folder that cannot be read costs no other its place; it is the failure of the
 * last one when none can. */
static tally_status read_runs(const job *j, report_page *p)
{
    for (size_t i = 0; i < j->count; i++) {
        tally_status status = report_run_open(&p->runs[p->count], j->folders[i]);

        if (status == TALLY_OK)
            p->count++;
        else if (status == TALLY_MEMORY || (p->count == 0 && i + 1 == j->count))
            return status;
        else
            leave_out(p);
    }
    return report_text_check(&p->reasons);
}

/* DIR/RUN; runs of one name, and of none ("..") are told apart by numbers. */
static tally_status name_events(const job *j, const report_page *p, size_t i,
                                char folder[TALLY_PATH_MOST])
{
    const char *name = p->runs[i].name;

    if (strspn(name, "./") == strlen(name))
        return tally_path(folder, "%s/%zu", j->tensorboard, i + 1);
    if (is_shared(p, i, name))
        return tally_path(folder, "%s/%zu-%s", j->tensorboard, i + 1, name);
    return tally_path(folder, "%s/%s", j->tensorboard, name);
}

static tally_status write_events(const job *j, report_page *p)
{
    char folder[TALLY_PATH_MOST];

    if (j->out || j->format)
        return TALLY_FAIL(OPTION,
                          "tally report --tensorboard writes no page, so it cannot be "
                          "combined with --output or --format");
    TALLY_TRY(read_runs(j, p));
    for (size_t i = 0; i < p->count; i++) {
        TALLY_TRY(name_events(j, p, i, folder));
        TALLY_TRY(report_events_write(&p->runs[i], folder));
    }
    return TALLY_OK;
}

static tally_status write_report(job *j, report_page *p)
{
    TALLY_TRY(choose_style(j, &p->sheet.style));
    choose_place(j, p->sheet.style);
    if (j->out) TALLY_TRY(check_place(j));
    TALLY_TRY(read_runs(j, p));
    label_runs(p);
    report_choose_colours(p);
    TALLY_TRY(find_gnuplot(p));
    TALLY_TRY(report_page_write(p));
    return put(j, &p->sheet.text);
}

static tally_status run_report(cli_failure *failure, int count, char *const *words)
{
    (void)failure;
    job j = {0};
    report_run runs[REPORT_RUNS_MOST] = {0};
    report_page page = {.runs = runs};

    for (int i = 0; i < count; i++)
        TALLY_TRY(read_word(&j, count, words, &i));
    if (j.help) {
        fputs(usage, stdout);
        return TALLY_OK;
    }
    if (j.count == 0)
        return TALLY_FAIL(OPTION,
                          "tally report needs a run folder; see tally report --help");
    tally_status status =
        j.tensorboard ? write_events(&j, &page) : write_report(&j, &page);
    for (size_t i = 0; i < j.count; i++)
        report_run_close(&runs[i]);
    report_text_close(&page.sheet.text);
    report_text_close(&page.reasons);
    return status;
}

const cli_command cli_report = {"report", "write an HTML or Markdown report of runs",
                                run_report};
