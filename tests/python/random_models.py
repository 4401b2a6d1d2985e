"""Random model files, each with the PyTorch module that a reader of the manual would write for it.

The module is plain PyTorch: images are channels first, and flatten is torch.flatten.  It knows
nothing of how Tally permutes weights.
"""

from collections import Counter

import torch
import torch.nn.functional as F
from torch import nn

ACTIVATIONS = {
    "relu": F.relu, "leaky_relu slope=0.2": lambda x: F.leaky_relu(x, .2), "tanh": torch.tanh,
    "sigmoid": torch.sigmoid, "gelu": F.gelu, "gelu form=tanh": lambda x: F.gelu(x, approximate="tanh"),
    "silu": F.silu, "softplus": F.softplus, "dropout rate=0.1": lambda x: x, "stochastic_depth": lambda x: x,
}


class BatchRenorm(nn.Module):
    def __init__(self, channels):
        super().__init__()
        self.weight, self.bias = nn.Parameter(torch.ones(channels)), nn.Parameter(torch.zeros(channels))
        for name, size in ("running_mean", channels), ("deviation", channels), ("batches", 1):
            self.register_buffer(name, torch.ones(size))

    def forward(self, x):
        return (x - self.running_mean) / self.deviation * self.weight + self.bias


def channels_last(f):
    return lambda x: f(x.movedim(1, -1)).movedim(-1, 1) if x.dim() == 4 else f(x)


def channels_first(f):
    return lambda x: f(x.transpose(1, 2)).transpose(1, 2) if x.dim() == 3 else f(x)


def rotary_attention(module, x):
    q, k, v = (t.unflatten(2, (module.num_heads, -1)).transpose(1, 2)
               for t in F.linear(x, module.in_proj_weight, module.in_proj_bias).chunk(3, 2))
    half = q.shape[3] // 2
    angle = torch.arange(x.shape[1], dtype=x.dtype)[:, None] * 1e4 ** -(torch.arange(half, dtype=x.dtype) / half)

    def rotate(t):
        z = torch.complex(*t.chunk(2, 3)) * torch.polar(torch.ones_like(angle), angle)
        return torch.cat([z.real, z.imag], 3)

    y = F.scaled_dot_product_attention(rotate(q), rotate(k), v, is_causal=True)
    return module.out_proj(y.transpose(1, 2).flatten(2))


