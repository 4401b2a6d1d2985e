"""The weights of the last round, for a rank that evaluates or saves while the others train on."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import torch

from tally.torch._method import REAL_DTYPE
from tally.torch._rounds._weights import local_values
from tally.torch._runner._groups import Groups
from tally.torch._runner._replicas import Replica

Values = Mapping[Replica, torch.Tensor]


def _model_values(replica: Replica) -> torch.Tensor:
    return local_values(replica.parameter).data


class LastCommon:
    """Each rank's trainer has the common values of what it exchanges.  A group's first rank also keeps those of the others."""

    def __init__(self) -> None:
        self._received: dict[Replica, torch.Tensor] = {}
        self._lent: dict[Replica, tuple[torch.Tensor, torch.Tensor]] = {}  # the common and the own values

    def collect(self, replicas: Sequence[Replica], exchanged: Values, groups: Groups) -> None:
        """Follows a round.  ``exchanged`` is needed only on the other ranks.  Collective over the group."""
        self._lent = {}
        for replica in replicas:
            if not replica.owner or groups.position not in (0, replica.owner) or not replica.values.numel():
                continue
            if groups.position == 0 and replica not in self._received:
                self._received[replica] = torch.empty(replica.values.shape, dtype=REAL_DTYPE, device="cpu")
            values = exchanged[replica] if groups.position else self._received[replica]
            groups.send_to_first(values.numpy(), replica.owner)

    def lend(self, replicas: Sequence[Replica], exchanged: Values) -> bool:
        """Puts them into the model, and returns whether this rank has them all."""
        common = {**self._received, **exchanged}
        if any(replica not in common for replica in replicas if replica.values.numel()):
            return False
        for replica, values in common.items():
            in_model = _model_values(replica)
            self._lent[replica] = values.to(in_model.dtype), in_model.to("cpu", copy=True)
            in_model.copy_(values)
        return True

    def take_back(self, is_final: bool) -> None:
        """Undoes :meth:`lend`, except in a tensor that the program has changed since.

        Until the final call the program may restore the lent values, as after it has evaluated a moving average.
        """
        for replica, (common, own) in self._lent.items():
            if torch.equal(_model_values(replica).cpu(), common):
                _model_values(replica).copy_(own)
        if is_final:
            self._lent = {}
