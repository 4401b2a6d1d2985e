/* What every operation promises: derivatives of first and second order that agree with
 * differences, and the same bits on every instruction set. */

#include "graph/graph.h"
#include "graph/op/affine.h"
#include "graph/op/attend.h"
#include "graph/op/frozen.h"
#include "graph/op/op.h"
#include "graph/op/rope.h"
#include "graph/trial.h"
#include "kernels/machine/isa.h"
#include "kernels/vector/activation.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <stdlib.h>

static bool by_definition; /* kernels give way to their definitions */

static tally_node *stand(tally_graph *g, tally_node *y)
{
    tally_node *to[TALLY_RESULTS_MOST] = {NULL};

    if (!by_definition || !y->op->define) return y;
    y->op->define(g, y, to);
    return to[0];
}

/* Each operation once, squared so that the second derivative is not zero. */
#define TRIAL(name, expression)                                                        \
    static tally_node *name(tally_graph *g, tally_node *const *x)                      \
    {                                                                                  \
        tally_node *y = stand(g, expression);                                          \
        return tally_mul(g, y, y);                                                     \
    }

TRIAL(constant, tally_mul(g, x[0], tally_constant(g, 1.5)))
TRIAL(row_count, tally_mul(g, x[0], tally_row_count(g, 1)))
TRIAL(weight, tally_mul(g, x[0], tally_weight(g)))
TRIAL(add, tally_add(g, x[0], x[1]))
TRIAL(mul, tally_mul(g, x[0], x[1]))
TRIAL(times, tally_times(g, x[0], -0.75))
TRIAL(plus, tally_plus(g, x[0], 0.5))
TRIAL(power, tally_power(g, x[0], -0.5))
TRIAL(exp_, tally_exp(g, x[0]))
TRIAL(log_, tally_log(g, x[0]))
TRIAL(tanh_, tally_tanh(g, x[0]))
TRIAL(logistic, tally_logistic(g, x[0]))
TRIAL(erf_, tally_erf(g, x[0]))
TRIAL(positive, tally_mul(g, x[0], tally_positive(g, x[0])))
TRIAL(relu, tally_relu(g, x[0]))
TRIAL(matmul, tally_matmul(g, x[0], x[1]))
TRIAL(matmul_nt, tally_matmul_nt(g, x[0], x[1]))
TRIAL(matmul_tn, tally_matmul_tn(g, x[0], x[1]))
TRIAL(sum_first, tally_sum_over(g, x[0], TALLY_SIZE(0) | TALLY_SIZE(1)))
TRIAL(sum_last, tally_mean_over(g, x[0], TALLY_LAST))
TRIAL(sum_all, tally_mean_over(g, x[0], TALLY_ALL))
TRIAL(top, tally_top(g, x[0], 1))
TRIAL(spread, tally_spread(g, x[0], tally_rows_of(2, (size_t[]){4, 2})))
TRIAL(reshape, tally_reshape(g, x[0], tally_rows_of(2, (size_t[]){2, 4})))
TRIAL(permute, tally_permute(g, x[0], (size_t[]){0, 2, 1}))
TRIAL(slice, tally_slice(g, x[0], 1, 1, 2))
TRIAL(pad, tally_pad(g, x[0], 1, 2, 7))
TRIAL(one_hot, tally_mul(g, x[0], tally_one_hot(g, tally_classes(g), 4)))
TRIAL(mask, tally_mask(g, x[0], 0.6, 1))
TRIAL(mask_rows, tally_mask(g, x[0], 0.6, 8))
TRIAL(stop, tally_add(g, x[0], tally_stop(g, tally_constant(g, 3))))
TRIAL(ranks_sum, tally_ranks_sum(g, x[0]))

/* Pictures of 5 × 4, 2 channels; a window of 2 × 3 that steps beyond them. */
#define SLIDING                                                                        \
    {                                                                                  \
        .in = {5, 4}, .channels = 2, .size = {2, 3}, .stride = {2, 1}, .pad = {1, 1},  \
        .dilation = {                                                                  \
            1,                                                                         \
            2                                                                          \
        }                                                                              \
    }

