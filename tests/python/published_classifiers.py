"""published_classifiers.py TALLY FOLDER MODEL...: published classifiers against transformers or timm, in logits,
classes from raw files, one step's gradients, and both exports."""

import json
import sys
from pathlib import Path

from classifier_judge import Judge, export_errors, gradient_errors, logit_error, tally_outputs, write_images

TEXTS = [("A gorgeous, witty, seductive movie.",), ("It's slow -- very, very slow.",), ("Zoë's café: 中文 🦙 unaffable",),
         ("the plot is nothing but boilerplate clichés from start to finish , and the script assumes too much .",)]


def samples_of(config):
    """Images of the size that the model resizes to give both programs the same tensors."""
    if "vocab_size" in config:
        return TEXTS, TEXTS
    side = int(224 / config["pretrained_cfg"]["crop_pct"]) if "pretrained_cfg" in config else config.get("image_size", 256)
    return write_images("same", 4, (side, side)), write_images("raw", 8, (500, 375), ".jpg")


def check(folder):
    config = json.loads((Path(folder) / "config.json").read_text())
    same, raw = samples_of(config)
    errors = {}
    if "Classification" in config.get("architectures", ["Classification"])[0]:
        judge = Judge(folder)
        errors["logits"] = logit_error(tally_outputs(folder, same), judge.logits(same))
        assert tally_outputs(folder, raw).argmax(1).tolist() == judge.logits(raw).argmax(1).tolist()
    ours, theirs = gradient_errors(folder, same, list("xyxy"))
    errors["transformers"], errors["ONNX Runtime"] = export_errors("start", same)
    print(folder, f"gradients {ours:.1e} (PyTorch {theirs:.1e})", *(f"{k} {e:.1e}" for k, e in errors.items()), flush=True)
    # A ReLU whose input is within rounding of 0 switches, in either program, and changes every earlier gradient.
    # Rounding only the pixels to float32 changes those of ResNet-50 by 6e-3, in PyTorch's float64.
    assert ours < (5e-2 if "resnet" in config.get("model_type", "resnet") else 1e-3) and max(errors.values()) < 1e-4


if __name__ == "__main__":
    for model in sys.argv[3:]:
        check(model)
