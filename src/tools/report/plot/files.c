/* files.c — the plots of a page as SVG and CSV files.
 *
 * A folder's .tally-plots lists the checksums of the plots written there.  Other or edited files are the user's. */

#include "tools/report/plot/files.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/system/directory.h"
#include "base/text.h"
#include "data/io/file_name.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MAX_READ_BYTES = 1 << 30 };

static const char *const extensions[PLOT_FORMATS] = {".svg", ".csv"};

/* ---- the destination ---- */

static bool is_one_file(const char *path)
{
    return strcmp(path, "-") == 0 ||
           (tally_name_ends_in(path, ".svg .csv") && !tally_is_directory(path));
}

static bool is_wanted(const plot_files *files, plot_format format)
{
    if (files->format) return strcmp(files->format, extensions[format] + 1) == 0;
    return !is_one_file(files->path) ||
           tally_name_ends_in(files->path, ".csv") == (format == PLOT_CSV);
}

bool plot_files_are_named(const char *path)
{
    return tally_name_ends_in(path, ".svg .csv /") || tally_is_directory(path);
}

tally_status plot_files_refuse_image(const char *name)
{
    static const char vector[] = ".pdf .eps .ps",
                      raster[] = ".png .jpg .jpeg .gif .webp .tif .tiff .bmp";
    char file[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(file, "plot.%s", name));
    const char *format = tally_name_ends_in(file, vector) ? "pdf" : "png";

    if (!tally_name_ends_in(file, vector) && !tally_name_ends_in(file, raster))
        return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "plots are written as .svg, not as %s; use --plots plot.svg, and convert it with "
        "rsvg-convert -f %s plot.svg -o plot.%s",
        name, format, format);
}

tally_status plot_files_check(const plot_files *files)
{
    const char *path = files->path;
    char copy[TALLY_PATH_MOST], *folder = copy;
    struct stat facts;

    if (!*path)
        return TALLY_FAIL(OPTION, "--plots needs the name of a folder or a file");
    if (strcmp(path, "-") == 0) return TALLY_OK;
    TALLY_TRY(tally_path(copy, "%s", path));
    if (is_one_file(path)) {
        if (files->format &&
            !tally_name_ends_in(path, extensions[is_wanted(files, PLOT_CSV)]))
            return TALLY_FAIL(
                OPTION, "--format %s cannot write %s; use a name that ends in .%s",
                files->format, path, files->format);
        if (stat(path, &facts) == 0 && !S_ISREG(facts.st_mode))
            return TALLY_FAIL(
                FILE, "cannot write the plot to %s: it is not a regular file", path);
        folder = dirname(copy);
    } else if (!tally_is_directory(path)) {
        if (strchr(path, '.')) TALLY_TRY(plot_files_refuse_image(path));
        TALLY_TRY(tally_name_check(path, ".svg .csv",
                                   "plots go to a folder, or to a .svg or .csv file"));
        while (access(folder, F_OK) != 0 && strcmp(folder, ".") != 0)
            folder = dirname(folder);
    }
    if (!tally_is_directory(folder) && access(folder, F_OK) == 0)
        return TALLY_FAIL(FILE, "cannot write plots to %s: %s is not a folder", path,
                          folder);
    if (access(folder, W_OK | X_OK) != 0)
        return TALLY_FAIL(FILE, "cannot write plots to %s: %s", path, strerror(errno));
    return TALLY_OK;
}

/* ---- collecting ---- */

/* "Ranks of a/b" becomes "ranks-of-a-b".  Returns the length, which leaves room for a number. */
static size_t make_name(plot_file *file, const char *text)
{
    size_t n = 0;

    for (; *text && n + 16 < sizeof file->name; text++) {
        if ((unsigned char)*text < 0x80 && isalnum((unsigned char)*text))
            file->name[n++] = (char)tolower((unsigned char)*text);
        else if (n > 0 && file->name[n - 1] != '-')
            file->name[n++] = '-';
    }
    n -= n > 0 && file->name[n - 1] == '-';
    file->name[n] = '\0';
    return n;
}

static bool is_taken(const plot_files *files, const char *name)
{
    for (size_t i = 0; i < files->count; i++)
        if (strcmp(files->at[i].name, name) == 0) return true;
    return false;
}

