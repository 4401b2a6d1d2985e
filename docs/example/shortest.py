"""An aggregation rule: the mean of the shortest gradients.  Use it as --aggregate shortest:keep=3."""
import numpy as np


class Shortest:
    def __init__(self, keep: int = 2) -> None:
        self.keep = keep

    def combine(self, rows: np.ndarray) -> np.ndarray:
        return rows[np.argsort(np.linalg.norm(rows, axis=1))[:self.keep]].mean(axis=0)


aggregates = {"shortest": Shortest}
