"""in_turn.py SCRIPT... — runs several programs in one process, since importing PyTorch takes longer than most of them."""

import os
import runpy
import sys

namespaces = []  # a program's objects are finalized at exit, as when it runs alone
for script in sys.argv[1:]:
    sys.argv, sys.path[0] = [script], os.path.dirname(script)
    namespaces.append(runpy.run_path(script, run_name="__main__"))
