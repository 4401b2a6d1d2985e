#!/usr/bin/env bash
# plan-optimizers.sh — each first-order optimizer learns, and derived values follow the workers: see run/plan/optimizers.py.
exec python3 -B "$(dirname "$0")/../../run/plan/optimizers.py"
