/* file.c — a custom network, from a text file with one layer per line.
 *
 *     conv out=16 size=3          a layer and its options
 *     residual                    a block up to `end`, whose input is added
 *       conv out=16 size=3 pad=1
 *     shortcut                    optional: layers on the shortcut path
 *       conv out=16 size=1
 *     end
 *     dense                       the last line: without `out`, one output per class
 *
 * layer_file.c parses the text.  Errors name the file and line.  The option `lines`
 * holds the same text with `;` between lines, which is how a run stores its model. */

#include "base/file.h"

#include "base/allocation.h"
#include "model/arch/layer_file.h"
#include "model/branch.h"
#include "model/model.h"

#include <stdlib.h>
#include <string.h>

enum { BYTES_MOST = 1 << 20, DEPTH_MOST = 16, LINES_MAX = 8192 };

typedef struct file {
    char *path, *lines; /* path takes precedence */
} file;

static const tally_option options[] = {
    TALLY_OPTION(TEXT, file, path, NULL, NULL,
                 "model file with one layer per line, such as conv out=16 size=3"),
    TALLY_OPTION(TEXT, file, lines, NULL, NULL,
                 "the layers inline, used if there is no path: conv out=16 "
                 "size=3;relu;dense"),
    TALLY_END,
};

/* The residual blocks that are open, and their first lines. */
typedef struct open_branches {
    tally_branch at[DEPTH_MOST];
    size_t line[DEPTH_MOST];
    size_t count;
} open_branches;

static tally_status open_branch(open_branches *open, tally_net *net, size_t line)
{
    if (open->count == DEPTH_MOST)
        return TALLY_FAIL(FORMAT, "more than %d residual blocks are nested",
                          DEPTH_MOST);
    TALLY_TRY(tally_branch_open(&open->at[open->count], net));
    open->line[open->count++] = line;
    return TALLY_OK;
}

/* Handles "shortcut" or "end". */
static tally_status continue_branch(open_branches *open, tally_net *net,
                                    const char *word)
{
    tally_branch *b = open->count > 0 ? &open->at[open->count - 1] : NULL;

    if (!b) return TALLY_FAIL(FORMAT, "%s without a residual before it", word);
    if (strcmp(word, "shortcut") == 0) {
        if (b->main[0])
            return TALLY_FAIL(FORMAT, "a residual block can have only one shortcut");
        return tally_branch_shortcut(b, net);
    }
    open->count--;
    return tally_branch_close(b, net);
}

/* The last line may leave the number of outputs to the data. */
static tally_status add_line(open_branches *open, tally_net *net, const tally_line *l,
                             bool last, size_t classes)
{
    if (strcmp(l->spec, "residual") == 0) return open_branch(open, net, l->number);
    if (strcmp(l->spec, "shortcut") == 0 || strcmp(l->spec, "end") == 0)
        return continue_branch(open, net, l->spec);
    if (last && strcmp(l->spec, "dense") == 0)
        return tally_net_addf(net, "dense:out=%zu", classes);
    return tally_net_add(net, l->spec);
}

static tally_status at_line(tally_status status, const char *path, size_t line)
{
    if (!status) return TALLY_OK;
    return tally_fail(status, __FILE__, __LINE__, __func__, "%s:%zu: %s", path, line,
                      tally_error_sentence());
}

static tally_status add_lines(const char *path, const tally_lines *l, tally_net *net,
                              size_t classes)
{
    open_branches open = {.count = 0};

    for (size_t i = 0; i < l->count; i++)
        TALLY_TRY(at_line(add_line(&open, net, &l->at[i], i + 1 == l->count, classes),
                          path, l->at[i].number));
    if (open.count > 0)
        return TALLY_FAIL(FORMAT, "%s:%zu: the residual that begins here has no end",
                          path, open.line[open.count - 1]);
    return TALLY_OK;
}

/* The file name for errors. */
static const char *name_of(const file *o)
{
    return o->path ? o->path : "lines";
}

static tally_status read_lines(const file *o, tally_lines *lines)
{
    TALLY_SCOPED char *bytes = NULL;
    size_t n = 0;

    if (!o->path && !o->lines)
        return TALLY_FAIL(OPTION,
                          "model file needs path=FILE, a text file with one layer per "
                          "line, or lines=LAYER;LAYER;...");
    if (o->path) {
        TALLY_TRY(tally_file_read(o->path, BYTES_MOST, &bytes, &n));
    } else {
        bytes = strdup(o->lines);
        if (!bytes) return TALLY_FAIL(MEMORY, "no memory for the lines of a model");
        for (; bytes[n]; n++)
            if (bytes[n] == ';') bytes[n] = '\n';
    }
    TALLY_TRY(tally_lines_read(lines, name_of(o), (const uint8_t *)bytes, n));
    if (lines->count <= LINES_MAX) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s has %zu layers, which exceeds the limit of %d",
                      name_of(o), lines->count, LINES_MAX);
}

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    __attribute__((cleanup(tally_lines_close))) tally_lines lines = {0};

    (void)features;
    TALLY_TRY(read_lines(chosen, &lines));
    return add_lines(name_of(chosen), &lines, net, classes);
}

/* "conv:out=16,size=3" and "relu" -> "conv out=16 size=3;relu"; no value of an option
 * has a comma. */
static tally_status join(const tally_lines *l, const char *name, char **text)
{
    size_t length = 1;

    for (size_t i = 0; i < l->count; i++) {
        length += strlen(l->at[i].spec) + 1;
        if (strchr(l->at[i].spec, ';'))
            return TALLY_FAIL(FORMAT,
                              "%s:%zu: %s contains a semicolon, which is reserved to "
                              "separate layers",
                              name, l->at[i].number, l->at[i].spec);
    }
    char *to = *text = malloc(length);
    if (!to) return TALLY_FAIL(MEMORY, "no memory for the lines of %s", name);
    for (size_t i = 0; i < l->count; i++) {
        if (i > 0) *to++ = ';';
        for (const char *p = l->at[i].spec; *p; p++)
            *to++ = (char)(*p == ':' || *p == ',' ? ' ' : *p);
    }
    *to = '\0';
    return TALLY_OK;
}

static tally_status hold(void *chosen)
{
    file *o = chosen;
    char *text = NULL;
    __attribute__((cleanup(tally_lines_close))) tally_lines lines = {0};

    if (!o->path) return TALLY_OK;
    TALLY_TRY(read_lines(o, &lines));
    TALLY_TRY(join(&lines, o->path, &text));
    free(o->path);
    free(o->lines);
    o->path = NULL;
    o->lines = text;
    return TALLY_OK;
}

const tally_model_ops tally_model_file = {
    .about = {.name = "file",
              .brief = "a custom network, from a text file with one layer per line",
              .paper = "",
              .options = options,
              .options_size = sizeof(file),
              .brings = "provides optional_table"},
    .build = build,
    .hold = hold,
};
