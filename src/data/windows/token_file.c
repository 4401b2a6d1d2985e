/* token_file.c — the token files of nanoGPT and llm.c.
 *
 *     nanoGPT    uint16 tokens; some forks write uint32 or int64
 *     llm.c      256 int32: 20240520, 1, count, 0, ...; then uint16 tokens
 *                           20240801, 7, count, 0, ...; then uint32 tokens
 *
 * All numbers are little-endian. */

#include "data/windows/token_file.h"

#include "base/scalar.h"
#include "data/io/file.h"
#include "data/io/file_name.h"
#include "data/io/file_type.h"
#include "data/rows/files.h"

#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

enum {
    HEADER_BYTES = 1024,
    HEAD_BYTES = 1 << 15,
    GPT2_MAGIC = 20240520,
    LLAMA_MAGIC = 20240801
};

static uint64_t word_at(tally_passage head, size_t i)
{
    return head.n < 4 * i + 4
               ? 0
               : tally_unsigned_at((const uint8_t *)head.at + 4 * i, 4, true);
}

/* llm.c starts its checkpoints, tokenizers and evaluation sets with other dates of that year, and
 * a version.  As tokens, the first bytes are unlikely to be followed by the zeros of a header. */
static bool has_header(tally_passage head)
{
    return word_at(head, 0) / 10000 == 2024 && word_at(head, 1) < 256 &&
           word_at(head, 255) == 0;
}

/* No vocabulary has more than 2^19 tokens, and no text has a token below 8 in every other place.  A
 * small negative number, such as a label of -100, tells nothing. */
static size_t detect_width(tally_passage head)
{
    uint64_t half[2] = {0};

    for (size_t i = 0; i < head.n / 4; i++)
        if (word_at(head, i) < UINT32_MAX - UINT8_MAX) half[i % 2] |= word_at(head, i);
    const uint64_t bits = half[0] | half[1];

    if (!bits || !(bits >> 16 == 0 || (bits >> 19 == 0 && bits & 0xff00))) return 2;
    return half[1] ? 4 : 8;
}

static tally_status parse_header(tally_token_file *f, const char *name,
                                 tally_passage head, uint64_t size, size_t width)
{
    const uint64_t magic = word_at(head, 0), version = word_at(head, 1);

    if (!(magic == GPT2_MAGIC && version == 1) &&
        !(magic == LLAMA_MAGIC && version == 7))
        return TALLY_FAIL(FORMAT,
                          "%s is a file of llm.c with magic number %" PRIu64
                          " and version %" PRIu64
                          ", expected tokens: %d and 1, or %d and 7",
                          name, magic, version, GPT2_MAGIC, LLAMA_MAGIC);
    *f =
        (tally_token_file){HEADER_BYTES, magic == GPT2_MAGIC ? 2 : 4, word_at(head, 2)};
    if (width && width != f->width)
        return TALLY_FAIL(
            FORMAT, "%s has uint%" PRIu64 " tokens by its header; remove --data.dtype",
            name, 8 * f->width);
    if (size == f->offset + f->count * f->width) return TALLY_OK;
    return TALLY_FAIL(FORMAT,
                      "%s has %" PRIu64 " bytes, expected %" PRIu64 " for the %" PRIu64
                      " tokens of its header",
                      name, size, f->offset + f->count * f->width, f->count);
}

tally_status tally_token_file_parse(tally_token_file *f, const char *name,
                                    tally_passage head, uint64_t size, size_t width)
{
    const tally_file_type type = tally_file_type_of(head.at, head.n);

    if (has_header(head)) return parse_header(f, name, head, size, width);
    if (!width && type.kind >= TALLY_FILE_NUMPY && type.kind != TALLY_FILE_BINARY)
        return TALLY_FAIL(
            FORMAT,
            "%s is %s, expected uncompressed tokens; --data.dtype uint16 reads it anyway",
            name, type.name);
    const size_t detected = detect_width(head);

    if (!width) width = detected;
    *f = (tally_token_file){0, width, size / width, detected};
    if (size % width == 0) return TALLY_OK;
    return TALLY_FAIL(FORMAT,
                      "%s has %" PRIu64
                      " bytes, expected a multiple of %zu for uint%zu tokens",
                      name, size, width, 8 * width);
}

static tally_status read_head(const char *path, char bytes[HEAD_BYTES],
                              tally_passage *head, uint64_t *size)
{
    struct stat facts;

    if (stat(path, &facts) != 0 || !S_ISREG(facts.st_mode))
        return TALLY_FAIL(FILE, "cannot read tokens from %s: expected a regular file",
                          path);
    *size = (uint64_t)facts.st_size;
    *head = (tally_passage){bytes, tally_min(*size, HEAD_BYTES)};
    return tally_read_at(path, 0, bytes, head->n);
}

tally_status tally_token_file_read(tally_token_file *f, const char *path, size_t width)
{
    char bytes[HEAD_BYTES];
    tally_passage head = {0};
    uint64_t size = 0;

    TALLY_TRY(read_head(path, bytes, &head, &size));
    return tally_token_file_parse(f, path, head, size, width);
}

/* CIFAR-100 has a train.bin too, whose records start with a coarse and a fine label. */
static bool is_cifar_100(tally_passage head)
{
    enum { RECORD = 3074, COARSE = 20, FINE = 100 };

    size_t nonzero = 0;

    for (size_t i = 0; i + 1 < head.n; i += RECORD)
        if ((uint8_t)head.at[i] >= COARSE || (uint8_t)head.at[i + 1] >= FINE)
            return false;
    for (size_t i = 1; i < head.n; i += 2) /* none with a small vocabulary */
        nonzero += head.at[i] != 0;
    return nonzero > 0;
}

static bool is_token_file(const char *path, bool is_named)
{
    const char *name = basename(path);
    char bytes[HEAD_BYTES];
    tally_passage head = {0};
    uint64_t size;

    if (read_head(path, bytes, &head, &size)) return false;
    return has_header(head) ||
           ((is_named || strstr(path, "train") || strpbrk(name, "0123456789")) &&
            !strstr(name, "_batch") && !is_cifar_100(head) &&
            tally_file_type_of(head.at, head.n).kind == TALLY_FILE_BINARY);
}

bool tally_path_has_tokens(const char *path)
{
    __attribute__((cleanup(tally_example_files_close))) tally_example_files files = {0};
    const char *const paths[3] = {path};
    const bool is_named = tally_name_ends_in(path, ".bin");

    return (is_named || (tally_folder_has_parts(path, ".bin") &&
                         !tally_folder_has_examples(path, true))) &&
           !tally_parts_find(&files, paths, ".bin") &&
           is_token_file(*files.of[TALLY_TRAIN].path, is_named);
}
