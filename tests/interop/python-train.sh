#!/usr/bin/env bash
# tally.train and arrays of images, in scripts and in Jupyter.  The arguments select modules of tests/python/train.
# Without LIBRARY it tests the wheel that is installed for PYTHON, which also needs that folder's requirements.txt.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
if [[ -n ${LIBRARY:-} ]]; then
    python=$("$root/tests/python/environment" jupyter) || exit
    use_package
else
    python=$PYTHON
fi
unset MPIEXEC OMPI_ALLOW_RUN_AS_ROOT OMPI_ALLOW_RUN_AS_ROOT_CONFIRM
export PYTHONPATH=$root/tests/python/train${PYTHONPATH:+:$PYTHONPATH}
export TMPDIR=$work IPYTHONDIR=$work/ipython JUPYTER_DATA_DIR=$work/jupyter
cd "$work" || exit 1

(($#)) || set -- inputs image_arrays jobs in_jupyter
"$python" -m unittest "$@" || fail "$*"
finish