static const tally_sliding sliding = SLIDING;
static const tally_max_pool_options pooled = {SLIDING, 0}, pooled_relu = {SLIDING, 1};
static const tally_sliding tiles = {
    .in = {4, 4},
    .channels = 2,
    .size = {2, 2},
    .stride = {2, 2},
    .pad = {0, 0},
    .dilation = {1, 1}
};
static const tally_convolve_options convolutions[] = {
    {{SLIDING, 4, 1}, TALLY_CONV_FORWARD, 1},
    {{SLIDING, 4, 2}, TALLY_CONV_FORWARD, 0},
    {{SLIDING, 4, 2}, TALLY_CONV_DATA,    0},
    {{SLIDING, 4, 2}, TALLY_CONV_WEIGHTS, 0},
};

TRIAL(window, tally_window_over(g, x[0], &sliding, 0.5))
TRIAL(fold, tally_fold(g, x[0], &tiles))
TRIAL(convolve, tally_apply(g, &tally_op_convolve, &convolutions[0], 3, x))
TRIAL(convolve_groups, tally_apply(g, &tally_op_convolve, &convolutions[1], 2, x))
TRIAL(convolve_data, tally_apply(g, &tally_op_convolve, &convolutions[2], 2, x))
TRIAL(convolve_weights, tally_apply(g, &tally_op_convolve, &convolutions[3], 2, x))
TRIAL(max_pool, tally_apply(g, &tally_op_max_pool, &pooled, 1, x))
TRIAL(max_pool_relu, tally_apply(g, &tally_op_max_pool, &pooled_relu, 1, x))
TRIAL(max_pool_tiles,
      tally_apply(g, &tally_op_max_pool, &(tally_max_pool_options){tiles, 1}, 1, x))
TRIAL(avg_pool, tally_apply(g, &tally_op_avg_pool,
                            &(tally_avg_pool_options){sliding, 0, 0}, 1, x))
TRIAL(avg_pool_inside, tally_apply(g, &tally_op_avg_pool,
                                   &(tally_avg_pool_options){sliding, 1, 0}, 1, x))
TRIAL(batch_norm, tally_apply(g, &tally_op_batch_norm,
                              &(tally_batch_norm_options){1e-2, 1, 0}, 3, x))

static tally_node *norm(tally_graph *g, tally_node *const *x)
{
    tally_batch_norm_options o = {1e-2, 1, TALLY_ENDS_ALONE};

    return tally_apply(g, &tally_op_batch_norm, &o, 3, x);
}

static tally_node *activate(tally_graph *g, tally_activation_kind kind, tally_node *x)
{
    const tally_activation a = {kind, kind == TALLY_ACTIVATION_LEAKY_RELU ? 0.25 : 0};
    tally_node *y = tally_apply(g, &tally_op_activation, &a, 1, &x);

    tally_graph_fuse(g);
    return y;
}

static tally_node *fully_connect(tally_graph *g, tally_node *const *x)
{
    return tally_apply(g, &tally_op_dense, &(tally_activation){0}, 3, x);
}

TRIAL(relu_kernel, activate(g, TALLY_ACTIVATION_RELU, x[0]))
TRIAL(leaky_relu_kernel, activate(g, TALLY_ACTIVATION_LEAKY_RELU, x[0]))
TRIAL(tanh_kernel, activate(g, TALLY_ACTIVATION_TANH, x[0]))
TRIAL(sigmoid_kernel, activate(g, TALLY_ACTIVATION_SIGMOID, x[0]))
TRIAL(gelu_kernel, activate(g, TALLY_ACTIVATION_GELU, x[0]))
TRIAL(gelu_tanh_kernel, activate(g, TALLY_ACTIVATION_GELU_TANH, x[0]))
TRIAL(silu_kernel, activate(g, TALLY_ACTIVATION_SILU, x[0]))
TRIAL(softplus_kernel, activate(g, TALLY_ACTIVATION_SOFTPLUS, x[0]))
TRIAL(step_kernel, tally_mul(g, x[0], activate(g, TALLY_ACTIVATION_STEP, x[0])))
TRIAL(dense, fully_connect(g, x))
TRIAL(dense_tanh, activate(g, TALLY_ACTIVATION_TANH, fully_connect(g, x)))
TRIAL(norm_relu, activate(g, TALLY_ACTIVATION_RELU, norm(g, x)))
TRIAL(norm_add_relu, activate(g, TALLY_ACTIVATION_RELU, tally_add(g, norm(g, x), x[3])))
/* z has a slope of its own, beside that by way of the norm. */
TRIAL(norm_add_relu_twice,
      activate(g, TALLY_ACTIVATION_RELU, tally_add(g, norm(g, x), x[0])))
