"""Nested dicts of arrays, as JAX and Flax have them, and their flat vectors."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import Any

import numpy as np

from tally._arrays import as_array, is_on_gpu
from tally._library import TallyError


def _walk(tree: Mapping[Any, Any], prefix: str) -> Iterator[tuple[str, Any]]:
    for key, value in tree.items():
        if isinstance(value, Mapping):
            yield from _walk(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}", value


def _leaves(tree: Mapping[Any, Any]) -> dict[str, Any]:
    if not isinstance(tree, Mapping):
        raise TallyError(f"expected a dict of arrays, not {type(tree).__name__}")
    leaves: dict[str, Any] = {}
    for name, value in _walk(tree, ""):
        if name in leaves:
            raise TallyError(f"two arrays have the name {name}")
        leaves[name] = value
    return leaves


def _shape(name: str, value: Any) -> tuple[int, ...]:
    """`value` is an array, or a shape, which may itself be an array of integers."""
    if is_on_gpu(value):  # it would be refused in the first step
        value = as_array(value, name)
    dtype = getattr(value, "dtype", None)
    if isinstance(value, float) or getattr(dtype, "kind", "i") not in "iu" or getattr(dtype, "is_floating_point", False):
        return tuple(np.shape(value))
    try:
        return tuple(int(size) for size in value)
    except (TypeError, ValueError):
        raise TallyError(f"{name} is neither a shape, an array of floating-point numbers nor a dict") from None


class Layout:
    """The places of a dict's arrays in a flat vector.  The keys of nested dicts are joined by dots."""

    def __init__(self, tree: Mapping[Any, Any]) -> None:
        self.shapes = {name: _shape(name, value) for name, value in _leaves(tree).items()}
        self.length = 0
        self.slices = {}
        for name, shape in self.shapes.items():
            self.slices[name] = slice(self.length, self.length + math.prod(shape))
            self.length += math.prod(shape)

    def match(self, tree: Mapping[Any, Any]) -> list[np.ndarray]:
        """Checks the names, shapes and types of the arrays, and returns them in this layout's order."""
        arrays = {name: np.asarray(as_array(value, name)) for name, value in _leaves(tree).items()}
        for name in sorted(arrays.keys() ^ self.shapes.keys()):
            raise TallyError(f"the array {name} {'was not declared' if name in arrays else 'is missing'}")
        for name, array in arrays.items():
            if array.shape != self.shapes[name]:
                raise TallyError(f"{name} has the shape {array.shape}, expected {self.shapes[name]}")
            if not np.can_cast(array.dtype, np.float64, "same_kind"):
                raise TallyError(f"{name} has the dtype {array.dtype}, expected real numbers")
        return [arrays[name] for name in self.shapes]

    def flatten(self, tree: Mapping[Any, Any], vector: np.ndarray) -> None:
        """Copies the arrays to `vector`."""
        for array, part in zip(self.match(tree), self.slices.values()):
            vector[part].reshape(array.shape)[...] = array

    def unflatten(self, vector: np.ndarray, like: Mapping[Any, Any], prefix: str = "") -> dict[Any, Any]:
        """Returns views of `vector`, with the keys of `like`."""
        return {key: self.unflatten(vector, value, f"{prefix}{key}.") if isinstance(value, Mapping)
                else vector[self.slices[f"{prefix}{key}"]].reshape(self.shapes[f"{prefix}{key}"])
                for key, value in like.items()}


def layout_of_weights(tree: Mapping[Any, Any]) -> Layout:
    """Returns the layout of arrays of floating-point numbers, in the order of their names."""
    leaves = _leaves(tree)
    for name, value in leaves.items():
        if isinstance(value, (list, tuple)) or as_array(value, name).dtype.kind not in "fV":  # V: bfloat16
            raise TallyError(f"{name} is neither an array of floating-point numbers nor a dict")
    return Layout({name: np.shape(leaves[name]) for name in sorted(leaves)})
