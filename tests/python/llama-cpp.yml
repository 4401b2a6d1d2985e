# The judge of GGUF files.  It has an environment of its own, because it brings another BLAS.
channels:
  - conda-forge
dependencies:
  - llama.cpp=9222=cpu*
