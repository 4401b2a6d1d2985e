"""Draws the habits of a training loop from a seed.  train.py says what each one does.

A loop is named SEED, or SEED:HABIT,HABIT to keep only some of its habits, or SEED:HABIT=VALUE to set one.
"""

import random

# habit: the share of the loops that have it, and its values.  A loop without any uses SGD with momentum.
HABITS = {
    "adamw": (0.5, ["yes"]),
    "schedule": (0.6, ["warmup", "steps", "plateau"]),
    "buffers": (0.5, ["batch_norm", "local_batch_norm", "constant", "ignored"]),
    "embedding": (0.3, ["yes"]),
    "unused": (0.3, ["always", "some_steps", "some_ranks"]),
    "frozen": (0.25, ["always", "not_optimized", "at_first", "zero_rate"]),
    "buckets": (0.3, ["small", "views"]),
    "zero_in_place": (0.3, ["yes"]),
    "accumulate": (0.35, ["no_sync", "sync", "uneven", "divide_after"]),
    "copy": (0.2, ["pcgrad", "sum"]),
    "discard": (0.3, ["critic", "probe", "rare_probe", "sam"]),
    "clip": (0.3, ["norm", "value"]),
    "spike": (0.3, ["one_rank", "all_ranks", "skipped"]),
    "first": (0.3, ["huge", "tiny", "zero"]),
    "scaler": (0.3, ["growing", "overflows", "float16"]),
    "validate": (0.6, ["rank_0", "rank_0_unwrapped", "last_rank", "all_ranks"]),
    "stay_in_train_mode": (0.3, ["yes"]),
    "barrier": (0.5, ["yes"]),
    "save": (0.3, ["rank_0", "all_ranks"]),
    "load": (0.3, ["rollback", "weights", "restart"]),
    "ema": (0.25, ["module", "wrapper", "averaged_model"]),
    "log": (0.4, ["all_reduce", "async", "gather"]),
    "stop_early": (0.15, ["yes"]),
    "edit": (0.35, ["reset", "prune", "shrink", "prune_smallest"]),
    "constraint": (0.25, ["clamp", "max_norm"]),
    "masters": (0.25, ["yes"]),
    "changes_frozen": (0.25, ["relora", "teacher"]),
    "thread": (0.5, ["yes"]),
}


def seed_of(name):
    return int(name.partition(":")[0])


def habits_of(name):
    habits = {}
    for habit, (share, values) in HABITS.items():
        draw = random.Random(f"{seed_of(name)} {habit}")  # so that a new habit leaves the others as they are
        if draw.random() < share:
            habits[habit] = draw.choice(values)
    if ":" in name:
        kept = [word.partition("=") for word in name.partition(":")[2].split(",") if word]
        habits = {habit: value or habits[habit] for habit, _, value in kept}
        assert all(value in HABITS[habit][1] for habit, value in habits.items()), name

    # What a habit needs to work under torchrun.
    if habits.get("spike") in ("one_rank", "all_ranks") or habits.get("first") == "huge":
        habits.setdefault("clip", "norm")
    if habits.get("schedule") == "plateau" or "stop_early" in habits:
        habits.setdefault("validate", "rank_0")
    if habits.get("edit") == "reset":  # it needs the remaining steps
        habits.pop("stop_early", None)
    if "load" in habits:
        habits.setdefault("save", "rank_0")
    if "validate" not in habits:
        habits.pop("stay_in_train_mode", None)
    # The wrapper's forward pass broadcasts the buffers, which the other ranks receive in their next training step.
    broadcasts = habits.get("buffers") in ("batch_norm", "constant") and habits.get("validate") in ("rank_0", "last_rank")
    if broadcasts or "validate" not in habits:
        habits.pop("barrier", None)
    return habits


def spelled_out(name):
    """A name of the same loop that lists its habits."""
    return f"{seed_of(name)}:" + ",".join(f"{habit}={value}" for habit, value in habits_of(name).items())
