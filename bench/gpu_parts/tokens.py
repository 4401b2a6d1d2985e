"""tokens.py full|small FILE: saves the Python sources beside PyTorch as one tensor of byte-pair tokens."""
import pathlib
import sys
import zlib

import tokenizers
import torch

SIZES = {"full": (16384, 120_000_000), "small": (300, 100_000)}  # of the vocabulary, and characters of text
MAX_FILE = 30_000  # characters; longer files are often generated


def read_sources(characters: int) -> list[str]:
    """The order mixes the packages, and does not depend on where they are installed."""
    top, texts = pathlib.Path(torch.__file__).parents[1], []
    for path in sorted(top.rglob("*.py"), key=lambda path: zlib.crc32(bytes(path.relative_to(top)))):
        texts.append(path.read_text("utf-8", "ignore")[:MAX_FILE])
        characters -= len(texts[-1])
        if characters <= 0:
            break
    return texts


def main(size: str, file: str) -> None:
    vocabulary, characters = SIZES[size]
    texts, encoder = read_sources(characters), tokenizers.ByteLevelBPETokenizer()
    encoder.train_from_iterator(texts[::8], vocabulary, show_progress=False)
    torch.save(torch.cat([torch.tensor(text.ids, dtype=torch.int16) for text in encoder.encode_batch(texts)]), file)


if __name__ == "__main__":
    main(*sys.argv[1:])
