/* safetensors_write.c — writes named arrays to a file that others read too, or to memory.
 *
 * The header is padded with spaces so that the data starts on a multiple of 64 bytes
 * (the format asks for nothing, other writers take 8) and may be mapped and used where
 * it lies; 64-bit types go first, so that every array starts on its own alignment. */

#include "tally/layout.h"

#include "base/allocation.h"
#include "model/weights/safetensors.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__,
               "arrays are written as they lie in memory");

static const size_t alignment = 64;

/* Where the bytes go: to a file or, without one, to memory, once there is some. */
typedef struct sink {
    const char *name; /* for sentences */
    tally_file *file;
    unsigned char *to;
    size_t size;
    tally_array_writer writer;
} sink;

static tally_status put(sink *s, const void *p, size_t n)
{
    if (s->file) return tally_file_write(s->file, p, n);
    if (s->to && n) memcpy(s->to + s->size, p, n);
    s->size += n;
    return TALLY_OK;
}

static json_t *describe(const tally_array *a, size_t first)
{
    json_t *shape = json_array();

    for (size_t i = 0; i < a->dimensions; i++)
        json_array_append_new(shape, json_integer((json_int_t)a->shape[i]));
    return json_pack("{s:s, s:o, s:[I,I]}", "dtype", a->dtype, "shape", shape,
                     "data_offsets", (json_int_t)first, (json_int_t)(first + a->bytes));
}

/* Indices of arrays in the order of their data: 64-bit types, then shorter ones. */
static void put_in_order(const tally_array *arrays, size_t count, size_t *order)
{
    size_t n = 0;

    for (size_t bits = 64; bits >= 8; bits /= 2)
        for (size_t i = 0; i < count; i++)
            if (tally_safetensors_bits(arrays[i].dtype) == bits) order[n++] = i;
}

static tally_status describe_all(json_t *header, const tally_array *arrays,
                                 size_t count, const size_t *order, const char *path)
{
    size_t first = 0;

    for (size_t i = 0; i < count; i++) {
        const tally_array *a = &arrays[order[i]];

        if (json_object_get(header, a->name))
            return TALLY_FAIL(FORMAT, "%s: two tensors are named %s", path, a->name);
        if (json_object_set_new(header, a->name, describe(a, first)) != 0)
            return TALLY_FAIL(FORMAT, "%s: the tensor name %s is not UTF-8", path,
                              a->name);
        first += a->bytes;
    }
    return TALLY_OK;
}

static tally_status write_header(sink *s, const json_t *header)
{
    static const char spaces[] =
        "                                                                ";
    TALLY_SCOPED char *text = json_dumps(header, JSON_COMPACT);
    if (!text) return TALLY_FAIL(MEMORY, "%s: no memory for its header", s->name);
    size_t length = strlen(text);
    size_t padding = (alignment - (8 + length) % alignment) % alignment;
    uint64_t total = length + padding;

    TALLY_TRY(put(s, &total, sizeof total));
    TALLY_TRY(put(s, text, length));
    return put(s, spaces, padding);
}

static tally_status write_to(sink *s, const tally_array *arrays, size_t count,
                             const char *const *metadata)
{
    json_auto_t *header = json_object();
    json_auto_t *map = json_object();
    TALLY_SCOPED size_t *order = calloc(count + 1, sizeof *order);

    for (; map && *metadata; metadata += 2)
        json_object_set_new(map, metadata[0], json_string(metadata[1]));
    if (!order || json_object_set(header, "__metadata__", map) != 0)
        return TALLY_FAIL(MEMORY, "%s: no memory for its header", s->name);
    put_in_order(arrays, count, order);
    TALLY_TRY(describe_all(header, arrays, count, order, s->name));
    TALLY_TRY(write_header(s, header));
    for (size_t i = 0; i < count; i++)
        if (arrays[order[i]].data)
            TALLY_TRY(put(s, arrays[order[i]].data, arrays[order[i]].bytes));
        else if (s->writer.write && arrays[order[i]].bytes)
            TALLY_TRY(s->writer.write(s->writer.context, order[i], s->file));
    return TALLY_OK;
}

tally_status tally_safetensors_write(tally_file *f, const tally_array *arrays,
                                     size_t count, const char *const *metadata)
{
    return write_to(&(sink){.name = f->path, .file = f}, arrays, count, metadata);
}

tally_status tally_safetensors_stream(tally_file *f, const tally_array *arrays,
                                      size_t count, const char *const *metadata,
                                      tally_array_writer writer)
{
    return write_to(&(sink){.name = f->path, .file = f, .writer = writer}, arrays,
                    count, metadata);
}

tally_status tally_safetensors_pack(const tally_array *arrays, size_t count,
                                    const char *const *metadata, void **bytes,
                                    size_t *size)
{
    sink s = {.name = "arrays in memory"};

    TALLY_TRY(write_to(&s, arrays, count, metadata)); /* how long it is */
    *size = s.size;
    *bytes = s.to = tally_allocate(s.size, 1);
    s.size = 0;
    if (!s.to) return TALLY_FAIL(MEMORY, "no memory for %zu bytes of arrays", *size);
    tally_status status = write_to(&s, arrays, count, metadata);
    if (!status) return TALLY_OK;
    free(*bytes);
    *bytes = NULL;
    return status;
}
