#!/usr/bin/env bash
# A C program has the command's plan: see api/interfaces/plans.py.
exec python3 -B "$(dirname "$0")/../../api/interfaces/plans.py"
