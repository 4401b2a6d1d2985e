"""The calls of tally/sync.h for PyTorch's tensors, in host or GPU memory."""
import ctypes
from typing import Any

import numpy as np
import torch

import tally
from tally._library import LIBRARY

STRATEGIES = {"vote": {"strategy": "vote", "exchange__levels": 1}, "powersgd": {"strategy": "powersgd"}}
TYPES = {torch.float32: 0, torch.bfloat16: 2, torch.float16: 3}  # tally_sync_type
MEAN, SCALED_SIGNS = 0, 2  # tally_sync_result
RATE = ctypes.c_double(0)


class Sync:
    """An exchange of fixed tensors, which each step overwrites."""

    def __init__(self, method, tensors):
        options: Any = STRATEGIES.get(method, {"compression": method})
        self.exchange = tally.Exchange({f"t{i}": tuple(t.shape) for i, t in enumerate(tensors)}, **options)
        self.comm, self.count, self.is_cuda = self.exchange.comm, len(tensors), tensors[0].is_cuda
        self.kind = SCALED_SIGNS if method == "vote" else MEAN
        self.addresses = (ctypes.c_void_p * self.count)(*(tensor.data_ptr() for tensor in tensors))
        self.weights = (ctypes.c_double * self.count)(*[self.comm.share] * self.count)
        self.indices = (ctypes.c_size_t * self.count)(*range(self.count))
        self.summary = np.zeros(1 + 2 * self.count)
        for i, tensor in enumerate(tensors):
            if tensor.dtype != torch.float32:
                self._call("set_type", ctypes.c_size_t(i), TYPES[tensor.dtype])

    def _call(self, name, *arguments):
        if status := getattr(LIBRARY, f"tally_sync_{name}")(ctypes.c_void_p(self.exchange.handle), *arguments):
            raise tally.TallyError(LIBRARY.tally_error_sentence().decode(), status)

    def _call_with_tensors(self, name, *arguments):
        if self.is_cuda:
            self._call(f"{name}_cuda", *arguments, ctypes.c_void_p(torch.cuda.current_stream().cuda_stream))
        else:
            self._call(name, *arguments)

    def reduce(self):
        self._call_with_tensors("reduce", RATE, self.addresses, self.weights)

    def send_and_summarize(self):
        if self.exchange.steps:
            self._call_with_tensors("send", RATE, ctypes.c_size_t(self.count), self.indices, self.addresses, None,
                                    self.weights)
        self._call_with_tensors("summarize", self.addresses, None, self.weights, self.summary.ctypes)

    def sum_summaries(self):
        self.summary = self.comm.all_reduce(self.summary)

    def complete(self):
        self._call("complete", RATE, self.summary.ctypes, self.kind, ctypes.c_double(1))
