/* report.c — the command line of `tally report`; tools/report/report.c writes the report. */

#include "tools/report/report.h"

#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/help.h"

#include <stdio.h>

static const char usage[] =
    "tally report [NAME=]RUN... [--output FILE] [--format FORMAT] [--plots DIR] [--tensorboard DIR]\n\n"
    "Compares up to 128 run folders of tally train --output; unreadable ones are skipped.\n"
    "A folder of runs stands for all of them, and NAME names their series: '4 bits=runs/qsgd'.\n"
    "Writes one self-contained file, which opens with a table of quality, time and bytes, and up\n"
    "to six plots. Folded below are the other plots; time by phase and rank; scaling; bytes by\n"
    "tensor and link; staleness; options and command lines.\n\n"
    "Runs that differ only in the seed are one series, drawn as their mean and range; NAME-range.csv\n"
    "has these. Another model, data checksum, plug-in, release or placement on real hosts is another\n"
    "series. Plots such as final-accuracy-hosts show the results against an option that varies.\n\n"
    "Without --output the file is report.html, which is also sent to a pipe. Markdown goes to\n"
    "standard output, and so does HTML if that is redirected to a file.\n\n"
    "--plots DIR, or -o DIR/, writes the learning curves and final results as standalone SVG and as\n"
    "CSV, and the other plots to DIR/details. It replaces only files that it wrote. -o NAME.svg or\n"
    "NAME.csv writes the plot of that name, or else the first: loss-steps, loss-time, loss-bytes,\n"
    "accuracy-time, phases, ... For PDF or PNG, convert the SVG:\n"
    "rsvg-convert -f pdf loss-time.svg -o loss-time.pdf\n\n";

static tally_status add_run(void *job, const char *word)
{
    report_job *j = job;

    if (word[0] == '-')
        return TALLY_FAIL(
            OPTION,
            "tally report has no option %s; it has --output, --format, --plots and --tensorboard",
            word);
    if (j->count == REPORT_RUNS_MOST)
        return TALLY_FAIL(OPTION, "tally report takes at most %d runs",
                          REPORT_RUNS_MOST);
    j->folders[j->count++] = word;
    return TALLY_OK;
}

static tally_status run_report(cli_failure *failure, int count, char *const *words)
{
    (void)failure;
    report_job j = {0};
    bool help = false;
    const cli_flag flags[] = {
        {"out",         &j.out,         NULL, "FILE",
         "the output file, or - for standard output; also -o",                            .most = 1},
        {"format",      &j.format,      NULL, "FORMAT",
         "html, markdown (tables only), svg or csv; by default, as the file's name says",
         .most = 1                                                                                 },
        {"plots",       &j.plots,       NULL, "DIR",    PLOT_FILES_HELP,                  .most = 1},
        {"tensorboard", &j.tensorboard, NULL, "DIR",
         "write TensorBoard events to DIR/RUN instead, for tensorboard --logdir DIR",     .most = 1},
        CLI_LAST_FLAGS(&help),
    };

    TALLY_TRY(cli_arguments_read_own(flags, count, words, add_run, &j));
    if (help) {
        fputs(usage, stdout);
        cli_help_flags(stdout, flags);
        return TALLY_OK;
    }
    if (j.count == 0)
        return TALLY_FAIL(OPTION,
                          "tally report needs a run folder; see tally report --help");
    return report_write(&j);
}

const cli_command cli_report = {"report", "write an HTML or Markdown report of runs",
                                run_report};
