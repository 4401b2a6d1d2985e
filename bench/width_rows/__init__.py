"""The rows of bench/width.  Each module but timing and inputs has a function rows()."""