TRIAL(group_norm,
      tally_apply(g, &tally_op_group_norm, &(tally_group_norm_options){1e-2, 2}, 3, x))

/* Texts of 3 to 5 places; tokens are 0 and 1. */
TRIAL(gather, tally_apply(g, &tally_op_gather, NULL, 2,
                          (tally_node *[]){tally_positive(g, x[0]), x[1]}))
TRIAL(tied, tally_matmul_nt(g, gather(g, x), x[1]))
TRIAL(affine, tally_affine(g, x[0], x[1], x[2], false))
TRIAL(affine_gelu, tally_affine(g, x[0], x[1], x[2], true))
TRIAL(lower, tally_apply(g, &tally_op_lower, &(tally_lower_options){0.5, 2}, 1, x))

static tally_node *angles(tally_graph *g)
{
    const tally_angles_options o = {
        {100, TALLY_ROPE_LINEAR, 2},
        4, 3
    };

    return tally_apply(g, &tally_op_angles, &o, 0, NULL);
}

/* Packed rows: a sequence starts where x is not positive. */
static tally_node *positions(tally_graph *g, tally_node *x)
{
    return tally_positive(g, x);
}

/* Only some rows of set 2 are written, so the transpose maps them back. */
static tally_node *first_rows(tally_graph *g, tally_node *const *x)
{
    tally_node *operands[] = {x[0], positions(g, x[1])};

    operands[0] = tally_apply(g, &tally_op_first_rows, &(size_t){0}, 2, operands);
    return tally_mul(g, x[0],
                     tally_apply(g, &tally_op_first_rows, &(size_t){1}, 2, operands));
}

TRIAL(rotate, tally_apply(g, &tally_op_rotate, &(tally_rotate_options){8, 4}, 2,
                          (tally_node *[]){x[0], angles(g)}))
TRIAL(rotate_part, tally_apply(g, &tally_op_rotate, &(tally_rotate_options){10, 5}, 2,
                               (tally_node *[]){x[0], angles(g)}))
TRIAL(attend_capped,
      tally_apply(g, &tally_op_attend, &(tally_attend_options){2, .cap = 0.4}, 1, x))
TRIAL(band, tally_band(g, (tally_band_options){TALLY_BAND_SCORES, 2}, x[0], x[1],
                       positions(g, x[2])))
TRIAL(band_mix, tally_band(g, (tally_band_options){TALLY_BAND_MIX, 2}, x[0], x[1],
                           positions(g, x[2])))
TRIAL(concatenate, tally_apply(g, &tally_op_concatenate, &(size_t){3}, 3, x))
TRIAL(rms_norm, tally_rms_norm(g, x[0], x[1], 1e-2))
TRIAL(swiglu, tally_apply(g, &tally_op_swiglu, NULL, 2, x))
TRIAL(attend_grouped,
      tally_apply(g, &tally_op_attend,
                  &(tally_attend_options){4, .kv_heads = 2, .window = 3, .scale = 0.9},
                  1, x))
TRIAL(layer_norm, tally_apply(g, &tally_op_layer_norm, &(double){1e-2}, 3, x))
TRIAL(attend, tally_apply(g, &tally_op_attend, &(tally_attend_options){2, 0}, 1, x))
TRIAL(attend_alone,
      tally_apply(g, &tally_op_attend, &(tally_attend_options){1, 0}, 1, x))

static tally_node *stored(tally_graph *g, size_t transposed)
{
    static const float values[] = {0.5f, -1, 0.25f, 2, -0.75f, 1.5f};
    const tally_frozen f = {values, TALLY_STORED_F32, transposed,
                            tally_shape_of(2, (size_t[]){2, 3})};

    return tally_apply(g, &tally_op_frozen, &f, 0, NULL);
}

static tally_node *adapt(tally_graph *g, tally_node *const *x)
{
    return tally_apply(g, &tally_op_adapted, &(tally_adapted_options){0.5, 1}, 3,
                       (tally_node *[]){stored(g, 0), x[0], x[1]});
}

