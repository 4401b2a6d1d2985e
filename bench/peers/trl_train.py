"""trl_train.py — supervised tuning or DPO of a LoRA adapter with TRL, as JSON; for bench/against-trl.

    trl_train.py MODEL ADAPTER DATA.jsonl sft|dpo STEPS RATE SETTINGS...

Each step takes all examples.  Each of the settings is a JSON object of further trainer arguments, and gives one line:
the loss after training, and the CPU time of building the trainer and training.  Imports, loading the model and the
evaluation are not timed.
"""
import json
import sys
import tempfile
import time
from typing import Any

import datasets
import peft
import torch
import transformers
import trl


def load_tokenizer(model: str) -> Any:
    """AutoTokenizer would choose the class GPT2Tokenizer, which drops the Digits step of SmolLM2's tokenizer.json."""
    return transformers.PreTrainedTokenizerFast.from_pretrained(model)


def train(model: str, adapter: str, path: str, kind: str, steps: int, rate: float, settings: dict[str, Any]) -> dict:
    with open(path, encoding="utf-8") as lines:
        data = datasets.Dataset.from_list([json.loads(line) for line in lines])
    base = transformers.AutoModelForCausalLM.from_pretrained(model, dtype=torch.float32)
    tuned, tokenizer = peft.PeftModel.from_pretrained(base, adapter, is_trainable=True), load_tokenizer(model)
    config, trainer_class = (trl.DPOConfig, trl.DPOTrainer) if kind == "dpo" else (trl.SFTConfig, trl.SFTTrainer)
    with tempfile.TemporaryDirectory() as folder:
        arguments = config(**{
            "output_dir": folder, "max_steps": steps, "learning_rate": rate, "per_device_train_batch_size": len(data),
            "per_device_eval_batch_size": len(data), "lr_scheduler_type": "constant", "weight_decay": 0.0,
            "max_grad_norm": 1.0, "use_cpu": True, "bf16": False, "gradient_checkpointing": False, "report_to": [],
            "save_strategy": "no", "logging_strategy": "no", "disable_tqdm": True, **settings})
        begin = time.process_time()
        trainer = trainer_class(model=tuned, args=arguments, train_dataset=data, processing_class=tokenizer)
        trainer.train()
        seconds = time.process_time() - begin
        trainer.eval_dataset = trainer.train_dataset
        return {"loss": trainer.evaluate()["eval_loss"], "seconds": seconds, "settings": settings}


def main() -> None:
    model, adapter, path, kind, steps, rate, *settings = sys.argv[1:]
    torch.set_num_threads(1)
    for text in settings:
        print(json.dumps(train(model, adapter, path, kind, int(steps), float(rate), json.loads(text))), flush=True)


if __name__ == "__main__":
    main()
