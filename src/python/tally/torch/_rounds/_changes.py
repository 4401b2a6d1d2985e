"""Tells what the program does to its weights between two steps from what training does.

The norm of each tensor shows whether it has changed, and a sample of its values by how much.  Both stay on the
device, so a step waits for nothing.  A change that follows most steps, such as clipping, is part of the step, unless it
is far larger than usual.  Any other is an *edit*, such as loading, pruning or resetting.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

import torch
from torch import Tensor

from tally.torch._renormalized import is_renormalized
from tally.torch._rounds._weights import Weight
from tally.torch._torch_internals import local_tensor, private

_SAMPLED_VALUES = 64  # of each tensor
_DECAY = 0.8  # in a step; with it, a change that follows every third step is still part of the step
_MAX_GROWTH = 8  # of such a change, over the recent ones and the step
_FIRST_STEPS = 2  # after which a change that follows every step still counts as an edit
_SUSPICIONS = 3  # rounds in a row that the next step takes back


def sample_of(values: Tensor, count: int = _SAMPLED_VALUES) -> Tensor:
    """Returns a view of at most so many values, from all over the tensor."""
    stride = values.numel() // count | 1
    return values.as_strided([min(count, -(-values.numel() // stride))], [stride])


def _on_first_device(tensors: Sequence[Tensor]) -> list[Tensor]:
    device = tensors[0].device
    return [tensor.to(device) for tensor in tensors]


class _Look(NamedTuple):
    norms: Tensor
    sample: Tensor


class _Probe:
    """Reads the norms and the sample in a few operations, however many tensors there are."""

    def __init__(self, weights: Sequence[Weight]) -> None:
        self._weights = weights
        self._addresses: list[int] = []
        self._refresh()
        self.device = self._values[0].device
        indices = [torch.full([len(view)], i, device="cpu") for i, view in enumerate(self._views)]
        self._tensor_of = torch.cat(indices).to(self.device)

    def _refresh(self) -> None:
        addresses = [local_tensor(weight.updated).data_ptr() for weight in self._weights]
        if addresses != self._addresses:
            self._addresses, self._values = addresses, [weight.values for weight in self._weights]
            self._views = [sample_of(values) for values in self._values]
            self._is_spread = len({values.device for values in self._values}) > 1
            has_doubles = any(values.dtype == torch.float64 for values in self._values)
            self._precision = torch.float64 if has_doubles else torch.float32

    def look(self) -> _Look:
        self._refresh()
        norms, views = private("foreach_norm")(self._values, 2, dtype=self._precision), self._views
        if self._is_spread:
            norms, views = _on_first_device(norms), _on_first_device(views)
        parts = torch.stack(norms), torch.cat(views)
        return _Look(*(part.to(self.device, torch.float32).nan_to_num_() for part in parts))

    def zeros(self) -> Tensor:
        return torch.zeros(len(self._weights), dtype=torch.float32, device=self.device)

    def any(self, flags: Tensor) -> Tensor:
        """Returns for each tensor whether its part of a sample has a flag."""
        return self.sizes(flags.float()) > 0

    def spread(self, flags: Tensor) -> Tensor:
        """Returns for each value of a sample the flag of its tensor."""
        return flags[self._tensor_of]

    def sizes(self, difference: Tensor) -> Tensor:
        """Returns the L1 norm of each tensor's part of a sample."""
        return self.zeros().index_add(0, self._tensor_of, difference.abs())


