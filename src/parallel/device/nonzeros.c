/* nonzeros.c — tells a zero mask which weights have a gradient on a device. */

#include "parallel/device/nonzeros.h"

#include "base/scalar.h"
#include "kernels/bits/bits.h"
#include "parallel/buckets/zero_mask.h"

#include <string.h>

/* Copying the words of so many flags takes about as long as starting another copy. */
enum { MAX_COPIED_GAP = 1024 };

static size_t flags_for(size_t words)
{
    return tally_divide_up(words, KERNEL_FLAG_WORDS);
}

tally_status device_nonzeros_open(device_nonzeros *n, device_arena *arena,
                                  const zero_mask *z)
{
    *n = (device_nonzeros){z->bits, z->bits,
                           tally_bits_words(z->exchange->layout->length)};
    if (device_is_host(arena->device)) return TALLY_OK;
    TALLY_TRY(device_arena_allocate(arena, DEVICE_MEMORY, n->words * sizeof *n->bits,
                                    (void *)&n->bits));
    return device_mirror_open(&n->flags, arena, flags_for(n->words));
}

tally_status device_nonzeros_begin(device_nonzeros *n)
{
    if (!n->flags.device) return TALLY_OK;
    return device_clear(n->flags.device, n->flags.there, flags_for(n->words));
}

tally_status device_nonzeros_download_flags(device_nonzeros *n, tally_span span)
{
    const size_t first = span.first / 64 / KERNEL_FLAG_WORDS,
                 end = flags_for(tally_bits_words(span.first + span.count));

    if (!n->flags.device) return TALLY_OK;
    return device_mirror_download(&n->flags, first, end - first);
}

/* The end of the flags that are copied together with a raised one. */
static size_t end_of_run(const device_nonzeros *n, size_t first)
{
    const unsigned char *flags = n->flags.here;
    size_t end = first + 1;

    for (size_t k = end; k < flags_for(n->words) && k <= end + MAX_COPIED_GAP; k++)
        if (flags[k]) end = k + 1;
    return end;
}

/* Copies the words of the raised flags. */
static tally_status copy_runs(device_nonzeros *n, device_direction direction,
                              uint64_t *to, const uint64_t *from)
{
    const unsigned char *flags = n->flags.here;

    for (size_t k = 0, end; k < flags_for(n->words); k = end) {
        end = flags[k] ? end_of_run(n, k) : k + 1;
        if (!flags[k]) continue;
        const size_t first = k * KERNEL_FLAG_WORDS,
                     words = tally_min(end * KERNEL_FLAG_WORDS, n->words) - first;

        TALLY_TRY(device_copy(n->flags.device, direction, to + first, from + first,
                              words * sizeof *to));
    }
    return TALLY_OK;
}

tally_status device_nonzeros_fetch(device_nonzeros *n)
{
    if (!n->flags.device) return TALLY_OK;
    memset(n->host_bits, 0xff, n->words * sizeof *n->bits);
    if (!memchr(n->flags.here, 1, flags_for(n->words))) return TALLY_OK;
    TALLY_TRY(copy_runs(n, DEVICE_DOWNLOAD, n->host_bits, n->bits));
    return device_wait(n->flags.device);
}

/* Where no flag is raised, the device's bits are all set already. */
tally_status device_nonzeros_place_mask(device_nonzeros *n)
{
    unsigned char *flags = n->flags.here;

    if (!n->flags.device) return TALLY_OK;
    for (size_t w = 0; w < n->words; w++)
        if (n->host_bits[w] != UINT64_MAX) flags[w / KERNEL_FLAG_WORDS] = 1;
    return copy_runs(n, DEVICE_UPLOAD, n->bits, n->host_bits);
}
