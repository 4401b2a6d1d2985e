/* nvrtc.c — the stand-in's NVRTC.  It compiles nothing: a CUBIN says what the options have asked for,
 * and the driver compares that with its GPU and its own kernels. */

#include "device/stand_in/stand_in.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const int known[] = {75, 80, 86, 89, 90, 100, 120};

struct _nvrtcProgram { // NOLINT(clang-diagnostic-reserved-identifier)
    char cubin[32];
    const char *log;
};

static nvrtc_result failure(void)
{
    return stand_in_cuda_state()->runs_out_of_memory ? NVRTC_OUT_OF_MEMORY
                                                     : NVRTC_COMPILATION;
}

#define MAY_FAIL()                                                                     \
    if (stand_in_cuda_fails(__func__)) return failure()

const char *nvrtcGetErrorString(nvrtc_result result)
{
    return result == NVRTC_INVALID_OPTION ? "NVRTC_ERROR_INVALID_OPTION"
                                          : "a planted failure";
}

nvrtc_result nvrtcGetNumSupportedArchs(int *count)
{
    MAY_FAIL();
    *count = sizeof known / sizeof *known;
    return NVRTC_OK;
}

nvrtc_result nvrtcGetSupportedArchs(int *architectures)
{
    MAY_FAIL();
    memcpy(architectures, known, sizeof known);
    return NVRTC_OK;
}

nvrtc_result nvrtcCreateProgram(nvrtc_program *program, const char *, const char *, int,
                                const char *const *, const char *const *)
{
    MAY_FAIL();
    *program = calloc(1, sizeof **program);
    if (!*program) return NVRTC_OUT_OF_MEMORY;
    (*program)->log = "";
    stand_in_cuda_state()->programs++;
    return NVRTC_OK;
}

nvrtc_result nvrtcDestroyProgram(nvrtc_program *program)
{
    free(*program);
    *program = NULL;
    stand_in_cuda_state()->programs--;
    MAY_FAIL();
    return NVRTC_OK;
}

nvrtc_result nvrtcCompileProgram(nvrtc_program program, int count,
                                 const char *const *options)
{
    int architecture = 0;
    bool fuses = true, is_double = false;

    program->log = "a remark\nwarps.cu(1): error: a planted error\n1 error detected\n";
    MAY_FAIL();
    program->log = "";
    for (int i = 0; i < count; i++) {
        if (sscanf(options[i], "--gpu-architecture=sm_%d", &architecture) == 1)
            continue;
        if (strcmp(options[i], "--fmad=false") == 0) fuses = false;
        if (strcmp(options[i], "-DTALLY_DOUBLE") == 0) is_double = true;
    }
    if (fuses || architecture == 0) return NVRTC_INVALID_OPTION;
    snprintf(program->cubin, sizeof program->cubin, STAND_IN_CUBIN, architecture,
             is_double ? sizeof(double) : sizeof(float));
    stand_in_cuda_state()->compilations++;
    return NVRTC_OK;
}

nvrtc_result nvrtcGetProgramLogSize(nvrtc_program program, size_t *bytes)
{
    *bytes = strlen(program->log) + 1;
    return NVRTC_OK;
}

nvrtc_result nvrtcGetProgramLog(nvrtc_program program, char *log)
{
    memcpy(log, program->log, strlen(program->log) + 1);
    return NVRTC_OK;
}

nvrtc_result nvrtcGetCUBINSize(nvrtc_program program, size_t *bytes)
{
    MAY_FAIL();
    *bytes = sizeof program->cubin;
    return NVRTC_OK;
}

nvrtc_result nvrtcGetCUBIN(nvrtc_program program, char *cubin)
{
    MAY_FAIL();
    memcpy(cubin, program->cubin, sizeof program->cubin);
    return NVRTC_OK;
}
