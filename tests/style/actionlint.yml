# The linter of GitHub workflows, which Debian 12 does not have.
channels:
  - conda-forge
dependencies:
  - actionlint=1.7
