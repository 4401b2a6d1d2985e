"""The weights of the last round, for a rank that evaluates or saves while the others train on."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence

import torch

from tally.torch._method import REAL_DTYPE
from tally.torch._rounds._weights import local_values
from tally.torch._runner._groups import Groups
from tally.torch._runner._replicas import Replica
from tally.torch._staging import offload

_BATCH_VALUES = 1 << 23  # that a rank holds at a time, since its GPU may have no room for the whole model
Values = Mapping[Replica, torch.Tensor]


def _model_values(replica: Replica) -> torch.Tensor:
    return local_values(replica.parameter).data


def _batches(replicas: Sequence[Replica]) -> Iterator[list[Replica]]:
    batch: list[Replica] = []
    count = 0
    for replica in replicas:
        batch.append(replica)
        count += replica.values.numel()
        if count >= _BATCH_VALUES or replica is replicas[-1]:
            yield batch
            batch, count = [], 0


def _new_values(replica: Replica, exchanged: Values) -> torch.Tensor:
    """Returns the common values on the parameter's device, or room for them."""
    values = replica.values
    if replica in exchanged:
        return exchanged[replica].to(values.device)
    return torch.empty(values.shape, dtype=REAL_DTYPE, device=values.device)


class LastCommon:
    """Each rank's trainer has the common values of what it exchanges.  A group's first rank also keeps those of the others.

    It has them in host memory.  From a GPU they are copied there during the next steps.
    """

    def __init__(self) -> None:
        self._received: dict[Replica, Callable[[], torch.Tensor]] = {}
        self._lent: dict[Replica, tuple[torch.Tensor, torch.Tensor]] = {}  # the common and the own values

    def collect(self, replicas: Sequence[Replica], exchanged: Values, groups: Groups) -> None:
        """Follows a round.  ``exchanged`` is needed only on the other ranks.  Collective over the group."""
        self._lent, self._received = {}, {}
        for batch in _batches([replica for replica in replicas if replica.owner and replica.values.numel()]):
            values = [_new_values(replica, exchanged) for replica in batch]
            groups.share(values, [replica.owner for replica in batch])
            if groups.position == 0:
                self._received.update(zip(batch, map(offload, values)))

    def lend(self, replicas: Sequence[Replica], exchanged: Values) -> bool:
        """Puts them into the model, and returns whether this rank has them all."""
        common = {**{replica: values() for replica, values in self._received.items()}, **exchanged}
        if any(replica not in common for replica in replicas if replica.values.numel()):
            return False
        for replica, values in common.items():
            in_model = _model_values(replica)
            self._lent[replica] = values.to("cpu", in_model.dtype), in_model.to("cpu", copy=True)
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