class Changes:
    """The changes on this rank.  Its tensors are replaced and never written, since they may stem from inference mode.

    Args:
        refuse: Ends the job with a message.
    """

    def __init__(self, weights: Sequence[Weight], refuse: Callable[[str], None]) -> None:
        self._weights, self._probe, self._refuse = weights, _Probe(weights), refuse
        self._latest = self._probe.look()
        self._trained = self._before_step = self._latest.sample  # after the last step or round, and before that step
        self._update = torch.zeros_like(self._trained)
        self._round: Tensor | None = None  # what a round has changed since the last step
        self._undone = self._steps = 0
        self._pruned = torch.zeros_like(self._trained, dtype=torch.bool)  # by an edit, and zero before every step since
        self._frequency = self._usual = self._probe.zeros()  # of recent changes
        self._edited = self._changed = self._probe.zeros().bool()  # since the groups were equal, and since the last step

    def _judge(self, now: _Look) -> tuple[Tensor, Tensor, Tensor]:
        """Returns for each tensor the size of its change, whether there is one, and whether that is an edit."""
        size = self._probe.sizes(now.sample - self._latest.sample)
        changed = (size > 0) | (now.norms != self._latest.norms)
        expected = _MAX_GROWTH * self._usual + 2 * self._probe.sizes(self._latest.sample - self._before_step)
        return size, changed, changed & ((self._frequency <= 1) | (size > expected) | self._has_first_zeros(now))

    def _zeroed(self, now: _Look) -> Tensor:
        return (now.sample == 0) & (self._latest.sample != 0)

    def _has_first_zeros(self, now: _Look) -> Tensor:
        """Finds a pruning of the smallest values, which may change less than a clipping does.

        A bound at zero is no pruning.  It leaves no value with the sign of those that it has set to zero.
        """
        probe, zeroed = self._probe, self._zeroed(now)

        def leaves(sign: int) -> Tensor:
            return probe.any(zeroed & (sign * self._latest.sample > 0)) & probe.any(sign * now.sample > 0)

        are_several = probe.sizes(zeroed.float()) > 1
        had_zeros = probe.any(self._before_step == 0)
        return are_several & (leaves(1) | leaves(-1)) & ~had_zeros

    def _pruned_after(self, now: _Look, edited: Tensor) -> Tensor:
        """Returns the values that each tensor's latest pruning has set to zero, since it may release earlier ones.

        A tensor of only zeros was reset, and not pruned.
        """
        if self._steps <= _FIRST_STEPS:
            return self._pruned
        zeroed = self._zeroed(now)
        is_pruned = edited & (now.norms > 0) & self._probe.any(zeroed)
        return zeroed.where(self._probe.spread(is_pruned), self._pruned)

    def observe(self) -> None:
        """Records what the program has changed since the last step, round or call."""
        now = self._probe.look()
        if now.norms.is_cpu and all(map(torch.equal, now, self._latest)):
            return
        size, changed, edited = self._judge(now)
        self._edited, self._changed = self._edited | edited, self._changed | changed
        self._pruned = self._pruned_after(now, edited)
        self._latest, self._frequency, self._usual = now, self._frequency + changed, self._usual.maximum(size)

    def after_step(self) -> None:
        """Follows an optimizer's step."""
        self._steps += 1
        self._before_step, self._latest = self._latest.sample, self._probe.look()
        self._frequency, self._usual = _DECAY * self._frequency, _DECAY * self._usual
        self._pruned = self._pruned & ~self._probe.spread(self._probe.any(self._pruned & (self._before_step != 0)))
        self._changed = torch.zeros_like(self._changed)
        update = self._latest.sample - self._trained
        if self._round is not None:
            self._check_round_stays(self._round, update)
        self._trained, self._update, self._round = self._latest.sample, update, None

    def after_round(self) -> None:
        """Follows a write of the groups' result."""
        before, self._latest = self._latest, self._probe.look()
        self._trained, self._round = self._latest.sample, self._latest.sample - before.sample

    def accept(self) -> None:
        """Takes the present weights for the work of the last step."""
        self._latest = self._probe.look()
        self._trained = self._latest.sample

    def _check_round_stays(self, change: Tensor, update: Tensor) -> None:
        """An update is expected to resemble the one before."""
        if change.norm() <= 1e-4 * self._trained.norm():  # rounding
            return
        is_undone = (update - self._update + change).norm() < 0.2 * change.norm()
        self._undone = self._undone + 1 if is_undone else 0
        if self._undone == _SUSPICIONS:
            name = self._weights[int(self._probe.sizes(change).argmax())].name
            self._refuse(f"the step after each round overwrites the merged values of {name}, so each group would train alone: "
                         "if the optimizer or the program restores them from a copy, use the strategy allreduce")

    def _read(self, flags: Tensor) -> list[bool]:
        """A forward pass changes a table with max_norm, on some ranks only.  That is no edit."""
        flagged = zip(flags.cpu().tolist(), self._weights)
        return [flag and not is_renormalized(weight.parameter) for flag, weight in flagged]

    def edited(self) -> list[bool]:
        """Returns the tensors with observed edits.  A renormalized table goes with the others."""
        flags = self._read(self._edited)
        return [flag or any(flags) and is_renormalized(weight.parameter) for flag, weight in zip(flags, self._weights)]

    def changed(self) -> list[bool]:
        """Returns those, and the tensors with any observed change since the last step."""
        return [edited or changed for edited, changed in zip(self.edited(), self._read(self._changed))]

    def masked(self) -> list[bool]:
        """Returns the tensors in which the program keeps at zero what it has pruned."""
        return self._read(self._probe.any(self._pruned))

    def has_new_edit(self) -> bool:
        """Returns whether :meth:`observe` would find an edit.  The program may still take it back."""
        return any(self._read(self._judge(self._probe.look())[2]))

    def forget_edits(self) -> None:
        """The groups have the same weights again."""
        self._edited = self._changed = torch.zeros_like(self._edited)

    def state_dict(self) -> dict[str, Any]:
        """Returns what decides about the rounds to come."""
        now = self._probe.look()
        size, changed, edited = self._judge(now)
        parts = {"edited": self._edited | edited, "frequency": self._frequency + changed, "usual": self._usual.maximum(size)}
        parts["pruned"] = self._pruned_after(now, edited)
        return {"steps": self._steps, **{name: part.cpu().tolist() for name, part in parts.items()}}

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        """Loads a result of :meth:`state_dict`."""
        self._edited, self._frequency, self._usual = (torch.tensor(state[name], device="cpu").to(self._probe.device)
                                                      for name in ("edited", "frequency", "usual"))
        if "pruned" in state:
            self._steps = state["steps"]
            self._pruned = torch.tensor(state["pruned"], dtype=torch.bool, device="cpu").to(self._probe.device)
