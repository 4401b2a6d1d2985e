"""Hides optional Python packages from the tests that declare no requirement: see ../testing.cmake."""

import sys

sys.modules.update(dict.fromkeys(
    ("huggingface_hub", "jsonschema", "mpi4py", "numpy", "onnx", "onnxruntime", "PIL", "pyarrow", "safetensors",
     "tokenizers", "torch", "transformers")))
