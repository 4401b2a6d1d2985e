"""``python3 -m tally.torch``: runs unedited torchrun programs on the backend."""
