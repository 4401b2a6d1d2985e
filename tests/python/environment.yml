# The references that tests compare Tally with; tests/python/environment installs them.  Tally itself
# needs none of these.
channels:
  - conda-forge
dependencies:
  - python=3.12
  - pytorch-cpu>=2.10
  - transformers
  - tokenizers
  - peft
  - accelerate
  - lightning
  - safetensors
  - onnx
  - onnxruntime=*=*cpu*
  - pillow
