/* graph_files.c — any text as the tables of a graph, or as an OGB folder.
 *
 * The first byte chooses the options, and ~ separates the files. */

#include "data/source.h"
#include "fuzz.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const names[] = {"node-feat", "edge", "node-label", "train"};

enum { FILES = sizeof names / sizeof *names };

static void check_source(const char *spec)
{
    tally_source s, again;

    if (tally_source_open(&s, spec)) {
        assert(*tally_error_sentence());
        return;
    }
    tally_real *x = malloc(s.features * sizeof *x);

    for (uint64_t row = 0; row < s.train_count; row++) {
        int32_t label;

        assert(s.ops->fetch(&s, TALLY_TRAIN, &row, 1, x, &label) == TALLY_OK);
        assert(label >= 0 && (size_t)label < s.classes);
    }
    assert(tally_source_open_as(&again, spec, s.schema) == TALLY_OK &&
           again.hash == s.hash);
    tally_source_close(&again);
    tally_source_close(&s);
    free(x);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    char folder[] = "/tmp/tally-fuzz-XXXXXX", path[FILES][64], spec[256];

    if (count == 0 || !mkdtemp(folder)) return 0;
    for (size_t i = 0, at = 1; i < FILES; i++, at++) {
        snprintf(path[i], sizeof path[i], "%s/%s.csv", folder, names[i]);
        FILE *file = fopen(path[i], "wb");

        assert(file);
        while (at < count && bytes[at] != '~')
            fputc(bytes[at++], file);
        fclose(file);
    }
    if (*bytes & 1)
        snprintf(spec, sizeof spec, "graph:file=%s,split=%s", folder, folder);
    else
        snprintf(spec, sizeof spec, "graph:file=%s,edges=%s,label=y,directed=%s",
                 path[0], path[1], *bytes & 2 ? "true" : "false");
    check_source(spec);
    for (size_t i = 0; i < FILES; i++)
        unlink(path[i]);
    rmdir(folder);
    return 0;
}
