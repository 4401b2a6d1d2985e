"""nets.py — the networks of bench/nets: one entry each, as Tally and as PyTorch have it."""
from __future__ import annotations

import dataclasses
import os
from typing import Any, Callable

TEXT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../LICENSE")
with open(TEXT, encoding="utf-8") as text:
    CHARACTERS = len(set(text.read()))


def random_rows(torch: Any, net: Net) -> tuple[Any, Any]:
    """A batch of samples that are as good as any others for a clock, and their classes."""
    return torch.randn(net.batch, *net.sample), torch.randint(0, net.classes, (net.batch,))


def random_texts(torch: Any, net: Net) -> tuple[Any, Any]:
    """Tokens, and at each place a class."""
    size = (net.batch, *net.sample)
    return torch.randint(0, net.classes, size), torch.randint(0, net.classes, size)


@dataclasses.dataclass
class Net:
    data: str  # --data and --model of tally train
    model: str
    build: Callable[[Any], Any]  # torch -> the same as a module, whose last size is that of classes
    sample: tuple[int, ...]
    steps: int  # of a round
    classes: int = 10
    batch: int = 128
    pictures: bool = False  # PyTorch is faster with channels last
    rows: Callable[[Any, Net], tuple[Any, Any]] = random_rows


def mlp(*widths: int) -> Callable[[Any], Any]:
    def build(torch: Any) -> Any:
        layers = []
        for i, (before, after) in enumerate(zip(widths, widths[1:])):
            layers += [torch.nn.ReLU()] * (i > 0) + [torch.nn.Linear(before, after)]
        return torch.nn.Sequential(*layers)
    return build


def lenet(torch: Any) -> Any:
    nn = torch.nn
    return nn.Sequential(nn.Conv2d(1, 6, 5, padding=2), nn.ReLU(), nn.MaxPool2d(2), nn.Conv2d(6, 16, 5), nn.ReLU(),
                         nn.MaxPool2d(2), nn.Flatten(), nn.Linear(400, 120), nn.ReLU(), nn.Linear(120, 84),
                         nn.ReLU(), nn.Linear(84, 10))


def resnet(depth: int) -> Callable[[Any], Any]:
    def build(torch: Any) -> Any:
        nn = torch.nn

        def conv(before: int, after: int, size: int, stride: int) -> list[Any]:
            return [nn.Conv2d(before, after, size, stride, size // 2, bias=False), nn.BatchNorm2d(after)]

        class Block(nn.Module):  # type: ignore
            def __init__(self, before: int, after: int, stride: int) -> None:
                super().__init__()
                self.main = nn.Sequential(*conv(before, after, 3, stride), nn.ReLU(), *conv(after, after, 3, 1))
                self.around = nn.Sequential(*(conv(before, after, 1, stride) if stride > 1 else []))

            def forward(self, x: Any) -> Any:
                return nn.functional.relu(self.main(x) + self.around(x))

        layers = [*conv(1, 16, 3, 1), nn.ReLU()]
        for before, after in (16, 16), (16, 32), (32, 64):
            for i in range(depth // 6):
                layers.append(Block(after if i else before, after, 2 if i == 0 and after > 16 else 1))
        return nn.Sequential(*layers, nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(64, 10))
    return build


def gpt(places: int, layers: int = 4, heads: int = 4, width: int = 128) -> Callable[[Any], Any]:
    """GPT-2 as minGPT and nanoGPT write it, with PyTorch 2's fused attention where there is one."""
    def build(torch: Any) -> Any:
        nn = torch.nn
        module: Any = nn.Module
        hidden = torch.triu(torch.ones(places, places, dtype=torch.bool), 1)

        class Attention(module):
            def __init__(self) -> None:
                super().__init__()
                self.into, self.out = nn.Linear(width, 3 * width), nn.Linear(width, width)

            def forward(self, x: Any) -> Any:
                parts = self.into(x).split(width, 2)
                q, k, v = (p.view(*x.shape[:2], heads, -1).transpose(1, 2) for p in parts)
                if hasattr(nn.functional, "scaled_dot_product_attention"):
                    taken = nn.functional.scaled_dot_product_attention(q, k, v, is_causal=True)
                else:
                    scores = (q @ k.transpose(-2, -1)) * (width // heads) ** -0.5
                    taken = scores.masked_fill(hidden, float("-inf")).softmax(-1) @ v
                return self.out(taken.transpose(1, 2).reshape(x.shape))

        class Block(module):
            def __init__(self) -> None:
                super().__init__()
                self.attend = nn.Sequential(nn.LayerNorm(width), Attention())
                self.think = nn.Sequential(nn.LayerNorm(width), nn.Linear(width, 4 * width), nn.GELU(),
                                           nn.Linear(4 * width, width))

            def forward(self, x: Any) -> Any:
                x = x + self.attend(x)
                return x + self.think(x)

        class Model(module):
            def __init__(self) -> None:
                super().__init__()
                self.tokens, self.places = nn.Embedding(CHARACTERS, width), nn.Embedding(places, width)
                self.blocks = nn.Sequential(*(Block() for _ in range(layers)), nn.LayerNorm(width))
                self.last = nn.Linear(width, CHARACTERS, bias=False)
                self.last.weight = self.tokens.weight

            def forward(self, x: Any) -> Any:
                return self.last(self.blocks(self.tokens(x) + self.places.weight))

        return Model()
    return build


def texts(places: int, batch: int) -> Net:
    return Net(f"text:file={TEXT},stride=1", f"transformer:block={places}", gpt(places), (places,), steps=7,
               classes=CHARACTERS, batch=batch, rows=random_texts)


NETS = {
    "784-512-512-10": Net("mnist1k", "mlp:hidden=512x512", mlp(784, 512, 512, 10), (784,), steps=40),
    "784-2048-2048-10": Net("mnist1k", "mlp:hidden=2048x2048", mlp(784, 2048, 2048, 10), (784,), steps=7),
    "lenet": Net("mnist1k", "lenet", lenet, (1, 28, 28), steps=20, pictures=True),
    "resnet8": Net("mnist1k", "resnet", resnet(8), (1, 28, 28), steps=3, pictures=True),
    "resnet20": Net("mnist1k", "resnet:depth=20", resnet(20), (1, 28, 28), steps=2, pictures=True),
    "gpt": texts(128, batch=16),
    "nanogpt": texts(64, batch=12),  # its recipe for a CPU, and the half of it that one of two ranks has
    "nanogpt-half": texts(64, batch=6),
}
