"""Optimizers, modules and collectives for programs that call Tally themselves."""
