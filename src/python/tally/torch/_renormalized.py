"""Finds the embedding tables with max_norm, in which a forward pass changes the rows that this rank looks up."""

from __future__ import annotations

from typing import Any

import torch

from tally.torch._torch_internals import patch_renormalization

# They are known by their shapes, because torch.compile calls the function with a placeholder.
_shapes: set[tuple[int, ...]] = set()


def is_renormalized(parameter: torch.Tensor) -> bool:
    """The answer may become true in any forward pass, and on some ranks only."""
    return parameter.shape in _shapes


def find_renormalized(model: torch.nn.Module) -> None:
    """Finds the tables of modules without a forward pass, which in TorchScript calls no Python function."""
    _shapes.update(p.shape for layer in model.modules() if getattr(layer, "max_norm", None) for p in layer.parameters(False))


def _renormalize(original: Any, table: torch.Tensor, *args: Any, **kwargs: Any) -> Any:
    # Reading a symbolic size would compile the program again for each size.  A parameter has none.
    if all(isinstance(size, int) for size in table.shape):
        _shapes.add(table.shape)
    return original(table, *args, **kwargs)


patch_renormalization(_renormalize)