TRIAL(frozen, tally_mul(g, x[0], stored(g, 1)))
TRIAL(frozen_matmul, tally_matmul_nt(g, x[0], stored(g, 1)))
TRIAL(frozen_gather,
      tally_mul(g, x[0],
                tally_apply(g, &tally_op_frozen_gather, stored(g, 0)->options, 1,
                            (tally_node *[]){tally_positive(g, x[1])})))
TRIAL(low_rank,
      tally_apply(g, &tally_op_low_rank, &(tally_low_rank_options){TALLY_MATMUL_NT}, 2,
                  (tally_node *[]){x[1], x[0]}))
TRIAL(lora, tally_matmul_nt(g, x[2], adapt(g, x)))
TRIAL(lora_back, tally_apply(g, &tally_op_lora_back, NULL, 4,
                             (tally_node *[]){x[0], x[1], x[1], x[0]}))
TRIAL(adapted, adapt(g, x))

/* What rounds nothing, so that differences are right. */
static void keep(const void *options, const tally_real *x, size_t n, tally_real *to)
{
    (void)options;
    memcpy(to, x, n * sizeof *x);
}

TRIAL(rounded,
      tally_apply(g, &tally_op_rounded, &(tally_rounded_options){keep, NULL}, 1, x))

/* clang-format off */
#define FIXED(...) {sizeof((size_t[]){__VA_ARGS__}) / sizeof(size_t), {__VA_ARGS__}, 0}
#define ROWS(...)  {sizeof((size_t[]){__VA_ARGS__}) / sizeof(size_t), {__VA_ARGS__}, 1}

