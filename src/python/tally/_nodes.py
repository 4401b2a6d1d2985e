"""The input of a graph's model, from rows that lack what only the edges give."""

from __future__ import annotations

import warnings
from typing import Any

import numpy as np


def _isolate(x: np.ndarray, graph: dict[str, Any]) -> np.ndarray:
    """Scales the rows as src/data/graph does.  A node without edges has the same features after each hop."""
    x = x.astype(np.float64)
    if "scaling" in graph:
        offset, divisor, uses_asinh = np.array(graph["scaling"], np.float64).T
        x = (x - offset) / divisor
        x = np.where(uses_asinh, np.arcsinh(x), x)
    if graph.get("unit_rows"):
        norm = np.linalg.norm(x, axis=1, keepdims=True)
        x /= np.where(norm > 0, norm, 1)
    return np.tile(x, graph["propagated"] // graph["node_features"])


def complete(x: np.ndarray, schema: dict[str, Any]) -> np.ndarray:
    """Extends a node's own features, or its propagated ones.  Rows of any other width stay as they are."""
    graph = schema["graph"]
    if not graph.get("propagated"):
        return x
    if x.shape[1] == graph["node_features"] < graph["propagated"] and "table" not in graph:
        warnings.warn("the model was trained on a graph, and takes these rows for nodes without edges; `tally predict` "
                      "uses the edges, and the data csv:train=FILE trains without them", stacklevel=4)
        x = _isolate(x, graph)
    elif x.shape[1] == graph["propagated"]:
        warnings.warn("these rows lack the model's embedding of the edges, and so are predicted worse; use `tally predict`, "
                      "or train with --data.edge_embedding false", stacklevel=4)
    else:
        return x
    return np.pad(x, ((0, 0), (0, schema["features"] - x.shape[1])))
