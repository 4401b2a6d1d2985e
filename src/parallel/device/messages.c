/* messages.c — the messages of a compressor on a device: where they lie, and the kernels' launches. */

#include "parallel/device/messages.h"

#include "base/scalar.h"
#include "kernels/random/random.h"
#include "parallel/codec/codec.h"
#include "parallel/device/coder.h"

#include <stdlib.h>

enum { MIN_UNIT_VALUES = 2048, SPARSE_UNIT_VALUES = 4096, MESSAGE_ALIGNMENT = 8 };

static bool find_coder(device_messages *m)
{
    static const device_coder *const coders[] = {
        &device_coder_floats, &device_coder_signs, &device_coder_qsgd,
        &device_coder_topk, &device_coder_chunk_topk};

    for (size_t k = 0; !m->coder && k < sizeof coders / sizeof(const device_coder *);
         k++)
        if (coders[k]->describe(m)) m->coder = coders[k];
    return m->coder;
}

bool device_messages_support(const tally_codec *codec, bool has_residual)
{
    device_messages m = {.plan.codec = codec};

    return find_coder(&m) && !(has_residual && m.coder == &device_coder_floats);
}

bool device_messages_are_halves(const tally_codec *codec, device_type *type)
{
    device_messages m = {.plan.codec = codec};
    const bool are_floats = device_coder_floats.describe(&m);

    *type = m.format.type;
    return are_floats && device_type_bytes(*type) == sizeof(uint16_t);
}

/* ---- the layout: a first pass counts, and a second one fills the tables ---- */

static bool is_sparse(const device_messages *m)
{
    return m->coder->selection_bytes;
}

static void add_unit(const device_messages *m, device_unit unit, message_place *next)
{
    if (m->units.here) ((device_unit *)m->units.here)[next->unit] = unit;
    next->unit++;
}

/* A unit begins with a word of codes and with a scale. */
static size_t dense_unit_values(const device_messages *m)
{
    const size_t block = tally_max(m->format.block, 1);
    size_t values = tally_round_up(MIN_UNIT_VALUES, block);

    while (values % 64)
        values += block;
    return values;
}

static void lay_out_dense(const device_messages *m, tally_span span,
                          message_place *next)
{
    const size_t most = dense_unit_values(m);

    for (size_t at = 0; at < span.count; at += most) {
        device_unit unit = {
            {span.first + at, tally_min(span.count - at, most)},
            next->byte,
            next->byte
        };

        m->coder->locate(m, span.count, at, &unit);
        add_unit(m, unit, next);
    }
    next->byte += tally_codec_bound(m->plan.codec, span.count);
}

static void lay_out_selection(const device_messages *m, tally_span span,
                              message_place *next)
{
    const device_selection s = {
        span,        tally_codec_share(m->density, span.count),
        next->unit,  tally_divide_up(span.count, SPARSE_UNIT_VALUES),
        next->entry, next->byte};

    for (size_t at = 0; at < span.count; at += SPARSE_UNIT_VALUES)
        add_unit(m,
                 (device_unit){
                     {span.first + at, tally_min(span.count - at, SPARSE_UNIT_VALUES)},
                     .selection = next->selection
        },
                 next);
    if (m->selections.here)
        ((device_selection *)m->selections.here)[next->selection] = s;
    next->selection++;
    next->entry += s.kept;
    next->byte += m->coder->selection_bytes(m, span.count);
}

static void lay_out(const device_messages *m, const tally_span *spans)
{
    const size_t block = is_sparse(m) ? m->chunk : m->plan.block;
    message_place next = {0};

    for (size_t i = 0; i < m->plan.count; i++) {
        const size_t count = spans[i].count, most = block ? block : count;

        next.span = spans[i];
        m->places[i] = next;
        for (size_t at = 0; at < count; at += most)
            (is_sparse(m) ? lay_out_selection : lay_out_dense)(
                m, (tally_span){spans[i].first + at, tally_min(count - at, most)},
                &next);
        next.byte = tally_round_up(next.byte, MESSAGE_ALIGNMENT);
        next.joined +=
            tally_round_up(tally_codec_bound(m->plan.codec, count), MESSAGE_ALIGNMENT);
    }
    m->places[m->plan.count] = next;
}

