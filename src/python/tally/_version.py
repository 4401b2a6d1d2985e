"""The version of the package.  It equals TALLY_VERSION, but a source archive has no C headers."""

VERSION = "2.0.0"
