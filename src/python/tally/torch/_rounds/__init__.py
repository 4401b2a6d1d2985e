"""The rounds of local steps, for the runner and the wrappers alike."""
