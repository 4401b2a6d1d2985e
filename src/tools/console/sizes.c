/* sizes.c — bytes and counts on a command line: units, ranges and lists. */

#include "tools/console/sizes.h"

#include "base/text.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const uint64_t max_size = UINT64_C(1) << 40;

/* A letter alone is binary in a number of bytes, as in nccl-tests, and decimal in a number of parameters.
 * A factor of 0 means that the unit does not apply. */
/* clang-format off */
static const struct unit {
    const char *name;
    double bytes, parameters;
} units[] = {
    {"", 1, 1}, {"k", 0, 1e3}, {"K", 0x1p10, 1e3}, {"M", 0x1p20, 1e6}, {"G", 0x1p30, 1e9},
    {"B", 1, 1e9}, {"T", 0x1p40, 1e12},
    {"kB", 1e3}, {"KB", 1e3}, {"MB", 1e6}, {"GB", 1e9}, {"TB", 1e12},
    {"KiB", 0x1p10}, {"MiB", 0x1p20}, {"GiB", 0x1p30}, {"TiB", 0x1p40},
};

/* clang-format on */

/* Returns the unit after the number, or NULL if the text is no such pair. */
static const struct unit *read_quantity(const char *text, double *number)
{
    const size_t length = strspn(text, "0123456789.e");
    char *end;

    *number = strtod(text, &end);
    if (!length || end != text + length) return NULL;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        if (strcmp(end, units[i].name) == 0) return &units[i];
    return NULL;
}

static bool to_size(double x, uint64_t *size)
{
    if (!(x >= 1 && x <= (double)max_size) || fabs(x - rint(x)) > 1e-3) return false;
    *size = (uint64_t)rint(x);
    return true;
}

tally_status cli_sizes_parameters(const char *text, size_t bytes_each, uint64_t *count)
{
    double number;
    const struct unit *u = read_quantity(text, &number);

    if (u && to_size(u->parameters > 0 ? number * u->parameters
                                       : floor(number * u->bytes / (double)bytes_each),
                     count))
        return TALLY_OK;
    if (strchr(text, ',') || strstr(text, ".."))
        return TALLY_FAIL(
            OPTION,
            "--parameters %s: it takes one size, such as 25M, and no list or range; run the command once for each size",
            text);
    return TALLY_FAIL(
        OPTION,
        "--parameters %s: expected a count of at most 1T, such as 25M or 7B, or a size such as 100MB",
        text);
}

tally_status cli_sizes_count(const char *name, const char *text, uint64_t least,
                             uint64_t most, uint64_t *value)
{
    *value = 0;
    if (!text) return TALLY_OK;
    if (!tally_text_count(text, value) || *value < least || *value > most)
        return TALLY_FAIL(OPTION, "%s=%s is not a count in [%llu, %llu]", name, text,
                          (unsigned long long)least, (unsigned long long)most);
    return TALLY_OK;
}

/* ---- lists and ranges ---- */

typedef struct list_format {
    const char *name;
    uint64_t factor;   /* between the values of a range */
    uint64_t min, max; /* of a count; max is 0 for bytes */
} list_format;

static tally_status read_value(const list_format *f, const char *text, size_t length,
                               uint64_t *value)
{
    char word[64];
    double number;

    snprintf(word, sizeof word, "%.*s", (int)length, text);
    if (f->max) return cli_sizes_count(f->name, word, f->min, f->max, value);
    const struct unit *u = read_quantity(word, &number);

    if (u && to_size(number * u->bytes, value)) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "sizes: %s is not a number of bytes such as 4096, 4KiB or 100MB, of at most 1TiB",
        word);
}

static tally_status add(const list_format *f, uint64_t value, cli_sizes *list)
{
    if (list->count == CLI_SIZES_MOST)
        return TALLY_FAIL(OPTION, "%s: more than %d values", f->name, CLI_SIZES_MOST);
    list->at[list->count++] = (size_t)value;
    return TALLY_OK;
}

static tally_status read_range(const list_format *f, const char *text, size_t length,
                               cli_sizes *list)
{
    const char *dots = strstr(text, "..");
    const size_t before = dots && dots < text + length ? (size_t)(dots - text) : length;
    uint64_t first = 0, last = 0;

    TALLY_TRY(read_value(f, text, before, &first));
    if (before == length) return add(f, first, list);
    TALLY_TRY(read_value(f, text + before + 2, length - before - 2, &last));
    if (last < first)
        return TALLY_FAIL(OPTION, "%s: %.*s ends below its start", f->name, (int)length,
                          text);
    for (uint64_t at = first; at < last; at *= f->factor)
        TALLY_TRY(add(f, at, list));
    return add(f, last, list);
}

static tally_status read_list(list_format f, const char *text, cli_sizes *list)
{
    *list = (cli_sizes){0};
    for (;;) {
        const size_t length = strcspn(text, ",");

        TALLY_TRY(read_range(&f, text, length, list));
        if (!text[length]) return TALLY_OK;
        text += length + 1;
    }
}

tally_status cli_sizes_read(const char *text, size_t factor, cli_sizes *sizes)
{
    return read_list((list_format){"sizes", factor}, text, sizes);
}

tally_status cli_sizes_counts(const char *name, const char *text, uint64_t least,
                              uint64_t most, cli_sizes *counts)
{
    return text ? read_list((list_format){name, 2, least, most}, text, counts)
                : TALLY_OK;
}

static int by_size(const void *a, const void *b)
{
    const size_t x = *(const size_t *)a, y = *(const size_t *)b;

    return (x > y) - (x < y);
}

void cli_sizes_sort(cli_sizes *sizes)
{
    size_t kept = 0;

    qsort(sizes->at, sizes->count, sizeof *sizes->at, by_size);
    for (size_t i = 0; i < sizes->count; i++)
        if (i == 0 || sizes->at[i] != sizes->at[kept - 1])
            sizes->at[kept++] = sizes->at[i];
    sizes->count = kept;
}
