/* no_driver.c — a machine on which libcuda.so.1 cannot be loaded. */

#include "kernels/device/device.h"
#include "support/expect.h"

Test(no_driver, is_no_gpu_and_is_named_when_one_is_needed)
{
    device *d;
    int number = -1;

    expect_ok(device_count_cuda(&number));
    cr_assert(eq(int, number, 0));
    expect_fail(device_open_cuda(&d, 0, (device_allocator){}), UNSUPPORTED,
                "needs the NVIDIA driver, and libcuda.so.1 cannot be loaded");
    expect_fail(device_find_cuda(&number, &number), UNSUPPORTED, "install the driver");
}
