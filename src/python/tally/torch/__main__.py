"""``python3 -m tally.torch [flags] train.py``: see tally.torch._runner."""

from tally.torch._runner import main

main()