tally_status plot_files_add(plot_files *files, const plot_figure *f)
{
    TALLY_TRY(tally_array_reserve(&files->at, &files->capacity, files->count + 2,
                                  sizeof *files->at));
    plot_file *file = &files->at[files->count];

    *file = (plot_file){.is_detail = files->adds_details};
    const size_t n = make_name(file, f->caption.name);

    for (int copy = 2; is_taken(files, file->name); copy++)
        snprintf(file->name + n, sizeof file->name - n, "-%d", copy);
    files->count++;
    plot_figure_standalone(f, &file->contents[PLOT_SVG]);
    tally_strbuf_add(&file->contents[PLOT_CSV], f->csv.at, f->csv.n);
    TALLY_TRY(tally_strbuf_status(&file->contents[PLOT_SVG]));
    TALLY_TRY(tally_strbuf_status(&file->contents[PLOT_CSV]));
    if (!f->ranges.n) return TALLY_OK;
    plot_file *ranges = &files->at[files->count++];

    *ranges = (plot_file){.is_detail = files->adds_details};
    memcpy(stpcpy(ranges->name, file->name), "-range", sizeof "-range");
    tally_strbuf_add(&ranges->contents[PLOT_CSV], f->ranges.at, f->ranges.n);
    return tally_strbuf_status(&ranges->contents[PLOT_CSV]);
}

void plot_files_close(plot_files *files)
{
    for (size_t i = 0; i < files->count; i++)
        for (plot_format k = 0; k < PLOT_FORMATS; k++)
            tally_strbuf_close(&files->at[i].contents[k]);
    free(files->at);
    *files = (plot_files){0};
}

/* ---- the list of written files ---- */

/* line <- the FNV-1a hash of the bytes, as the list has it. */
static bool is_listed(const tally_strbuf *list, const char *bytes, size_t n, char *line)
{
    uint64_t hash = 0xcbf29ce484222325;

    for (size_t i = 0; i < n; i++)
        hash = (hash ^ (unsigned char)bytes[i]) * 0x100000001b3;
    snprintf(line, 20, "%016" PRIx64 "\n", hash);
    return strstr(tally_strbuf_text(list).at, line) != NULL;
}

/* The list gets the checksums before the files are written, so an interruption leaves none unlisted.
 * Appending keeps those of concurrent commands. */
static tally_status extend_list(const plot_files *files, const char *folder,
                                tally_strbuf *list)
{
    char path[TALLY_PATH_MOST], line[20];
    TALLY_SCOPED char *old = NULL;
    size_t n = 0;

    TALLY_TRY(tally_path(path, "%s/.tally-plots", folder));
    if (tally_file_exists(path))
        TALLY_TRY(tally_file_read(path, MAX_READ_BYTES, &old, &n));
    if (n) tally_strbuf_add(list, old, n);
    for (size_t i = 0; i < files->count * PLOT_FORMATS; i++) {
        const plot_file *file = &files->at[i / PLOT_FORMATS];
        const tally_strbuf *text = &file->contents[i % PLOT_FORMATS];

        if (!is_listed(list, text->at, text->n, line))
            tally_strbuf_add_text(list, line);
    }
    TALLY_TRY(tally_strbuf_status(list));
    const int file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW, 0666);
    const bool is_written = file >= 0 && dprintf(file, "%s", (char *)list->at + n) >= 0;

    if (file >= 0 && close(file) == 0 && is_written) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot write %s: %s", path, strerror(errno));
}

static bool may_replace(const char *path, const tally_strbuf *list)
{
    TALLY_SCOPED char *old = NULL;
    struct stat facts;
    char line[20];
    size_t n;

    if (lstat(path, &facts) != 0 || facts.st_size == 0) return true;
    if (!tally_file_read(path, MAX_READ_BYTES, &old, &n))
        return is_listed(list, old, n, line);
    tally_error_clear();
    return false;
}

/* ---- one file ---- */

