/* file_name.c — what the extension of a file's name promises.
 *
 * Other programs go by the name, so an output file has the format that its name says, or is
 * not written.  A name that promises nothing, such as out.txt or run.3, is always right. */

#include "data/io/file_name.h"

#include <string.h>
#include <strings.h>

const char tally_model_extensions[] =
    ".safetensors .onnx .gguf .pt .pth .h5 .keras .pkl";

static const char compressed[] = ".gz .xz .lzma .bz2 .zst .lz4 .z .zip .7z .tar .tgz";

const char tally_codec_extensions[] = ".gzip .zstd .bzip2";

static const char formats[] =
    ".csv .tsv .json .jsonl .ndjson .html .htm .md .markdown .xml .yaml .yml .toml "
    ".xlsx .xlsm .xlsb .xls .ods .numbers .parquet .pq .feather .arrow .orc .avro .npy .npz "
    ".pickle .hdf .hdf5 .mat .dta .sav .rds .arff .db .sqlite .sql .rar "
    ".pdf .doc .docx .odt .rtf .pptx .tex .rst .epub .ipynb .ps .eps "
    ".png .jpg .jpeg .gif .svg .webp .tif .tiff .bmp .pftrace .pb";

/* The length of the extension that path[0..length) ends in; 0: none of them. */
static size_t match(const char *path, size_t length, const char *extensions)
{
    for (const char *at = extensions; *at; at += strspn(at, " ")) {
        size_t n = strcspn(at, " ");

        if (length > n && strncasecmp(path + length - n, at, n) == 0) return n;
        at += n;
    }
    return 0;
}

bool tally_name_ends_in(const char *path, const char *extensions)
{
    return match(path, strlen(path), extensions) > 0;
}

bool tally_name_is_of(const char *path, const char *extensions)
{
    size_t length = strlen(path);

    return match(path, length, extensions) > 0 ||
           match(path, length - match(path, length, compressed), extensions) > 0 ||
           match(path, length - match(path, length, tally_codec_extensions),
                 extensions) > 0;
}

bool tally_name_is_compressed(const char *path)
{
    return tally_name_ends_in(path, compressed);
}

tally_status tally_name_check(const char *path, const char *extensions,
                              const char *what)
{
    if (!path || tally_name_ends_in(path, extensions)) return TALLY_OK;
    bool compresses = tally_name_is_compressed(path);

    if (!compresses && !tally_name_ends_in(path, formats) &&
        !tally_name_ends_in(path, tally_model_extensions))
        return TALLY_OK;
    return TALLY_FAIL(OPTION, "%s, not %s; use a name that ends in %.*s%s", what, path,
                      (int)strcspn(extensions, " "), extensions,
                      compresses ? ", and compress the file afterwards" : "");
}
