"""Copies of a model that need neither its run folder nor its data, for `save` and for pickles.

    a model of Tally's own      one .safetensors file, exported from memory
    a published model           its files
    a fine-tuned one            a run folder with only its weights; frozen tensors stay in the base model
"""

from __future__ import annotations

import json
import os
import shutil
import tempfile
import warnings
from pathlib import Path
from typing import TYPE_CHECKING

from tally import _labels
from tally._library import LIBRARY, TallyError

if TYPE_CHECKING:
    from tally._inference import Model

_FILE_ERROR = 3  # TALLY_FILE
_CHECKPOINT_FILES = "manifest.json", "weights.safetensors"  # that a model needs

# Suffixes that name other formats, and how to get those.
_OTHER_FORMATS = {
    (".pt", ".pth", ".bin", ".ckpt"):
        'for PyTorch, call export("model.safetensors") and read that with safetensors.torch.load_file',
    (".pkl", ".pickle", ".joblib"): "for a pickle, pass the model to pickle.dump or joblib.dump",
    (".onnx", ".gguf"): "call export instead of save for that format",
    (".h5", ".hdf5", ".keras", ".pb", ".tflite", ".mlmodel", ".npy", ".npz", ".json", ".zip"):
        'for other programs, call export("model.onnx") or export("model.safetensors")',
}


def _export(model: Model, path: Path) -> bool:
    """Whether the file is all that the model needs."""
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # they are about other programs
            model.export(path, "tally")
    except TallyError as error:
        if error.status != TallyError.UNSUPPORTED:
            raise
        return False
    return not _labels.description(path)["options"]["model"].startswith("pretrained")


def _find_checkpoint(model: Model, run: Path) -> tuple[Path, int]:
    """Returns the checkpoint that has the model's weights, and its step.  The last one may have those of an earlier step."""
    source = Path(model.path)
    last = sorted(run.glob("checkpoints/step-" + "[0-9]" * 12))[-1:]
    for checkpoint in source, source.parent, run / "checkpoints" / f"step-{model.step:012}", run / "best", *last:
        if not all((checkpoint / name).is_file() for name in _CHECKPOINT_FILES):
            continue
        step = json.loads((checkpoint / "manifest.json").read_text()).get("step", -1)
        if step == model.step or (step > model.step and type(model)(checkpoint).step == model.step):
            return checkpoint, step
    raise FileNotFoundError(f"a pretrained model is copied from its files, and {source} no longer has them")


def _source_files(model: Model) -> dict[str, Path]:
    """By their names in the copy."""
    source = Path(model.path)
    if source.is_file() and source.name != "weights.safetensors":
        return {"": source}
    run = _labels.run_folder(source)
    if (run / "config.json").is_file() or (run / "adapter_config.json").is_file():
        return {file.name: file for file in run.iterdir() if file.is_file()}
    checkpoint, step = _find_checkpoint(model, run)
    shared = [] if run == checkpoint else [run / "manifest.json", *run.glob("model/**/*")]
    return {**{str(file.relative_to(run)): file for file in [*shared, run / _labels.FILE] if file.is_file()},
            **{f"checkpoints/step-{step:012}/{name}": checkpoint / name for name in _CHECKPOINT_FILES}}


def write(model: Model, folder: Path) -> Path:
    """Writes the copy into an empty folder, and returns what `load` takes."""
    if _export(model, path := folder / "model.safetensors"):
        return path
    path.unlink(missing_ok=True)
    for name, file in _source_files(model).items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, path / name)
        if file.name == "manifest.json" and not file.with_name("config.json").exists():  # of a run, not a publisher
            LIBRARY.tally_inference_remove_paths(os.fsencode((path / name).parent))
    return path


def _is_saved_model(path: Path) -> bool:
    """Whether it is an export, as opposed to data, a published model or a file of a checkpoint."""
    with path.open("rb") as file:
        head = file.read(9)
    try:
        has_header = head[8:] == b"{" and int.from_bytes(head[:8], "little") < path.stat().st_size
        return has_header and bool(_labels.description(path))
    except ValueError:
        return False


def save(model: Model, path: Path) -> None:
    if path.is_dir():
        raise FileExistsError(f"{path} is a folder; save replaces only a file")
    with tempfile.TemporaryDirectory(prefix=".tally-", dir=path.parent) as folder:
        link = Path(folder, "model.safetensors")
        # The export follows the link to check its output, and then replaces only the link.  A saved model may be
        # updated, also by one that was loaded or trained from it.
        if path.is_file() and not _is_saved_model(path):
            link.symlink_to(path.absolute())
        try:
            copy = write(model, Path(folder))
        except TallyError as error:
            if error.status != _FILE_ERROR or not link.is_symlink():
                raise
            raise FileExistsError(str(error).replace(str(link), str(path))) from None
        os.replace(copy, path)
    for suffixes, advice in _OTHER_FORMATS.items():
        if path.suffix.lower() in suffixes:
            written = "a folder" if path.is_dir() else "a safetensors file"
            warnings.warn(f"{path} is {written} for tally.load, not a {path.suffix} file; {advice}", stacklevel=3)


def pack(model: Model) -> dict[str, bytes]:
    with tempfile.TemporaryDirectory(prefix="tally-") as folder:
        write(model, Path(folder))
        return {str(file.relative_to(folder)): file.read_bytes() for file in Path(folder).rglob("*") if file.is_file()}


def unpack(files: dict[str, bytes], folder: Path) -> Path:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    return folder / "model.safetensors"


def remove(folder: Path, owner: int) -> None:
    if os.getpid() == owner:  # not in a forked child
        shutil.rmtree(folder, ignore_errors=True)
