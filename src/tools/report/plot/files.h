/* files.h — the plots of a page as SVG and CSV files. */

#ifndef TALLY_TOOLS_REPORT_PLOT_FILES_H
#define TALLY_TOOLS_REPORT_PLOT_FILES_H

#include "tools/report/plot/figure.h"

typedef enum plot_format { PLOT_SVG, PLOT_CSV, PLOT_FORMATS } plot_format;

typedef struct plot_file {
    char name[96]; /* without an extension */
    bool is_detail;
    tally_strbuf contents[PLOT_FORMATS]; /* NAME-range has no SVG */
} plot_file;

/* A zeroed struct is empty, and has no destination. */
typedef struct plot_files {
    const char *path;   /* a folder, FILE.svg, FILE.csv, or "-" for standard output */
    const char *format; /* "svg" or "csv"; NULL: by the path, and both in a folder */
    bool adds_details;  /* in a folder, the next plots go to its subfolder "details" */
    plot_file *at;
    size_t count, capacity;
} plot_files;

/* The help of the flag --plots. */
#define PLOT_FILES_HELP                                                                \
    "write each plot there as SVG and CSV; NAME.svg or NAME.csv takes one"

/* Whether the name ends in .svg or .csv, or is that of a folder. */
bool plot_files_are_named(const char *path);

/* Returns TALLY_OPTION with the remedy if the name ends in, or is, a format such as pdf or png. */
tally_status plot_files_refuse_image(const char *name);

/* Whether plots could be written to files->path.  Returns TALLY_OPTION or TALLY_FILE. */
tally_status plot_files_check(const plot_files *files);

/* Returns TALLY_MEMORY. */
tally_status plot_files_add(plot_files *files, const plot_figure *f);

/* A single file gets the first plot whose name begins with the file's, or else the first of all.  Only
 * files that an earlier call has written are replaced; any other is kept, and TALLY_FILE
 * is returned after the rest is written.  Says on standard error what it has written. */
tally_status plot_files_write(const plot_files *files);

void plot_files_close(plot_files *files);

#endif
