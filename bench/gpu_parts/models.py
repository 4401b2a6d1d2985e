"""ResNet-50 and GPT-2 with random weights, or small models of their kinds, and the output of a job's results."""
import json
import os

import torch

CUDA = torch.cuda.is_available()
DEVICE = torch.device("cuda", int(os.environ.get("OMPI_COMM_WORLD_LOCAL_RANK", 0)) % torch.cuda.device_count()
                      ) if CUDA else torch.device("cpu")
if CUDA:
    torch.cuda.set_device(DEVICE)


def build(name, is_small):
    if name == "resnet50" and is_small:
        return torch.nn.Sequential(torch.nn.Conv2d(3, 16, 8, 8), torch.nn.ReLU(), torch.nn.Flatten(),
                                   torch.nn.Linear(256, 1000))
    if name == "resnet50":
        import torchvision
        return torchvision.models.resnet50()
    import transformers
    sizes = {"n_layer": 1, "n_embd": 24, "vocab_size": 1000, "bos_token_id": 0, "eos_token_id": 0} if is_small else {}
    return transformers.GPT2LMHeadModel(transformers.GPT2Config(use_cache=False, **sizes))


def shapes_of(name, is_small):
    with torch.device("meta"):
        return [tuple(parameter.shape) for parameter in build(name, is_small).parameters()]


def report(**fields):
    """Passes one result to bench/gpu."""
    with open(os.environ["GPU_RESULTS"], "a", encoding="utf-8") as file:
        print(json.dumps(fields), file=file)
