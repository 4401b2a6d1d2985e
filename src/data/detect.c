/* detect.c — the data source that reads a file or folder.
 *
 *     folder with MNIST's file names        idx
 *     tar or Parquet shards of images       pictures
 *     folder of shards, without images      jsonl; csv if a label is named
 *     other folder                          pictures
 *     .npz with edges; OGB folder           graph
 *     NumPy files for a model of images     image_arrays
 *     .csv, .tsv, other NumPy files         csv
 *     lines such as "1 3:0.5 7:1"           libsvm
 *     .jsonl, .ndjson, .json, other JSON    jsonl
 *     Parquet, Arrow                        jsonl
 *     .bin with tokens, or a folder of them tokenized
 *     .txt, .text, .md                      text
 *
 * For a language model, folders and CSV files are jsonl too.  For a text classifier all is
 * labeled_text.
 * Anything else is an error rather than a guess.  A last extension such as .gz does not
 * count, and in an archive the name of its file does. */

#include "data/detect.h"

#include "base/system/directory.h"
#include "data/graph/graph.h"
#include "data/image/shards/probe.h"
#include "data/io/file_name.h"
#include "data/io/npz.h"
#include "data/io/stream.h"
#include "data/messages/advice.h"
#include "data/rows/files.h"
#include "data/tabular/blocks/dense_table.h"
#include "data/tabular/table.h"
#include "data/windows/token_file.h"

#include <stdio.h>
#include <string.h>

static const char tables[] = ".csv .tsv .npy";

static const char *detect_folder(const char *path, tally_data_hint hint)
{
    const bool is_idx = tally_exists_in(path, "train-images-idx3-ubyte") ||
                        tally_exists_in(path, "train-images-idx3-ubyte.gz");

    return is_idx ? "idx:dir"
           : hint == TALLY_HINT_NONE && !tally_folder_has_examples(path, false) &&
                   tally_folder_has_parts(path, TALLY_LIBSVM_EXTENSIONS)
               ? "libsvm:train"
           : hint == TALLY_HINT_TABLE && tally_folder_has_examples(path, true)
               ? "csv:train"
           : hint == TALLY_HINT_EXAMPLES || tally_folder_has_examples(path, false)
               ? "jsonl:train"
           : tally_folder_has_arrays(path) ? "csv:train"
                                           : "pictures:dir";
}

static tally_status detect_archive(const char *path, const char **source)
{
    __attribute__((cleanup(tally_npz_close))) tally_npz archive = {0};
    tally_npy array;
    bool is_graph;

    TALLY_TRY(tally_npz_read(&archive, path));
    TALLY_TRY(tally_npz_find(&archive, "adj_indptr", &array, &is_graph));
    if (!is_graph) TALLY_TRY(tally_npz_find(&archive, "edge_index", &array, &is_graph));
    *source = is_graph ? "graph:file" : "csv:train";
    return TALLY_OK;
}

/* Moves *at past a run of these characters, and returns whether there was one. */
static bool skip_any(const char **at, const char *characters)
{
    const size_t n = strspn(*at, characters);

    *at += n;
    return n > 0;
}

static bool is_label_alone(const char *at, const char *number)
{
    return skip_any(&at, number) && at[strspn(at, " \t\r")] == '\n';
}

/* Whether the first line that is neither a comment nor a label alone has a label and then
 * index:value pairs. */
static bool is_libsvm(const tally_stream *s)
{
    static const char digits[] = "0123456789", number[] = "0123456789+-.eE";
    const char *at = s->at + s->skip;

    for (skip_any(&at, " \t\r\n\f\v"); *at == '#' || is_label_alone(at, number);
         skip_any(&at, " \t\r\n\f\v"))
        at += strcspn(at, "\n");
    if (!skip_any(&at, number) || !skip_any(&at, " \t")) return false;
    if (strncmp(at, "qid:", 4) == 0) {
        at += 4;
        if (!skip_any(&at, digits) || !skip_any(&at, " \t")) return false;
    }
    if (!skip_any(&at, digits) || *at++ != ':' || !skip_any(&at, number)) return false;
    if (skip_any(&at, " \t") && skip_any(&at, digits)) return *at == ':';
    return *at && strchr("\r\n#", *at);
}

