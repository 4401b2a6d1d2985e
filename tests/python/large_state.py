"""large_state.py — states whose size does not fit into 32 bits.  It needs 7 GB of memory."""

import ctypes

import tally
from tally._exchange import take_bytes


def test_exchange_above_2_gib():
    """These options have 12 bytes of state for each weight."""
    exchange = tally.Exchange({f"w{i}": (1000, 9000) for i in range(20)},
                              compression="topk:k=0.001", exchange="gather:memory=dgc,back=coded")
    state = exchange.state()
    assert len(state) > 2**31
    exchange.restore(state)
    exchange.close()


def test_bytes_above_4_gib():
    """Zeroed memory that is only read takes no space, unlike a real state."""
    size, end = 2**32 + 100, b"end"
    calloc = ctypes.CDLL(None).calloc
    calloc.argtypes, calloc.restype = (ctypes.c_size_t, ctypes.c_size_t), ctypes.c_void_p

    def save(_, address_out, size_out):
        address = calloc(size, 1)
        ctypes.memmove(address + size - len(end), end, len(end))
        ctypes.cast(address_out, ctypes.POINTER(ctypes.c_void_p))[0] = address
        ctypes.cast(size_out, ctypes.POINTER(ctypes.c_size_t))[0] = size
        return 0

    state = take_bytes(save, None)
    assert len(state) == size and state.endswith(end)


test_exchange_above_2_gib()
test_bytes_above_4_gib()
