"""The ``torch.distributed`` backend ``"tally"``."""
