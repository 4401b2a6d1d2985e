/* sparse_coders.c — the messages of topk, which the kernels have as they are sent, and those of chunk_topk,
 * whose chunks the kernels have in slots. */

#include "parallel/codec/chunk_topk.h"
#include "parallel/codec/sparse.h"
#include "parallel/device/coder.h"

/* ---- topk ---- */

static bool describe_topk(device_messages *m)
{
    if (!coder_is_for(m, "topk")) return false;
    m->density = coder_number(m, "k");
    return m->plan.codec->most <= UINT32_MAX;
}

static size_t topk_bytes(const device_messages *m, size_t count)
{
    return tally_codec_bound(m->plan.codec, count);
}

static tally_status check_topk(const device_messages *m, size_t i,
                               const unsigned char *bytes)
{
    const size_t n = m->places[i].span.count;

    return tally_sparse_read(m->plan.codec, bytes + m->places[i].byte,
                             tally_codec_share(m->density, n), n, NULL);
}

const device_coder device_coder_topk = {describe_topk, KERNEL_write_entries,
                                        KERNEL_read_entries, check_topk,
                                        .selection_bytes = topk_bytes};

/* ---- chunk_topk ---- */

/* The tables for shorter chunks would exceed the vector. */
enum { MIN_CHUNK = 64 };

static const chunk_topk *options_of(const device_messages *m)
{
    return m->plan.codec->options;
}

static size_t max_bits(const device_messages *m, size_t count)
{
    return tally_chunk_max_bits(m->sparse.format, tally_codec_share(m->density, count),
                                count);
}

static bool describe_chunks(device_messages *m)
{
    if (!coder_is_for(m, "chunk_topk")) return false;
    m->density = options_of(m)->k;
    m->chunk = (size_t)options_of(m)->chunk;
    m->sparse.format = format_of(options_of(m));
    return m->chunk >= MIN_CHUNK && max_bits(m, m->chunk) <= (chunk_header)-1;
}

static size_t slot_bytes(const device_messages *m, size_t count)
{
    return sizeof(chunk_header) + tally_divide_up(max_bits(m, count), 8);
}

static const device_selection *first_chunk(const device_messages *m, size_t i)
{
    return (const device_selection *)m->selections.here + m->places[i].selection;
}

static tally_bit_reader slot_reader(const unsigned char *bytes,
                                    const device_selection *chunk, size_t *bits)
{
    const unsigned char *begin = bytes + chunk->byte + sizeof(chunk_header);
    chunk_header header;

    memcpy(&header, bytes + chunk->byte, sizeof header);
    *bits = le16toh(header);
    return (tally_bit_reader){.bits.from = begin,
                              .end = begin + tally_divide_up(*bits, 8)};
}

/* The table of a quantizer is not finite if a value is not. */
static tally_status check_chunks(const device_messages *m, size_t i,
                                 const unsigned char *bytes)
{
    const tally_quantizer quantizer = m->sparse.format.values;

    for (const device_selection *c = first_chunk(m, i); c < first_chunk(m, i + 1);
         c++) {
        size_t bits;
        tally_bit_reader from = slot_reader(bytes, c, &bits);
        const uint64_t levels = tally_levels_read(quantizer, &from);

        if (quantizer == TALLY_UNQUANTIZED)
            TALLY_TRY(read_chunk(options_of(m), &from, c->span.count, NULL));
        for (unsigned code = 0; code < TALLY_MAX_LEVELS; code++)
            if (!isfinite(tally_level(levels, code)))
                return TALLY_FAIL(FORMAT,
                                  "compressor chunk_topk: a level is not finite");
    }
    return TALLY_OK;
}

static void copy_bits(tally_bit_reader *from, size_t bits, tally_packer *to)
{
    for (unsigned n; bits > 0; bits -= n) {
        n = (unsigned)tally_min(bits, 56);
        tally_pack(to, tally_read_bits(from, n), n);
    }
}

static size_t section_chunks(const device_messages *m)
{
    return tally_divide_up(SECTION_VALUES, m->chunk);
}

static size_t join_chunks(const device_messages *m, size_t i, unsigned char *message)
{
    const device_selection *chunks = first_chunk(m, i);
    const size_t count = (size_t)(first_chunk(m, i + 1) - chunks),
                 each = section_chunks(m);
    tally_packer to = {.to = message +
                             header_bytes(options_of(m), m->places[i].span.count)};

    for (size_t section = 0, first = 0; first < count; section++, first += each) {
        const unsigned char *begin = to.to;

        for (size_t c = first; c < tally_min(first + each, count); c++) {
            size_t bits;
            tally_bit_reader from = slot_reader(m->bytes.here, &chunks[c], &bits);

            copy_bits(&from, bits, &to);
        }
        tally_pack_end(&to);
        const section_size size = (section_size)(to.to - begin);

        if (first + each < count)
            memcpy(message + section * sizeof size, &size, sizeof size);
    }
    return (size_t)(to.to - message);
}

static size_t bits_left(const tally_bit_reader *from)
{
    return 8 * (size_t)(from->end - from->bits.from) + from->bits.count;
}

/* A valid chunk fits into its slot.  The kernel does not read the header. */
static tally_status split_off(const device_messages *m, const device_selection *chunk,
                              tally_bit_reader *from, unsigned char *bytes)
{
    tally_bit_reader begin = *from;
    tally_packer to = {.to = bytes + chunk->byte + sizeof(chunk_header)};

    TALLY_TRY(read_chunk(options_of(m), from, chunk->span.count, NULL));
    copy_bits(&begin, bits_left(&begin) - bits_left(from), &to);
    tally_pack_end(&to);
    return TALLY_OK;
}

static tally_status split_chunks(const device_messages *m, size_t i,
                                 const unsigned char *message, size_t size,
                                 unsigned char *bytes)
{
    const device_selection *chunks = first_chunk(m, i);
    const size_t count = (size_t)(first_chunk(m, i + 1) - chunks),
                 each = section_chunks(m);
    tally_bit_reader from = {0};

    for (size_t section = 0, first = 0; first < count; section++, first += each) {
        TALLY_TRY(next_section(options_of(m), m->places[i].span.count, message, size,
                               section, &from));
        for (size_t c = first; c < tally_min(first + each, count); c++)
            TALLY_TRY(split_off(m, &chunks[c], &from, bytes));
        TALLY_TRY(check_section_end(&from));
    }
    return TALLY_OK;
}

const device_coder device_coder_chunk_topk = {
    describe_chunks,      KERNEL_write_chunks,           KERNEL_read_chunks,
    check_chunks,         .selection_bytes = slot_bytes, .join = join_chunks,
    .split = split_chunks};
