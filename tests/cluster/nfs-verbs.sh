#!/usr/bin/env bash
# nfs-verbs.sh — two hosts with their own kernels: the four strategies and a resume over verbs, with the run folders on
# NFS 3 and 4.2; and a folder's lock, with a live and then a dead owner on the other host.
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=tests/program/lib.sh
. "$here/../program/lib.sh"

[[ -n $MPIEXEC && $($MPIEXEC --version 2>&1) == *Open* ]] || skip "needs Open MPI"
cp "$TALLY" "$here/virtual/job" "$here/../program/lib.sh" "$work"
chmod -R a+rX "$work"
"$here/virtual/boot" "$work"