static message_place totals_of(const device_messages *m)
{
    return m->places[m->plan.count];
}

static tally_status allocate_there(device_messages *m, size_t count, size_t size,
                                   void *at)
{
    return device_arena_allocate(&m->arena, DEVICE_MEMORY, count * size, at);
}

static tally_status open_selection(device_messages *m)
{
    const message_place all = totals_of(m);
    sparse_arguments *a = &m->sparse;

    TALLY_TRY(allocate_there(m, all.selection, sizeof *a->cuts, (void *)&a->cuts));
    TALLY_TRY(allocate_there(m, all.unit, sizeof *a->counts, (void *)&a->counts));
    TALLY_TRY(allocate_there(m, all.entry, sizeof *a->entries.index,
                             (void *)&a->entries.index));
    TALLY_TRY(allocate_there(m, all.entry, sizeof *a->entries.value,
                             (void *)&a->entries.value));
    if (!m->coder->join) return TALLY_OK;
    TALLY_TRY(allocate_there(m, all.entry, sizeof *a->entries.code,
                             (void *)&a->entries.code));
    m->joined = tally_allocate(all.joined, 1);
    return m->joined
               ? TALLY_OK
               : TALLY_FAIL(MEMORY, "no memory for messages of %zu bytes", all.joined);
}

tally_status device_messages_open(device_messages *m, device *d,
                                  device_messages_plan plan)
{
    *m = (device_messages){.plan = plan, .arena = {d}};
    m->plan.spans = NULL;
    find_coder(m);
    m->places = tally_allocate(plan.count + 1, sizeof *m->places);
    if (!m->places) return TALLY_FAIL(MEMORY, "no memory for %zu messages", plan.count);
    lay_out(m, plan.spans);
    const message_place all = totals_of(m);
    const size_t unit_bytes = all.unit * sizeof(device_unit),
                 selection_bytes = all.selection * sizeof(device_selection);

    TALLY_TRY(device_mirror_open(&m->bytes, &m->arena,
                                 plan.copies * all.byte + MESSAGE_ALIGNMENT));
    TALLY_TRY(device_mirror_open(&m->units, &m->arena, unit_bytes));
    TALLY_TRY(device_mirror_open(&m->selections, &m->arena, selection_bytes));
    lay_out(m, plan.spans);
    m->sparse.selections = m->selections.there;
    TALLY_TRY(device_mirror_upload(&m->units, 0, unit_bytes));
    TALLY_TRY(device_mirror_upload(&m->selections, 0, selection_bytes));
    return is_sparse(m) && plan.encodes ? open_selection(m) : TALLY_OK;
}

void device_messages_close(device_messages *m)
{
    device_arena_free(&m->arena);
    free(m->places);
    free(m->joined);
    *m = (device_messages){0};
}

/* ---- the kernels ---- */

static bool has_selections_as_items(device_kernel kernel)
{
    return kernel == KERNEL_cut_largest || kernel == KERNEL_write_chunks ||
           kernel == KERNEL_read_chunks;
}

static tally_status run_sparse(const device_messages *m, device_kernel kernel,
                               message_range r, device_coding coding, unsigned shift)
{
    const message_place from = m->places[r.first], to = m->places[r.end];
    const bool by_selection = has_selections_as_items(kernel);
    sparse_arguments a = m->sparse;

    a.coding = coding;
    a.coding.first = by_selection ? from.selection : from.unit;
    a.shift = shift;
    return device_run(m->arena.device, kernel, &a,
                      (by_selection ? to.selection : to.unit) - a.coding.first);
}

static tally_status select_largest(const device_messages *m, message_range r,
                                   device_coding coding)
{
    for (unsigned shift = CUT_FIRST_SHIFT;; shift = cut_next_shift(shift)) {
        TALLY_TRY(run_sparse(m, KERNEL_count_largest, r, coding, shift));
        TALLY_TRY(run_sparse(m, KERNEL_cut_largest, r, coding, shift));
        if (shift == 0) return run_sparse(m, KERNEL_list_largest, r, coding, 0);
    }
}

