#!/usr/bin/env bash
# kill-derived.sh — kill.sh at the derived defaults.
exec bash "$(dirname "$0")/kill.sh" 5 7 "--strategy allreduce"
