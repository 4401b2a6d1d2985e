"""delta.py — lists the files of the current version of a Delta table, with the deltalake package."""

from __future__ import annotations

import os
import urllib.parse

import deltalake

# With any other feature, such as deletion vectors or column mapping, the files differ from the table.
READABLE_FEATURES = {"timestampNtz", "v2Checkpoint", "vacuumProtocolCheck", "typeWidening"}


def handle(request: dict) -> dict:
    folder = os.path.realpath(request["folder"])
    inside = os.path.join(request["inside"], "")
    table = deltalake.DeltaTable(folder)
    features = set(table.protocol().reader_features or []) - {"columnMapping"}
    if table.metadata().configuration.get("delta.columnMapping.mode", "none") != "none":
        features.add("columnMapping")
    if features - READABLE_FEATURES:
        raise ValueError("it uses " + " and ".join(sorted(features - READABLE_FEATURES)))
    keys, files = table.metadata().partition_columns, []
    for uri in table.file_uris():
        path = uri if os.path.exists(uri) else urllib.parse.unquote(uri)
        name = os.path.relpath(path, folder)
        if name.startswith("../") or not os.path.exists(path):
            raise ValueError(f"its folder lacks {uri}")
        if not all(f"/{key}=" in "/" + urllib.parse.unquote(name) for key in keys):
            raise ValueError("its partition columns are only in its log")
        if name.startswith(inside):
            files.append(name[len(inside):])
    return {"files": files}
