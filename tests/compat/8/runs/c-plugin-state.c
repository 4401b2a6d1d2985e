/* A compressor that copies the values.  Its state is the step of the last message, so it fails
 * if a resumed run has not restored that state. */

#include <tally/codec.h>
#include <tally/plugin.h>

#include <string.h>

static tally_status open_codec(tally_codec *k)
{
    tally_plugin_instance *instance;

    TALLY_TRY(tally_plugin_open(k, &instance));
    k->inner = instance;
    return TALLY_OK;
}

static void close_codec(tally_codec *k)
{
    tally_plugin_close(k->inner);
}

static size_t bound(const tally_codec *k, size_t count)
{
    (void)k;
    return count * sizeof(tally_real);
}

static double distortion(const tally_codec *k, size_t count)
{
    (void)k, (void)count;
    return 0;
}

/* Slot 0 belongs to the encoder, and slot 1 + r to the messages from rank r. */
static tally_status advance(tally_codec *k, int slot, uint64_t step)
{
    const size_t slots = 1 + (size_t)tally_plugin_ranks(k->inner);
    void *state;

    TALLY_TRY(tally_plugin_state(k->inner, slots * sizeof step, &state));
    uint64_t *last = (uint64_t *)state + slot;

    if (tally_plugin_layout(k->inner) && step != *last && step != *last + 1)
        return TALLY_FAIL(FORMAT, "the plug-in's state is of step %d in step %d",
                          (int)*last, (int)step);
    *last = step;
    return TALLY_OK;
}

static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    *size = bound(k, piece.count);
    memcpy(bytes, v, *size);
    return advance(k, 0, piece.step);
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    memcpy(v, bytes, size);
    return advance(k, 1 + tally_plugin_sender(k->inner), piece.step);
}

static const tally_codec_ops checked = {
    .about = {.name = "checked",
              .brief = "unchanged values",
              .paper = "",
              .brings = "provides per_sender_messages per_tensor_messages"},
    .bytes = "4 n",
    .open = open_codec,
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
    .close = close_codec,
};

__attribute__((constructor)) static void load(void)
{
    tally_register_codec(&checked);
}