static const trial trials[] = {
    {"constant", constant, {ROWS(1, 4)}},
    {"row_count", row_count, {ROWS(1, 4)}},
    {"weight", weight, {ROWS(1, 4)}},
    {"add", add, {ROWS(1, 4), ROWS(1, 4)}},
    {"add", add, {ROWS(1, 4, 2), FIXED(4, 1)}},
    {"add", add, {FIXED(4), ROWS(1, 1)}},
    {"mul", mul, {ROWS(1, 4), ROWS(1, 4)}},
    {"mul", mul, {ROWS(1, 4, 2), FIXED(2)}},
    {"mul", mul, {FIXED(1, 3, 1), ROWS(1, 1, 2)}},
    {"times", times, {ROWS(1, 4)}},
    {"plus", plus, {ROWS(1, 4)}},
    {"power", power, {ROWS(1, 4)}, 0.5},
    {"exp", exp_, {ROWS(1, 4)}},
    {"log", log_, {ROWS(1, 4)}, 0.5},
    {"tanh", tanh_, {ROWS(1, 4)}},
    {"tanh", logistic, {ROWS(1, 4)}},
    {"erf", erf_, {ROWS(1, 4)}},
    {"positive", positive, {ROWS(1, 4)}},
    {"positive", relu, {ROWS(1, 4)}},
    {"rounded", rounded, {ROWS(1, 4)}},
    {"activation", relu_kernel, {ROWS(1, 4)}},
    {"activation", leaky_relu_kernel, {ROWS(1, 4)}},
    {"activation", tanh_kernel, {ROWS(1, 4)}},
    {"activation", sigmoid_kernel, {ROWS(1, 4)}},
    {"activation", step_kernel, {ROWS(1, 4)}},
    {"activation", gelu_kernel, {ROWS(1, 4)}},
    {"activation", gelu_tanh_kernel, {ROWS(1, 4)}},
    {"activation", silu_kernel, {ROWS(1, 4)}},
    {"activation_back", softplus_kernel, {ROWS(1, 19)}},
    {"dense", dense, {ROWS(1, 4), FIXED(3, 4), FIXED(3)}},
    {"dense_back", dense_tanh, {ROWS(1, 3), FIXED(5, 3), FIXED(5)}},
    {"matmul", matmul, {ROWS(1, 4), FIXED(4, 2)}},
    {"matmul", matmul, {ROWS(1, 2, 4), FIXED(4, 3)}},
    {"matmul", matmul, {ROWS(1, 2, 4), ROWS(1, 4, 3)}},
    {"matmul", matmul_nt, {ROWS(1, 4), FIXED(2, 4)}},
    {"matmul", matmul_nt, {ROWS(1, 2, 4), ROWS(1, 3, 4)}},
    {"matmul", matmul_tn, {ROWS(1, 4), ROWS(1, 2)}},
    {"matmul", matmul_tn, {ROWS(1, 4, 2), ROWS(1, 4, 3)}},
    {"sum_over", sum_first, {ROWS(1, 4, 2)}},
    {"sum_over", sum_last, {ROWS(1, 4, 20)}},
    {"sum_over", sum_all, {ROWS(1, 4, 2)}},
    {"top", top, {ROWS(1, 4, 2)}},
    {"peak", top, {ROWS(1, 4)}},
    {"spread", spread, {FIXED(4, 1)}},
    {"reshape", reshape, {ROWS(1, 4, 2)}},
    {"permute", permute, {ROWS(1, 4, 2)}},
    {"slice", slice, {ROWS(1, 4, 2)}},
    {"pad", pad, {ROWS(1, 4, 2)}},
    {"one_hot", one_hot, {ROWS(1, 4)}},
    {"mask", mask, {ROWS(1, 4, 2)}},
    {"mask", mask_rows, {ROWS(1, 4, 2)}},
    {"stop", stop, {ROWS(1, 4)}},
    {"ranks_sum", ranks_sum, {ROWS(1, 4)}},
    {"window", window, {ROWS(1, 5, 4, 2)}},
    {"fold", fold, {ROWS(1, 2, 2, 4, 2)}},
    {"convolve", convolve, {ROWS(1, 5, 4, 2), FIXED(4, 2, 2, 3), FIXED(4)}},
    {"convolve", convolve_groups, {ROWS(1, 5, 4, 2), FIXED(4, 1, 2, 3)}},
    {"convolve", convolve_data, {FIXED(4, 1, 2, 3), ROWS(1, 3, 2, 4)}},
    {"convolve", convolve_weights, {ROWS(1, 5, 4, 2), ROWS(1, 3, 2, 4)}},
    {"max_pool", max_pool, {ROWS(1, 5, 4, 2)}},
    {"max_pool", max_pool_relu, {ROWS(1, 5, 4, 2)}},
    {"max_pool_back", max_pool_tiles, {ROWS(1, 4, 4, 2)}},
    {"avg_pool", avg_pool, {ROWS(1, 5, 4, 2)}},
    {"avg_pool", avg_pool_inside, {ROWS(1, 5, 4, 2)}},
    {"batch_norm", batch_norm, {ROWS(1, 2, 3), FIXED(3), FIXED(3)}},
    {"norm_relu", norm_relu, {ROWS(1, 2, 3), FIXED(3), FIXED(3)}},
    {"norm_relu", norm_add_relu, {ROWS(1, 2, 3), FIXED(3), FIXED(3), ROWS(1, 2, 3)}},
    {"norm_relu", norm_add_relu_twice, {ROWS(1, 19), FIXED(19), FIXED(19)}},
    {"batch_norm_back", batch_norm, {ROWS(1, 3), FIXED(3), FIXED(3)}},
    {"group_norm", group_norm, {ROWS(1, 2, 4), FIXED(4), FIXED(4)}},
    {"group_norm_back", group_norm, {ROWS(1, 3, 2), FIXED(2), FIXED(2)}},
    {"affine", affine, {ROWS(1, 4), FIXED(3, 4), FIXED(3)}},
    {"affine", affine_gelu, {ROWS(1, 2, 3), FIXED(2, 3), FIXED(2)}},
    {"affine_back", affine_gelu, {ROWS(1, 5), FIXED(17, 5), FIXED(17)}},
    {"gather", gather, {ROWS(1, 4), FIXED(3, 2)}},
    {"scatter", tied, {ROWS(1, 4), FIXED(3, 2)}},
    {"scatter", gather, {ROWS(1, 2, 2), FIXED(2, 3)}},
    {"lower", lower, {ROWS(1, 3, 4)}},
    {"band", band, {ROWS(1, 1, 2, 3), ROWS(1, 1, 2, 3), ROWS(1, 1)}},
    {"band", band_mix, {ROWS(1, 1, 2, 2), ROWS(1, 1, 2, 3), ROWS(1, 1)}},
    {"angles", rotate, {ROWS(1, 3, 8)}},
    {"rotate", rotate, {ROWS(1, 3, 10)}},
    {"rotate", rotate_part, {ROWS(1, 3, 11)}},
    {"attend", attend_capped, {ROWS(1, 5, 12)}},
    {"concatenate", concatenate, {ROWS(1, 2, 3), ROWS(1, 2, 1), ROWS(1, 2, 2)}},
    {"rms_norm", rms_norm, {ROWS(1, 2, 5), FIXED(5)}},
    {"rms_norm_back", rms_norm, {ROWS(1, 19), FIXED(19)}},
    {"frozen", frozen, {ROWS(1, 2, 3)}},
    {"frozen_matmul", frozen_matmul, {ROWS(1, 4, 3)}},
    {"frozen_gather", frozen_gather, {ROWS(1, 4, 3), ROWS(1, 4)}},
    {"low_rank", low_rank, {FIXED(2, 3), ROWS(1, 9, 3)}},
    {"first_rows", first_rows, {ROWS(1, 4), ROWS(1, 1)}},
    {"lora", lora, {FIXED(2, 3), FIXED(2, 2), ROWS(1, 9, 3)}},
    {"lora_back", lora_back, {ROWS(1, 9, 3), ROWS(1, 9, 2)}},
    {"adapted", adapted, {FIXED(1, 3), FIXED(2, 1)}},
    {"swiglu", swiglu, {ROWS(1, 2, 3), ROWS(1, 2, 3)}},
    {"swiglu_back", swiglu, {ROWS(1, 19), ROWS(1, 19)}},
    {"attend", attend_grouped, {ROWS(1, 5, 16)}},
    {"layer_norm", layer_norm, {ROWS(1, 2, 5), FIXED(5), FIXED(5)}},
    {"layer_norm_back", layer_norm, {ROWS(1, 19), FIXED(19), FIXED(19)}},
    {"attend", attend, {ROWS(1, 5, 12)}},
    {"attend_back", attend_alone, {ROWS(1, 17, 3)}},
};

