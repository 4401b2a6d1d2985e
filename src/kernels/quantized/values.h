/* values.h — the loops of a type whose values are scale level / LEVEL_OF_SCALE.  Its file first
 * defines that macro, `block`, and `read_levels`, which gives the levels of a block as floats. */

static void dequantize(const void *restrict from, size_t blocks, float *restrict x)
{
    for (const block *b = from; blocks-- > 0; b++, x += BLOCK) {
        const float step = tally_block_scale(b->scale)[0] * (1.0f / LEVEL_OF_SCALE);
        float levels[BLOCK];

        read_levels(b, levels);
        for (size_t i = 0; i < BLOCK; i++)
            x[i] = step * levels[i];
    }
}

static float dot(const tally_real *a, const void *from, size_t blocks)
{
    enum { PREFETCH_BYTES = 2048 };

    octet sum = {0};

    for (const block *b = from; blocks-- > 0; b++, a += BLOCK) {
        float levels[BLOCK];

        __builtin_prefetch((const char *)b + PREFETCH_BYTES);
        read_levels(b, levels);
        octet part = load_octet(TALLY_STORED_REAL, a) * load_floats(levels);

        for (size_t i = OCTET; i < BLOCK; i += OCTET)
            part = add_product(part, load_octet(TALLY_STORED_REAL, a + i),
                               load_floats(levels + i));
        sum = add_product(sum, part, tally_block_scale(b->scale));
    }
    return sum_octet(sum) * (1.0f / LEVEL_OF_SCALE);
}
