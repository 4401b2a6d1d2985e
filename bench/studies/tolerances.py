"""tolerances — how far the test score of a distributed run may be from that of one rank."""

# Of all-reduce, and of the others; that of the loss is relative.  They double above 16 ranks.
TOLERANCES = {"test_accuracy": (0.015, 0.03), "test_r2": (0.02, 0.05), "test_loss": (0.03, 0.1)}


def limit(key: str, strategy: str, ranks: int, reference: float) -> float:
    """The worst score within the tolerance."""
    tolerance = TOLERANCES[key][strategy != "allreduce"] * (2 if ranks > 16 else 1)
    return reference * (1 + tolerance) if key == "test_loss" else reference - tolerance


def misses(key: str, strategy: str, ranks: int, score: float, reference: float) -> bool:
    worst = limit(key, strategy, ranks, reference)
    return score > worst if key == "test_loss" else score < worst


def show(key: str, score: float) -> str:
    return f"{100 * score:.1f}" if key == "test_accuracy" else f"{score:.3f}"
