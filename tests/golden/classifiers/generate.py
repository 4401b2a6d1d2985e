"""generate.py: writes the tiny BERT and Vision Transformer of this folder, with random weights and no head."""

import os
from pathlib import Path

import torch
import transformers

SIZES = {"hidden_size": 8, "intermediate_size": 12, "num_attention_heads": 2, "num_hidden_layers": 1,
         "hidden_dropout_prob": 0.0, "attention_probs_dropout_prob": 0.0, "initializer_range": 0.3}
WORDS = "[PAD] [UNK] [CLS] [SEP] [MASK] a good bad film book".split()

os.chdir(Path(__file__).parent)
torch.manual_seed(0)
transformers.BertModel(
    transformers.BertConfig(vocab_size=len(WORDS), max_position_embeddings=16, **SIZES)).save_pretrained("bert")
transformers.BertTokenizer(vocab={word: i for i, word in enumerate(WORDS)}).save_pretrained("bert")
transformers.ViTModel(transformers.ViTConfig(image_size=4, patch_size=2, **SIZES)).save_pretrained("vit")
transformers.ViTImageProcessor(size={"height": 4, "width": 4}).save_pretrained("vit")
