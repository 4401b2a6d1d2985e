"""card.py — reads the splits and the class names in the YAML header of a data set's README.md."""

from __future__ import annotations

import glob
import os
import re
from typing import Any

import yaml


def as_list(value: Any) -> list:
    return value if isinstance(value, list) else [value] if value else []


def find_splits(folder: str, config: dict) -> dict[str, list[str]]:
    """The files under the name "" have no split in the card."""
    root = glob.escape(os.path.join(folder, config.get("data_dir", "")))
    splits: dict[str, list[str]] = {}
    for entry in as_list(config.get("data_files")) or [{"split": "", "path": "**"}]:
        split, patterns = (entry["split"], entry["path"]) if isinstance(entry, dict) else ("train", entry)
        for pattern in as_list(patterns):
            for path in filter(os.path.isfile, glob.glob(os.path.join(root, pattern), recursive=True)):
                splits.setdefault(split, []).append(os.path.relpath(path, folder))
    return splits


def choose_config(folder: str, configs: list[dict]) -> dict:
    present = [config for config in configs if isinstance(config, dict) and find_splits(folder, config)]
    chosen = [c for c in present if c.get("default", "").lower() == "true" or c.get("config_name") == "default"]
    if not chosen and len(present) > 1:
        raise ValueError(f"it has the configurations {', '.join(c['config_name'] for c in present[:8])} and no "
                         "default; give --data the folder or the file of one")
    return (chosen or present or [{}])[0]


def class_names(info: dict) -> dict[str, list[str]]:
    found = {feature["name"]: feature["dtype"]["class_label"]["names"] for feature in as_list(info.get("features"))
             if isinstance(feature.get("dtype"), dict) and "class_label" in feature["dtype"]}
    return {column: [names[i] for i in sorted(names, key=int)] if isinstance(names, dict) else names
            for column, names in found.items()}


def handle(request: dict) -> dict:
    """The reply has the name of the split of each file, and the class names of each column."""
    folder = request["folder"]
    header = re.match(r"\s*---\s*\n(.*?)\n---", request["text"], re.DOTALL)
    card = (yaml.load(header[1], yaml.BaseLoader) if header else None) or {}  # all scalars stay strings
    config = choose_config(folder, as_list(card.get("configs")))
    name = config.get("config_name", "default")
    infos = [info for info in as_list(card.get("dataset_info")) if info.get("config_name", name) == name]
    splits = find_splits(folder, config)
    standard = tuple(split for split in ("train", "validation", "test") if split in splits)
    return {"files": {path: split for split, paths in splits.items() for path in paths
                      if split in standard or not split.startswith(standard)},  # train_extra is not train
            "classes": class_names(infos[0]) if infos else {}}
