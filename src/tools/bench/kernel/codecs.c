/* codecs.c — numbers to messages, and back.
 *
 * Bytes: of the numbers and of the message, each read or written once.  A message that
 * may be summed holds some of the numbers as they are, and of the others encode reads
 * none. */

#include "tally/codec.h"

#include "tools/bench/kernel/kernel.h"

#include <stdlib.h>

typedef struct task {
    tally_codec codec;
    void *message; /* owned */
    size_t size;   /* of what was encoded last */
} task;

static const tally_piece whole = {.step = 1, .count = KERNEL_WEIGHTS};

static tally_status encode(kernel *k)
{
    task *t = k->what;

    return tally_codec_encode(&t->codec, whole, k->on->a, t->message, &t->size);
}

static tally_status decode(kernel *k)
{
    task *t = k->what;

    return tally_codec_decode(&t->codec, whole, t->message, t->size, k->on->c);
}

static tally_status measure_codec(kernel_bench *b, task *t)
{
    size_t bound = tally_codec_bound(&t->codec, KERNEL_WEIGHTS);
    size_t all = KERNEL_WEIGHTS * sizeof(tally_real);
    kernel k = {.run = encode, .on = b, .values = KERNEL_WEIGHTS, .what = t};

    t->message = malloc(bound);
    if (!t->message) return TALLY_FAIL(MEMORY, "no memory for %zu bytes", bound);
    TALLY_TRY(tally_codec_encode(&t->codec, whole, b->a, t->message, &t->size));
    k.bytes = (double)((t->codec.ops->summable ? t->size : all) + t->size);
    TALLY_TRY(kernel_measure(&k, "%s encode", t->codec.ops->about.name));
    k.run = decode;
    k.bytes = (double)(all + t->size);
    return kernel_measure(&k, "%s decode", t->codec.ops->about.name);
}

tally_status kernel_codecs(kernel_bench *b)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_codec_family, i)); i++) {
        task t = {.message = NULL};
        tally_status status =
            tally_codec_open(&t.codec, about->name, KERNEL_WEIGHTS, 1, 0);

        if (!status) status = measure_codec(b, &t);
        free(t.message);
        tally_codec_close(&t.codec);
        TALLY_TRY(status);
    }
    return TALLY_OK;
}
