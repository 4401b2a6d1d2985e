"""The compressors made of tensor operations write the library's messages, and only those leave a device."""

import ctypes
import types

import torch

from standin import Remote, to_host
from tally._library import LIBRARY
from tally.torch._runner import _device_codecs
from tally.torch._runner._peer_exchange import DeviceExchange
from tally.torch._runner._strategy import Spec

SPECS = "bf16", "sign:block=4096,scale=mean", "sign:block=7,scale=mean", "topk:k=0.01", "topk:k=0.3", "topk:k=1"


class Piece(ctypes.Structure):
    _fields_ = [("step", ctypes.c_uint64), ("first", ctypes.c_size_t), ("count", ctypes.c_size_t)]


def find(spec):
    return _device_codecs.find(Spec(spec).name, Spec(spec).options)


def by_library(spec, values):
    """Returns the message and its decoded values."""
    codec, size, piece = ctypes.create_string_buffer(256), ctypes.c_size_t(), Piece(0, 0, len(values))
    message, decoded = torch.zeros(16 * len(values) + 16, dtype=torch.uint8), torch.empty_like(values)
    source, to, back = (ctypes.c_void_p(tensor.data_ptr()) for tensor in (values, message, decoded))
    assert LIBRARY.tally_codec_open(codec, spec.encode(), ctypes.c_size_t(len(values)), ctypes.c_uint64(), ctypes.c_uint64()) == 0
    assert LIBRARY.tally_codec_encode(codec, piece, source, to, ctypes.byref(size)) == 0
    assert LIBRARY.tally_codec_decode(codec, piece, to, size, back) == 0
    LIBRARY.tally_codec_close(codec)
    return message[:size.value], decoded


def check_bytes():
    for count in 1, 2, 7, 63, 64, 65, 1000, 4096, 4097, 70001:
        normal = torch.randn(count)
        for values in normal, (2 * normal).round(), torch.zeros(count), normal * 1e-40, normal * (20 * normal).exp().clamp(max=1e30):
            for spec in SPECS:
                codec, (message, decoded) = find(spec), by_library(spec, values)
                assert codec.size(count) == len(message), (spec, count)
                assert torch.equal(codec.encode(values), message), (spec, count)
                assert torch.equal(codec.decode(message, count), decoded), (spec, count)


def gather_from_twin(received, sent):
    received.copy_(sent.expand_as(received))
    return types.SimpleNamespace(wait=lambda: None)


def check_only_messages_leave_the_device():
    groups = types.SimpleNamespace(count=2, index=0, peers=types.SimpleNamespace(all_gather_single=gather_from_twin))
    for spec in SPECS:
        exchange, values = DeviceExchange(groups, find(spec)), torch.randn(100, 80)
        message, decoded = by_library(spec, values.flatten())
        addresses = set()
        for step in range(2):
            gradient = Remote(values.clone())
            to_host.clear()
            exchange.start({0: gradient}, lambda: None)
            exchange.finish()
            assert len(to_host) == 1 and 0 <= to_host[0].nbytes - len(message) < 4, spec
            assert step or torch.equal(gradient.held.flatten(), decoded), spec
            addresses.add(to_host[0].data_ptr())
        assert len(addresses) == 1, spec


torch.manual_seed(1)
check_bytes()
check_only_messages_leave_the_device()
