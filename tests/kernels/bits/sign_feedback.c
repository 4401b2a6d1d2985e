/* sign_feedback.c — signs with error feedback, against their formula on each instruction set. */

#include "kernels/device/device.h"
#include "kernels/machine/isa.h"
#include "kernels/random/random.h"
#include "support/expect.h"

#include <math.h>

enum {
    WORDS = 20,
    LENGTH = 64 * WORDS - 27,
    STEPS = 50,
    LEAD = 4,
    SIZE = 2,
    LIMIT = 3
};

static const tally_real GAIN = (tally_real)0.125, GROWTH = (tally_real)1.5;

typedef struct state {
    tally_real residual[LENGTH], scale[WORDS];
    uint64_t bits[WORDS], mask[WORDS];
} state;

/* Some coordinates are always zero, some reach the limit, and a few values are not finite. */
static tally_real value(uint64_t step, size_t i)
{
    const uint64_t random = tally_random(1, TALLY_FOR_TIE, step, i) % 1000;

    if (i % 7 == 0) return 0;
    if (random < 2) return random ? (tally_real)NAN : (tally_real)INFINITY;
    return ((tally_real)random - 500) / (tally_real)(i % 31 == 0 ? 3 : 97);
}

static void apply_formula(state *s, size_t word, uint64_t step)
{
    const size_t count = word + 1 < WORDS ? 64 : LENGTH % 64;
    tally_real v[64] = {0}, sum[64] = {0}, *e = s->residual + 64 * word;

    for (size_t i = 0; i < count; i++) {
        if (isfinite(value(step, 64 * word + i))) v[i] = value(step, 64 * word + i);
        sum[i] = v[i] < 0 ? -v[i] : v[i];
    }
    for (size_t half = 32; half > 0; half /= 2)
        for (size_t i = 0; i < half; i++)
            sum[i] += sum[i + half];
    const tally_real max = GROWTH * s->scale[word];

    s->scale[word] += GAIN * (sum[0] / (tally_real)count - s->scale[word]);
    if (step > 0 && s->scale[word] > max) s->scale[word] = max;
    s->bits[word] = s->mask[word] = 0;
    for (size_t i = 0; i < count; i++) {
        const tally_real vote = e[i] + v[i] + LEAD * v[i], size = SIZE * s->scale[word];

        e[i] = e[i] + v[i] - size * (tally_real)((vote > 0) - (vote < 0));
        if (e[i] > LIMIT * size) e[i] = LIMIT * size;
        if (e[i] < -LIMIT * size) e[i] = -LIMIT * size;
        s->bits[word] |= (uint64_t)(vote < 0) << i;
        s->mask[word] |= (uint64_t)(vote != 0) << i;
    }
}

static void compare_steps(void)
{
    state ours = {0}, expected = {0};
    tally_real v[LENGTH];
    const device_tensor vector = {
        .span.count = LENGTH, .values = v, .factor = 1, .type = DEVICE_REAL};
    const sign_feedback_arguments a = {
        (device_tensors){&vector, 1          },
        (tally_span){64,      LENGTH - 64},
        ours.residual,
        ours.scale,
        ours.bits,
        ours.mask,
        GAIN,
        LEAD,
        SIZE,
        LIMIT,
        GROWTH
    };

    for (uint64_t step = 0; step < STEPS; step++) {
        for (size_t i = 0; i < LENGTH; i++)
            v[i] = value(step, i);
        expect_ok(
            device_run(&device_host, KERNEL_sign_feedback, &a, device_items(a.span)));
        for (size_t word = 1; word < WORDS; word++)
            apply_formula(&expected, word, step);
        for (size_t i = 0; i < LENGTH; i++)
            cr_assert(ours.residual[i] == expected.residual[i] &&
                          ours.bits[i / 64] == expected.bits[i / 64] &&
                          ours.mask[i / 64] == expected.mask[i / 64],
                      "coordinate %zu", i);
    }
}

Test(sign_feedback, has_the_bits_of_its_formula_on_each_instruction_set)
{
    for (int isa = TALLY_PORTABLE; isa <= (int)tally_isa_best(); isa++) {
        tally_isa_use((tally_isa)isa);
        compare_steps();
    }
}
