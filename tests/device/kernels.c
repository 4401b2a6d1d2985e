/* kernels.c — the kernels on long vectors, and the comparison with the host. */

#include "device/emulator.h"
#include "device/mock.h"
#include "kernels/bits/half.h"
#include "kernels/device/sums.h"
#include "kernels/machine/isa.h"
#include "support/expect.h"

#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

Test(device_kernels, the_mock_faults_on_an_access_by_the_host, .signal = SIGSEGV)
{
    mock_record record = {0};
    volatile char *at;

    signal(SIGSEGV, SIG_DFL); /* a sanitizer has its own handler */
    expect_ok(device_allocate(mock_open(&record), DEVICE_MEMORY, 64, (void *)&at));
    *at = 1;
}

/* ---- the comparison ---- */

static const device_ops *right_ops;
static device_kernel wrong_kernel;

static tally_status run_too_few(device *d, device_kernel kernel, const void *arguments,
                                size_t items)
{
    items -= kernel == wrong_kernel;
    return items ? right_ops->run(d, kernel, arguments, items) : TALLY_OK;
}

Test(device_kernels, the_comparison_names_a_kernel_that_differs)
{
    mock_record record = {0};
    device *d = mock_open(&record);
    device_ops ops = *(right_ops = d->ops);

    expect_ok(device_check_kernels(d, 1));
    ops.run = run_too_few;
    d->ops = &ops;
    for (wrong_kernel = 0; wrong_kernel < DEVICE_KERNELS; wrong_kernel++)
        expect_fail(device_check_kernels(d, 1), MISMATCH,
                    device_kernel_name(wrong_kernel));
    device_close(d);
}

Test(device_kernels, each_instruction_set_has_the_bits_of_a_warp)
{
    device *d = emulator_open();

    for (int isa = TALLY_PORTABLE; isa <= (int)tally_isa_best(); isa++) {
        tally_isa_use((tally_isa)isa);
        expect_ok(device_check_kernels(d, 100 + (uint64_t)isa));
    }
    device_close(d);
}

/* ---- long vectors ---- */

/* Only the pages that are touched take memory. */
static void *reserve(size_t bytes)
{
    void *at = mmap(NULL, bytes, PROT_READ | PROT_WRITE,
                    MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    cr_assert(at != MAP_FAILED);
    return at;
}

/* The emulator's memory is the host's. */
static void vote_on_last_values(device *d)
{
    const size_t first = (size_t)1 << 32, count = 1500, length = first + count;
    uint16_t *values = reserve(2 * length);
    tally_real *residual = reserve(length * sizeof *residual),
               *scale = reserve(length / 8), flat[1500];
    uint64_t *bits = reserve(length / 8 + 8);
    const device_tensor tensor = {
        {3, length - 3},
        values + 3, NULL, 2, DEVICE_BFLOAT16
    };
    const device_tensors tensors = {&tensor, 1};
    const tally_span span = {first, count};

    for (size_t i = first; i < length; i++)
        values[i] = tally_bf16_from_float(i % 3 ? 3.0F : -3.0F);
    expect_ok(device_run(d, KERNEL_load, &(load_arguments){tensors, span, flat}, 2));
    expect_ok(device_run(d, KERNEL_sign_feedback,
                         &(sign_feedback_arguments){tensors, span, residual, scale,
                                                    bits, NULL, 1, 4, 2, 32, 4},
                         2));
    expect_ok(device_run(d, KERNEL_store,
                         &(store_arguments){tensors, span, .bits = bits}, 2));
    expect_ok(device_wait(d));
    for (size_t i = first; i < length; i++) {
        const tally_real sign = i % 3 ? 1 : -1;

        cr_assert(flat[i - first] == 6 * sign && residual[i] == -6 * sign &&
                      tally_bf16_to_float(values[i]) == 2 * sign,
                  "%s, value %zu", d->name, i);
    }
    munmap(values, 2 * length);
    munmap(residual, length * sizeof *residual);
    munmap(scale, length / 8);
    munmap(bits, length / 8 + 8);
}

Test(device_kernels, coordinates_may_exceed_32_bits)
{
    device *d = emulator_open();

    vote_on_last_values(&device_host);
    vote_on_last_values(d);
    device_close(d);
}

/* One file is mapped again and again.  A sanitizer would take a minute for the whole length. */
Test(device_kernels, the_magnitude_of_billions_of_values_is_exact_to_a_millionth)
{
    enum { PERIOD = 1 << 20 };

    const size_t periods = __has_feature(address_sanitizer) ? 20 : 2050,
                 length = periods * PERIOD;
    const int file = memfd_create("values", 0);
    uint16_t *values = reserve(2 * length);
    tally_layout layout = {0};
    double expected = 0, sum;
    device_sums sums;

    cr_assert(ftruncate(file, 2L * PERIOD) == 0);
    for (size_t k = 0; k < periods; k++)
        cr_assert(mmap(values + k * PERIOD, 2L * PERIOD, PROT_READ | PROT_WRITE,
                       MAP_SHARED | MAP_FIXED, file, 0) != MAP_FAILED);
    for (size_t i = 0; i < PERIOD; i++) {
        values[i] = tally_bf16_from_float(sinf((float)i));
        expected += (double)periods * fabsf(tally_bf16_to_float(values[i]));
    }
    const device_tensor tensor = {
        {0, length},
        values, NULL, 1, DEVICE_BFLOAT16
    };

    expect_ok(tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, &length));
    expect_ok(device_sums_open(&sums, &device_host, &layout));
    expect_ok(device_sum_magnitudes(&sums, &device_host, (device_tensors){&tensor, 1},
                                    false, &sum));
    cr_expect(fabs(sum / expected - 1) < 1e-6, "%g, expected %g", sum, expected);
    device_sums_close(&sums);
    tally_layout_close(&layout);
    munmap(values, 2 * length);
    close(file);
}
