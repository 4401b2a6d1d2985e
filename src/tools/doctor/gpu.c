/* gpu.c — each host's NVIDIA GPUs, and whether the kernels give the CPU's results on them. */

#include "kernels/device/cuda_compile.h"
#include "kernels/device/cuda_driver.h"
#include "kernels/device/device.h"
#include "tools/doctor/doctor.h"

#include <stdio.h>
#include <string.h>

typedef struct record {
    int count;
    char passed[512];    /* the names of the GPUs whose results are right */
    tally_status status; /* of the driver, or of the GPU with the worst failure */
    bool lacks_nvrtc;
    char failure[640];
} record;

static void keep_failure(record *r, tally_status status)
{
    if (!status || (r->status && status != TALLY_MISMATCH)) return;
    r->status = status;
    snprintf(r->failure, sizeof r->failure, "%s", tally_error_sentence());
}

static tally_status check_gpu(record *r, int number)
{
    const size_t used = strlen(r->passed);
    device *gpu;

    TALLY_TRY(device_open_cuda(&gpu, number, (device_allocator){}));
    const tally_status status = device_check_kernels(gpu, 0);

    if (!status)
        snprintf(r->passed + used, sizeof r->passed - used, "%s%s", used ? ", " : "",
                 gpu->name);
    device_close(gpu);
    return status;
}

static tally_status look(const doctor *d, void *mine)
{
    record *r = mine;

    if (!doctor_leads(d, d->comm->rank)) return TALLY_OK;
    keep_failure(r, device_count_cuda(&r->count));
    for (int number = 0; number < r->count; number++)
        keep_failure(r, check_gpu(r, number));
    r->lacks_nvrtc = r->count > 0 && !nvrtc_is_installed(cuda.major);
    return TALLY_OK;
}

/* Only wrong results are an error: a job may not need the GPU. */
static void judge_failure(doctor *d, const record *r, int rank)
{
    const char *where = doctor_where(d, rank);

    if (r->status == TALLY_MISMATCH)
        doctor_say(d, DOCTOR_WRONG, "exclude that GPU with CUDA_VISIBLE_DEVICES",
                   "wrong results%s: %s", where, r->failure);
    else if (r->count == 0)
        doctor_say(d, DOCTOR_WARNING,
                   "check nvidia-smi, and update or reload the NVIDIA driver",
                   "no GPU is usable%s: %s", where, r->failure);
    else if (r->lacks_nvrtc)
        doctor_say(
            d, DOCTOR_WARNING,
            "add NVRTC's folder to LD_LIBRARY_PATH; PyTorch programs load their own, "
            "from site-packages/nvidia/*/lib",
            "not checked%s: %s", where, r->failure);
    else
        doctor_say(d, DOCTOR_WARNING,
                   "check nvidia-smi for errors and for other processes",
                   "not checked%s: %s", where, r->failure);
}

static void judge(doctor *d, const void *all)
{
    const record *records = all;
    int without = 0;

    for (int rank = 0; rank < d->comm->size; rank++) {
        const record *r = &records[rank];

        if (!doctor_leads(d, rank)) continue;
        if (r->passed[0])
            doctor_say(d, DOCTOR_OK, NULL, "%s%s: the kernels give the CPU's results",
                       r->passed, doctor_where(d, rank));
        if (r->status) judge_failure(d, r, rank);
        without += r->count == 0 && !r->status;
    }
    if (without == d->comm->nodes)
        doctor_say(d, DOCTOR_OK, NULL, "no NVIDIA GPU");
    else if (without > 0)
        doctor_say(d, DOCTOR_OK, NULL, "no NVIDIA GPU on %d of %d hosts", without,
                   d->comm->nodes);
}

const doctor_check tally_check_gpu = {
    "gpu", "NVIDIA GPUs and NVRTC; whether the kernels give the CPU's results",
    sizeof(record), look, judge};