static tally_status run_coder(const device_messages *m, device_kernel kernel,
                              message_range r, device_coding coding, uint64_t step)
{
    if (is_sparse(m)) return run_sparse(m, kernel, r, coding, 0);
    coding.first = m->places[r.first].unit;
    const dense_arguments a = {coding, m->format, m->plan.codec->own, step,
                               TALLY_FOR_ROUNDING};

    return device_run(m->arena.device, kernel, &a,
                      m->places[r.end].unit - coding.first);
}

static device_coding coding_of(const device_messages *m, size_t copy,
                               tally_real *values)
{
    return (device_coding){.units = m->units.there,
                           .values = values,
                           .messages = (unsigned char *)m->bytes.there +
                                       copy * totals_of(m).byte};
}

tally_status device_messages_encode(const device_messages *m, message_range r,
                                    tally_real *values, uint64_t step)
{
    const device_coding coding = coding_of(m, 0, values);

    if (is_sparse(m)) TALLY_TRY(select_largest(m, r, coding));
    return run_coder(m, m->coder->encode, r, coding, step);
}

tally_status device_messages_decode(const device_messages *m, size_t copy,
                                    message_range r, tally_real *values,
                                    tally_real factor, bool adds)
{
    device_coding coding = coding_of(m, copy, values);

    coding.factor = factor;
    coding.adds = adds;
    return run_coder(m, m->coder->decode, r, coding, 0);
}

tally_status device_messages_combine(const device_messages *m, message_range r,
                                     combine_arguments a)
{
    const size_t first = m->places[r.first].unit, count = m->places[r.end].unit - first;

    if (count == 0) return TALLY_OK;
    a.units = (const device_unit *)m->units.there + first;
    return device_run(m->arena.device, KERNEL_combine, &a, count);
}

tally_status device_messages_keep(const device_messages *m, message_range r,
                                  const tally_real *values, tally_real *residual,
                                  double rate)
{
    TALLY_TRY(device_messages_decode(m, 0, r, residual, 1, false));
    return device_messages_combine(m, r,
                                   (combine_arguments){.to = residual,
                                                       .x = values,
                                                       .y = residual,
                                                       .scale = (tally_real)rate,
                                                       .factor = -1,
                                                       .divisor = 1});
}

/* ---- the host's side ---- */

static size_t bytes_of(const device_messages *m, message_range r)
{
    return m->places[r.end].byte - m->places[r.first].byte;
}

tally_status device_messages_download(const device_messages *m, message_range r)
{
    return device_mirror_download(&m->bytes, m->places[r.first].byte, bytes_of(m, r));
}

tally_status device_messages_upload(const device_messages *m, size_t copy,
                                    message_range r)
{
    return device_mirror_upload(
        &m->bytes, copy * totals_of(m).byte + m->places[r.first].byte, bytes_of(m, r));
}

size_t device_messages_get(const device_messages *m, size_t i, const void **message)
{
    const message_place *p = &m->places[i];

    if (m->coder->join) {
        *message = m->joined + p->joined;
        return m->coder->join(m, i, m->joined + p->joined);
    }
    *message = (const char *)m->bytes.here + p->byte;
    return tally_codec_bound(m->plan.codec, p->span.count);
}

tally_status device_messages_check(const device_messages *m, size_t i)
{
    return m->places[i].span.count ? m->coder->check(m, i, m->bytes.here) : TALLY_OK;
}

tally_status device_messages_put(const device_messages *m, size_t copy, size_t i,
                                 const void *message, size_t bytes)
{
    const message_place *p = &m->places[i];
    const size_t expected = tally_codec_bound(m->plan.codec, p->span.count);
    unsigned char *all = (unsigned char *)m->bytes.here + copy * totals_of(m).byte;

    if (p->span.count == 0) return TALLY_OK;
    if (m->coder->split) return m->coder->split(m, i, message, bytes, all);
    if (bytes != expected)
        return TALLY_FAIL(
            FORMAT,
            "compressor %s: a message has %zu bytes for %zu values, expected %zu",
            m->plan.codec->ops->about.name, bytes, p->span.count, expected);
    memcpy(all + p->byte, message, bytes);
    return m->coder->check(m, i, all);
}