class Model(nn.Module):
    """Grows layer by layer.  A sample has the shape (values), (positions, width) or (channels, height, width)."""

    def __init__(self, random, example):
        super().__init__()
        self.random, self.x = random, example[:2]
        self.lines, self.steps, self.numbers = [], [], Counter()
        self.depends_on_order = False  # of flattened values, so that Tally may refuse PyTorch's weights

    def forward(self, x, steps=None):
        for step in self.steps if steps is None else steps:
            x = step(x)
        return x

    @property
    def spec(self):
        return "file:lines=" + ";".join(self.lines)

    @property
    def channels(self):
        return self.x.shape[1 if self.x.dim() == 4 else -1]

    def add(self, line, step, module=None):
        kind = line.split()[0]
        self.numbers[kind] += 1
        if module is not None:
            self.add_module(f"{kind}{self.numbers[kind]}", module.eval())
        self.lines.append(line)
        self.steps.append(step)
        self.x = step(self.x)

    def flag(self):
        return self.random.random() < .5

    # ---- layers ----

    def activation(self):
        self.add(*self.random.choice(list(ACTIVATIONS.items())))

    def flatten(self):
        self.add("flatten", lambda x: x.flatten(1))

    def dense(self, out, plain=False):
        m, kind = nn.Linear(self.x[0].numel(), out), "dense"
        if not plain and self.random.random() < .25:
            m, kind = nn.utils.parametrizations.weight_norm(m), "weight_norm"
        self.add(f"{kind} out={out} init=glorot", lambda x: m(x.flatten(1)), m)

    def linear(self, out):
        bias = self.flag()
        gelu, m = bias and self.flag(), nn.Linear(self.channels, out, bias)
        self.add(f"linear out={out} bias={bias} gelu={gelu} deviation=0.2",
                 channels_last(lambda x: F.gelu(m(x)) if gelu else m(x)), m)
        return m

    def tied(self, name, m):
        self.add(f"linear tied={name}", channels_last(lambda x: F.linear(x, m.weight)))

    def conv(self, out, keep_size=False):
        r, bias = self.random, self.flag()
        groups = r.choice([g for g in (1, 1, 2, 3) if out % g == 0 and self.channels % g == 0])
        size, dilation = [r.choice([1, 3] if keep_size else [1, 2, 3]) for _ in "hw"], r.choice([1, 1, 2])
        stride = 1 if keep_size or min(self.x.shape[2:]) < 4 else r.choice([1, 2])
        pad = [dilation * (s // 2) for s in size]
        m = nn.Conv2d(self.channels, out, size, stride, pad, dilation, groups, bias)
        self.add(f"conv out={out} size={size[0]}x{size[1]} stride={stride} pad={pad[0]}x{pad[1]} "
                 f"dilation={dilation} groups={groups} bias={bias} init=glorot", m, m)

    def pool(self):
        size = self.random.randint(1, min(3, *self.x.shape[2:]))
        stride, pad, inside = self.random.randint(1, 2), self.random.randint(0, size // 2), self.flag()
        options = f"size={size} stride={stride} pad={pad}"
        if self.flag():
            self.add(f"max_pool {options}", nn.MaxPool2d(size, stride, pad))
        else:
            self.add(f"avg_pool {options} inside={inside}", nn.AvgPool2d(size, stride, pad, False, not inside))

    def norm(self):
        """Statistics of fewer than four values amplify rounding errors beyond the tolerance."""
        n, kind = self.channels, self.random.choice(["batch_norm", "batch_renorm", "layer_norm", "group_norm"])
        groups = [g for g in (1, 2, 3) if n % g == 0 and self.x[0].numel() >= 4 * g]
        if kind == "layer_norm" and n >= 4:
            m = nn.LayerNorm(n, .01)
            self.add("layer_norm epsilon=0.01", channels_last(m), m)
        elif kind == "group_norm" and groups:
            m = nn.GroupNorm(self.random.choice(groups), n, .01)
            self.depends_on_order |= self.x.dim() == 2 and m.num_groups > 1
            self.add(f"group_norm groups={m.num_groups} epsilon=0.01", channels_first(m), m)
        elif kind == "batch_renorm":
            m = BatchRenorm(n)
            self.add(kind, channels_last(m), m)
        else:
            m = (nn.BatchNorm2d if self.x.dim() == 4 else nn.BatchNorm1d)(n)
            self.add("batch_norm", channels_first(m), m)

    def embedding(self, tokens, width):
        m, places = nn.Embedding(tokens, width), self.flag()
        if places:
            m.places = nn.Embedding(self.x.shape[1], width)
        self.add(f"embedding tokens={tokens} width={width} places={places} deviation=0.3",
                 lambda x: m(x) + (m.places.weight if places else 0), m)

    def attention(self):
        heads, rotary = self.random.choice([1, 2]), self.flag()
        m = nn.MultiheadAttention(self.channels, heads, batch_first=True)
        later = torch.ones(self.x.shape[1], self.x.shape[1], dtype=torch.bool).triu(1)
        self.add(f"attention heads={heads} rotary={rotary} deviation=0.3 out_deviation=0.3",
                 lambda x: rotary_attention(m, x) if rotary else m(x, x, x, attn_mask=later)[0], m)

    def residual(self, main, shortcut=None):
        outer, x, branches = self.steps, self.x, []
        for line, build in ("residual", main), ("shortcut", shortcut):
            self.steps, self.x = [], x
            if build:
                self.lines.append(line)
                build()
            branches.append(self.steps)
        self.lines.append("end")
        self.steps = outer + [lambda x: self(x, branches[0]) + self(x, branches[1])]
        self.x = self.steps[-1](x)

    # ---- sequences of layers ----

    def mix(self, out):
        """A layer with weights that changes nothing but the number of channels."""
        if self.x.dim() == 4 and self.flag():
            self.conv(out, keep_size=True)
        elif self.x.dim() == 2 and self.random.random() < .7:
            self.dense(out)
        elif self.x.dim() == 3 and out == self.channels and out % 4 == 0 and self.flag():
            self.attention()
        else:
            self.linear(out)

    def tied_pair(self):
        m = self.linear(self.channels)
        name = f"linear{self.numbers['linear']}"
        self.activation()
        self.tied(name, m)

    def branch(self, out, depth):
        self.body(self.random.randint(0, 1), depth)
        self.mix(out)
        self.random.choice([self.activation, self.norm, lambda: None])()

    def body(self, count, depth=0):
        """Half of the layers with weights are square."""
        for _ in range(count):
            same = self.channels
            out = same if self.flag() else self.random.choice([4, 6, 8])
            choices = [self.activation, self.norm, lambda: self.mix(out), lambda: self.mix(out), self.tied_pair]
            if depth < 2:
                choices += 2 * [lambda: self.residual(lambda: self.branch(same, depth + 1))]
                choices += [lambda: self.residual(lambda: self.branch(out, depth + 1), lambda: self.mix(out))]
            self.random.choice(choices)()


def image_model(random, example, classes):
    m = Model(random, example)
    if random.random() < .9:
        m.conv(random.choice([2, 3, 4]))
        m.body(random.randint(0, 2))
        m.pool()
    if not m.lines or random.random() < .8:
        m.flatten()
    else:
        m.dense(m.x[0].numel())
    m.body(random.randint(1, 3))
    m.dense(classes, plain=True)
    return m


def shortcut_model(random, example, classes):
    """A shortcut that reads a flattened image, and is listed after a layer of another width."""
    m = Model(random, example)
    m.conv(2)
    m.flatten()
    m.residual(lambda: m.dense(5), lambda: m.dense(5))
    m.dense(classes, plain=True)
    return m


def text_model(random, example, tokens):
    m = Model(random, example)
    m.embedding(tokens, random.choice([4, 8]))
    m.residual(m.attention)
    m.body(random.randint(1, 3))
    if m.channels == m.embedding1.embedding_dim and m.flag():
        m.tied("embedding1", m.embedding1)
    else:
        m.linear(tokens)
    return m


def vector_model(random, example, outputs):
    m = Model(random, example)
    m.dense(random.choice([4, m.channels + 1, max(2, m.channels)]), plain=True)
    m.body(random.randint(0, 2))
    m.dense(outputs, plain=True)
    return m