/* clang-format on */

enum { TRIALS = sizeof trials / sizeof *trials };

/* But half, whose values products alone can read: see model/precision/conformance.c. */
Test(op, each_has_a_trial)
{
    for (size_t i = 0; tally_op_members[i]; i++) {
        bool found = strcmp(tally_op_members[i]->name, "half") == 0;

        for (size_t k = 0; k < TRIALS; k++)
            found = found || strcmp(trials[k].name, tally_op_members[i]->name) == 0;
        cr_expect(found, "there is no trial of %s", tally_op_members[i]->name);
    }
}

Test(op, derivatives_agree_with_differences)
{
    for (size_t i = 0; i < TRIALS; i++) {
        trial t = trials[i];

        trial_open(&t);
        trial_check(&t);
        trial_close(&t);
    }
}

/* Values and slopes are below 100, of sums of at most 64 terms. */
Test(op, a_kernel_is_its_definition)
{
    for (size_t i = 0; i < TRIALS; i++)
        for (int wanted = TRIAL_VALUE; wanted <= TRIAL_GRADIENT; wanted++) {
            trial t = trials[i];

            trial_open(&t);
            size_t n = wanted == TRIAL_VALUE ? t.values : t.length;
            tally_real *kernel = random_reals(1, n), *definition = random_reals(2, n);
            double *want = calloc(n, sizeof *want);

            by_definition = false;
            trial_run(&t, (trial_wanted)wanted, kernel);
            by_definition = true;
            trial_run(&t, (trial_wanted)wanted, definition);
            by_definition = false;
            for (size_t k = 0; k < n; k++)
                want[k] = (double)definition[k];
            expect_near(t.name, kernel, want, n, 64 * 100 * REAL_EPSILON);
            free(kernel);
            free(definition);
            free(want);
            trial_close(&t);
        }
}

Test(op, every_instruction_set_gives_the_same_bits)
{
    for (size_t i = 0; i < TRIALS; i++)
        for (int isa = TALLY_PORTABLE + 1; isa <= (int)tally_isa_best(); isa++) {
            trial t = trials[i];

            trial_open(&t);
            tally_real *a = random_reals(1, t.length), *b = random_reals(2, t.length);

            tally_isa_use(TALLY_PORTABLE);
            trial_run(&t, TRIAL_PRODUCT, a);
            tally_isa_use((tally_isa)isa);
            trial_run(&t, TRIAL_PRODUCT, b);
            expect_same_bits(t.name, b, a, t.length);
            free(a);
            free(b);
            trial_close(&t);
        }
}
