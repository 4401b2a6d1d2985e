"""on_stand_in.py ARGUMENT... — the runner, with the CPU posing as a GPU on the stand-in driver in the folder STAND_IN."""

import ctypes
import os
import runpy
import types

import torch

from tally.torch import _cuda

torch.cuda.is_available()  # PyTorch must have looked for a driver before this one is loaded
driver = ctypes.CDLL(os.path.join(os.environ["STAND_IN"], "libcuda.so.1"))
stream, counts = types.SimpleNamespace(cuda_stream=0, synchronize=lambda: None), (ctypes.c_uint64 * 3)()
_cuda.is_gpu, _cuda.has_room, _cuda.current_stream = lambda _: True, lambda *_: True, lambda _: stream
try:
    runpy.run_module("tally.torch", run_name="__main__")
finally:
    driver.stand_in_cuda_counts(counts)
    print(f"{counts[2]} kernels launched, {counts[0] + counts[1]} bytes copied", flush=True)