static const plot_file *choose_plot(const plot_files *files)
{
    const char *slash = strrchr(files->path, '/');
    plot_file wanted;
    const size_t length = make_name(&wanted, slash ? slash + 1 : files->path);
    const size_t n = length > 4 ? length - 4 : 0; /* without "-svg" */
    const plot_file *first = NULL;

    for (const plot_file *file = files->at; n && file < files->at + files->count;
         file++) {
        if (strncmp(file->name, wanted.name, n) != 0 ||
            !file->contents[is_wanted(files, PLOT_CSV)].n)
            continue;
        if (!file->name[n]) return file;
        if (!first && file->name[n] == '-') first = file;
    }
    return first ? first : files->at;
}

static tally_status write_one(const plot_files *files)
{
    const plot_file *file = choose_plot(files);
    const tally_strbuf *text = &file->contents[is_wanted(files, PLOT_CSV)];
    const bool is_printed = strcmp(files->path, "-") == 0;
    TALLY_SCOPED_STRBUF list = {0};
    char copy[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(copy, "%s", files->path));
    /* In a folder such as /tmp, the list may be another user's. */
    if (!is_printed && extend_list(files, dirname(copy), &list)) tally_error_clear();
    if (is_printed)
        fwrite(text->at, 1, text->n, stdout); /* main checks for write errors */
    else if (!may_replace(files->path, &list))
        return TALLY_FAIL(FILE, "tally did not write %s as it is; remove it first",
                          files->path);
    else
        TALLY_TRY(tally_file_replace(files->path, text->at, text->n));
    fflush(stdout); /* it may share a pipe with standard error */
    fprintf(stderr, "The plot %s is in %s\n", file->name,
            is_printed ? "standard output" : files->path);
    if (files->count == 1 || strstr(files->path, file->name)) return TALLY_OK;
    fputs("--plots FOLDER writes all plots, and a file's name chooses one:", stderr);
    for (size_t i = 0; i < files->count && i < 12; i++)
        if (files->at[i].contents[PLOT_SVG].n)
            fprintf(stderr, "%s %s", i ? "," : "", files->at[i].name);
    fputs(files->count > 12 ? ", ...\n" : "\n", stderr);
    return TALLY_OK;
}

/* ---- a folder ---- */

static tally_status write_folder(const plot_files *files)
{
    TALLY_SCOPED_STRBUF list = {0};
    TALLY_SCOPED_STRBUF kept = {0};
    char path[TALLY_PATH_MOST];
    size_t written = 0;

    fflush(stdout);
    TALLY_TRY(tally_directory_make(files->path));
    TALLY_TRY(extend_list(files, files->path, &list));
    for (const plot_file *file = files->at; file < files->at + files->count; file++)
        for (plot_format k = 0; k < PLOT_FORMATS; k++) {
            if (!is_wanted(files, k) || (k == PLOT_SVG && !file->contents[k].n))
                continue;
            const char *below = file->is_detail ? "details/" : "";

            written += !file->is_detail;
            TALLY_TRY(tally_path(path, "%s/%s", files->path, below));
            TALLY_TRY(tally_directory_make(path));
            TALLY_TRY(tally_path(path, "%s/%s%s%s", files->path, below, file->name,
                                 extensions[k]));
            if (may_replace(path, &list))
                TALLY_TRY(tally_file_replace(path, file->contents[k].at,
                                             file->contents[k].n));
            else
                report_add(&kept, " %s%s%s", below, file->name, extensions[k]);
        }
    if (kept.n || kept.failed)
        return TALLY_FAIL(
            FILE,
            "%s has files that tally did not write or that were edited; they are not "
            "replaced, so remove them or name another folder:%s",
            files->path, tally_strbuf_text(&kept).at);
    fprintf(stderr,
            "The plots are in %s (%zu file%s%s); --plots %s%s writes only that plot\n",
            files->path, written, tally_text_plural(written),
            files->at[files->count - 1].is_detail ? ", and more in details/" : "",
            files->at->name, extensions[!is_wanted(files, PLOT_SVG)]);
    return TALLY_OK;
}

tally_status plot_files_write(const plot_files *files)
{
    if (files->count == 0)
        return TALLY_FAIL(FILE, "cannot write plots to %s: there are no values to plot",
                          files->path);
    return is_one_file(files->path) ? write_one(files) : write_folder(files);
}
