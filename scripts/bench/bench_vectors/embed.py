"""Embeds English paragraphs with a model, and writes the file for `bench_vectors --embeddings`.

    pip install numpy onnxruntime 'tokenizers>=1' huggingface_hub
    PYTHONPATH=scripts:scripts/bench python3 -m bench_vectors.embed Xenova/all-MiniLM-L6-v2 /tmp/embeddings.npy
"""

import argparse
import pathlib
import random
import sys

import huggingface_hub
import numpy
import onnxruntime
import tokenizers
from bench_english import add_text_option, read_paragraphs
from lib import Failure

BATCH = 32


def model_file(model: str, name: str) -> str:
    if pathlib.Path(model).is_dir():
        return str(pathlib.Path(model, name))
    return str(huggingface_hub.hf_hub_download(model, name))


def embed(options: argparse.Namespace) -> None:
    paragraphs = list(dict.fromkeys(read_paragraphs(options.text)))
    if not 0 < options.count <= len(paragraphs):
        raise Failure(f"--count must be from 1 to {len(paragraphs)}, the number of paragraphs")
    # Texts of similar length need little padding.
    texts = sorted(random.Random(0).sample(paragraphs, options.count), key=len)
    tokenizer = tokenizers.Tokenizer.from_file(model_file(options.model, "tokenizer.json")).compile()
    truncation = tokenizers.Truncation(options.tokens)
    session = onnxruntime.InferenceSession(model_file(options.model, "onnx/model.onnx"))
    batches = []
    for start in range(0, len(texts), BATCH):
        encoded = tokenizer.encode_batch(texts[start : start + BATCH], padding=tokenizers.Padding(), truncation=truncation)
        mask = numpy.array([text.attention_mask for text in encoded])
        inputs = {"input_ids": numpy.array([text.ids for text in encoded]), "attention_mask": mask, "token_type_ids": 0 * mask}
        tokens = session.run(None, {wanted.name: inputs[wanted.name] for wanted in session.get_inputs()})[0]
        batches.append((tokens * mask[:, :, None]).sum(axis=1) / mask.sum(axis=1, keepdims=True))
    numpy.save(options.file, numpy.concatenate(batches).astype("f"))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("model", help="a folder or a name on Hugging Face, with tokenizer.json and onnx/model.onnx; tokens are mean-pooled")
    parser.add_argument("file", type=pathlib.Path, help="the .npy file to write")
    parser.add_argument("--count", type=int, default=26_000, help="of paragraphs, for documents and queries (%(default)s)")
    parser.add_argument("--tokens", type=int, default=32, help="of a paragraph, at most (%(default)s)")
    add_text_option(parser)
    try:
        embed(parser.parse_args())
    except (Failure, OSError) as problem:
        print(f"bench_vectors.embed: {problem}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
