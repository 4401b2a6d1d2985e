"""The parts of bench/admm-graphs that need SciPy and PyG.  A stem names STEM.npz and STEM_split.npz.

    graph_reference.py dense STEM NEW_STEM    writes the graph with 32 principal components and 4,000 training nodes
    graph_reference.py gcn STEM SEED...       prints the validation accuracy, test accuracy and CPU seconds of each seed
"""
import json
import sys
import time
from typing import Any

import numpy as np
from scipy import sparse


def matrix(arrays: Any, name: str) -> Any:
    parts = tuple(arrays[f"{name}_{part}"] for part in ("data", "indices", "indptr"))
    return sparse.csr_matrix(parts, shape=arrays[f"{name}_shape"], dtype=np.float32)


def write_dense(stem: str, new_stem: str) -> None:
    arrays = dict(np.load(f"{stem}.npz"))
    features = matrix(arrays, "attr").toarray()
    centered = features - features.mean(axis=0)
    _, directions = np.linalg.eigh(centered.T @ centered)
    components = sparse.csr_matrix(centered @ directions[:, -32:])
    for part in "data", "indices", "indptr", "shape":
        arrays[f"attr_{part}"] = getattr(components, part)
    np.savez(f"{new_stem}.npz", **arrays)
    train, validation, test = np.split(np.random.default_rng(0).permutation(len(features)), [4000, 4500])
    np.savez(f"{new_stem}_split.npz", train_idx=train, val_idx=validation, test_idx=test)


def aggregate_symmetrically(model: Any) -> None:
    """PyTorch would transpose the adjacency matrix in each backward pass, which can take most of an epoch."""
    import torch

    class Product(torch.autograd.Function):
        @staticmethod
        def forward(context: Any, adjacency: Any, x: Any) -> Any:
            context.adjacency = adjacency
            return adjacency @ x

        @staticmethod
        def backward(context: Any, *gradients: Any) -> Any:
            return None, context.adjacency @ gradients[0]

    for layer in model.convs:
        layer.message_and_aggregate = lambda adjacency, x: Product.apply(adjacency, x)


def train_gcn(stem: str, seed: int) -> tuple[float, float, float]:
    """Two layers, 64 hidden units and 200 epochs; every tenth epoch is validated, and the best one counts."""
    import torch
    if not hasattr(torch.jit, "script"):  # PyG 2.8 calls it on import, for pooling layers; PyTorch 2.16 lacks it
        setattr(torch.jit, "script", lambda definition: definition)
    from torch_geometric.nn import GCN

    torch.set_num_threads(1)
    torch.manual_seed(seed)
    start = time.process_time()
    arrays, split = np.load(f"{stem}.npz"), np.load(f"{stem}_split.npz")
    edges = matrix(arrays, "adj")
    edges = (edges + edges.T).sign()
    adjacency = torch.sparse_csr_tensor(edges.indptr.astype(np.int64), edges.indices.astype(np.int64), edges.data, edges.shape)
    x, y = torch.tensor(matrix(arrays, "attr").toarray()), torch.tensor(arrays["labels"]).long()
    train, validation, test = (torch.tensor(split[f"{name}_idx"]).long() for name in ("train", "val", "test"))
    model = GCN(x.shape[1], 64, 2, int(y.max()) + 1, dropout=0.5, cached=True)
    aggregate_symmetrically(model)
    optimizer = torch.optim.Adam(model.parameters(), lr=0.01, weight_decay=5e-4)
    scores = []
    for epoch in range(1, 201):
        optimizer.zero_grad()
        torch.nn.functional.cross_entropy(model.train()(x, adjacency)[train], y[train]).backward()
        optimizer.step()
        if epoch % 10 == 0:
            with torch.no_grad():
                correct = (model.eval()(x, adjacency).argmax(dim=1) == y).float()
            scores.append((float(correct[validation].mean()), float(correct[test].mean())))
    return *max(scores, key=lambda score: score[0]), time.process_time() - start


if __name__ == "__main__":
    if sys.argv[1] == "dense":
        write_dense(sys.argv[2], sys.argv[3])
    else:
        print(json.dumps([train_gcn(sys.argv[2], int(seed)) for seed in sys.argv[3:]]))
