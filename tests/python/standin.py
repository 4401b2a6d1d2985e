"""A stand-in for a GPU.  Importing it breaks autocast in the rest of the process."""

import torch
from torch.utils._pytree import tree_map

DEVICE = "standin:0"
torch.utils.backend_registration._setup_privateuseone_for_python_backend("standin")  # before the first backward pass, which looks for devices
to_host = []  # the tensors that values of the device were copied to


class Remote(torch.Tensor):
    """Reports a device other than the CPU and has no address: its values are reached only by copies."""

    __torch_function__ = torch._C._disabled_torch_function_impl

    @staticmethod
    def __new__(cls, values):
        remote = torch.Tensor._make_wrapper_subclass(cls, values.shape, strides=values.stride(),
                                                     dtype=values.dtype, device=DEVICE)
        remote.held = values
        return remote

    @classmethod
    def __torch_dispatch__(cls, function, _, arguments=(), options=None):
        options = dict(options or {})
        stays_on_host = options.pop("device", None) == torch.device("cpu")
        unwrapped = tree_map(lambda x: x.held if isinstance(x, Remote) else x, (arguments, options))
        result = function(*unwrapped[0], **unwrapped[1])
        if stays_on_host or function._schema.is_mutable and not isinstance(options.get("out", arguments[0]), Remote):
            to_host.append(result)
        if function._schema.is_mutable:
            return options.get("out", arguments[0])
        if function is torch.ops.aten._local_scalar_dense.default:
            to_host.append(torch.tensor(result))
        return result if stays_on_host else tree_map(lambda x: Remote(x) if isinstance(x, torch.Tensor) else x, result)


def empty(size, *_, dtype=None, **__):
    return Remote(torch.empty(size, dtype=dtype))


for operator in "aten::empty.memory_format", "aten::empty_strided":
    torch.library.impl(operator, "privateuseone")(empty)
