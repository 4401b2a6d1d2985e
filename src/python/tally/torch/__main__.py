"""``python3 -m tally.torch [flags] train.py``: see tally.torch._runner._main."""

from tally.torch._runner._main import main

main()
