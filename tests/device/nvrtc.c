/* nvrtc.c — NVIDIA's NVRTC compiles the library's text of the kernels, to code that rounds as the CPU
 * does and keeps its blocks in registers.  with-nvidia.sh finds the library. */

#include "kernels/device/cuda_compile.h"
#include "kernels/device/cuda_driver.h"
#include "kernels/device/device.h"
#include "support/expect.h"

#include <elf.h>
#include <stdio.h>
#include <stdlib.h>

enum { DRIVER_MAJOR = 13 };

static char *get_ptx(const nvrtc *n, nvrtc_program program)
{
    nvrtc_result (*get_size)(nvrtc_program, size_t *), (*get)(nvrtc_program, char *);
    size_t bytes;

    cr_assert(cuda_find_symbol(n->library, "nvrtcGetPTXSize", &get_size));
    cr_assert(cuda_find_symbol(n->library, "nvrtcGetPTX", &get));
    cr_assert(get_size(program, &bytes) == NVRTC_OK);

    char *ptx = malloc(bytes);

    cr_assert(ptx && get(program, ptx) == NVRTC_OK);
    return ptx;
}

static int count(const char *text, const char *words)
{
    int found = 0;

    for (; (text = strstr(text, words)); text++)
        found++;
    return found;
}

static void check_ptx(const char *ptx, int architecture)
{
    /* ptxas may fuse a product and a sum that name no rounding. */
    static const char *const forbidden[] = {"fma.",     "mad.rn.", ".ftz",    ".approx",
                                            "div.full", "mul.f32", "mul.f64", "add.f32",
                                            "add.f64",  "sub.f32", "sub.f64"};
    char words[64];

    for (size_t i = 0; i < sizeof forbidden / sizeof *forbidden; i++)
        cr_expect(eq(int, count(ptx, forbidden[i]), 0), "%s", forbidden[i]);
    snprintf(words, sizeof words, ".target sm_%d", architecture);
    cr_expect(eq(int, count(ptx, words), 1));
    for (device_kernel k = 0; k < DEVICE_KERNELS; k++) {
        snprintf(words, sizeof words, ".entry %s(", device_kernel_name(k));
        cr_expect(eq(int, count(ptx, words), 1), "%s", words);
    }
}

/* The driver copies as many bytes as a kernel declares. */
static void check_arguments(const char *ptx)
{
    char words[64];

    for (device_kernel k = 0; k < DEVICE_KERNELS; k++) {
        snprintf(words, sizeof words, " %s_param_0[%zu]", device_kernel_name(k),
                 device_argument_bytes(k));
        cr_expect(eq(int, count(ptx, words), 1), "%s", words);
    }
}

static void check(int architecture, bool is_double)
{
    const char *options[] = {"--ptxas-options=--verbose",
                             is_double ? "-DTALLY_DOUBLE" : NULL, NULL};
    nvrtc n;
    nvrtc_program program;

    expect_ok(nvrtc_load(&n, "a GPU", DRIVER_MAJOR, architecture));
    expect_ok(nvrtc_compile(&n, options, &program));

    char *ptx = get_ptx(&n, program), *log = nvrtc_log(&n, program);

    check_ptx(ptx, architecture);
    if (is_double == (sizeof(tally_real) == sizeof(double))) check_arguments(ptx);
    cr_expect(eq(int, count(log, " 0 bytes stack frame, 0 bytes spill stores"),
                 DEVICE_KERNELS),
              "%s", log);
    free(ptx);
    free(log);
    n.nvrtcDestroyProgram(&program);
}

Test(nvrtc, compiles_float_for_sm_75)
{
    check(75, false);
}

Test(nvrtc, compiles_float_for_sm_90)
{
    check(90, false);
}

Test(nvrtc, compiles_double_for_sm_75)
{
    check(75, true);
}

Test(nvrtc, compiles_double_for_sm_90)
{
    check(90, true);
}

Test(nvrtc, gives_the_library_a_cubin)
{
    const Elf64_Ehdr *cubin;

    expect_ok(cuda_compile("a GPU", DRIVER_MAJOR, 120, (const void **)&cubin));
    cr_assert(memcmp(cubin->e_ident, ELFMAG, SELFMAG) == 0);
    cr_assert(eq(int, cubin->e_machine, EM_CUDA));
}