static tally_status detect_contents(const tally_stream *s, const char **source)
{
    const char *name = s->member ? s->member : s->name;

    if (s->binary && *s->at == 'P' && s->size) return detect_archive(s->name, source);
    if (s->binary || tally_name_is_of(name, tables)) return TALLY_OK;
    *source = "jsonl:train";
    if (tally_name_is_of(name, ".jsonl .ndjson .json")) return TALLY_OK;
    const bool sparse = is_libsvm(s);

    *source = sparse ? "libsvm:train" : "text:file";
    if (sparse || tally_name_is_of(name, ".txt .text .md")) return TALLY_OK;
    *source = "jsonl:train";
    if (s->type.kind == TALLY_FILE_DOCUMENT && s->at[s->skip] == '{') return TALLY_OK;
    TALLY_TRY(tally_stream_expect_table(s));
    return TALLY_FAIL(OPTION,
                      "cannot tell what kind of data %s is; for a table add --label or "
                      "--target COLUMN, for a text use --data text:file=%s",
                      s->name, TALLY_QUOTED(s->name));
}

static tally_status detect_file(const char *path, tally_data_hint hint,
                                const char *encoding, const char **source)
{
    TALLY_SCOPED_STREAM stream = {0};
    const bool is_told = hint == TALLY_HINT_TABLE || hint == TALLY_HINT_BYTES;

    *source = "jsonl:train";
    if (hint == TALLY_HINT_EXAMPLES && tally_name_is_of(path, ".csv .tsv"))
        return TALLY_OK;
    if (!is_told && tally_file_is_arrow(path)) return TALLY_OK;
    *source = hint == TALLY_HINT_BYTES ? "text:file" : "csv:train";
    if (is_told || tally_name_is_of(path, tables)) return TALLY_OK;
    if (tally_name_is_of(path, ".npz")) return detect_archive(path, source);
    /* The source may have a stored encoding, and checks the bytes. */
    TALLY_TRY(tally_stream_open(
        &stream, path, (tally_encoding){encoding ? encoding : TALLY_UNDECLARED}));
    return detect_contents(&stream, source);
}

tally_status tally_source_detect(const char *path, tally_data_hint hint,
                                 const char *encoding, char *spec, size_t most)
{
    const char *source = "";
    bool quoted = strchr(path, ',') != NULL;

    if (tally_is_directory(path)) TALLY_TRY(tally_folder_check_count(path));
    if (hint == TALLY_HINT_NODES ||
        (hint == TALLY_HINT_NONE && tally_path_is_ogb(path)))
        source = "graph:file";
    else if (hint == TALLY_HINT_LABELED_TEXTS)
        source = "labeled_text:train";
    else if (hint == TALLY_HINT_IMAGE_ARRAYS)
        source = "image_arrays:train";
    else if ((hint == TALLY_HINT_NONE || hint == TALLY_HINT_TABLE) &&
             tally_image_shards_probe(path, hint == TALLY_HINT_NONE))
        source = "pictures:dir";
    else if (hint != TALLY_HINT_TABLE && hint != TALLY_HINT_BYTES &&
             tally_path_has_tokens(path))
        source = "tokenized:train";
    else if (tally_is_directory(path))
        source = detect_folder(path, hint);
    else
        TALLY_TRY(detect_file(path, hint, encoding, &source));
    int length = snprintf(spec, most, "%s=%s%s%s", source, quoted ? "(" : "", path,
                          quoted ? ")" : "");
    if (length < 0 || (size_t)length >= most)
        return TALLY_FAIL(OPTION, "the path %.64s... is too long", path);
    return TALLY_OK;
}
