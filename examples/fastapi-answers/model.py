# SPDX-License-Identifier: Apache-2.0
"""Stands in for a language model."""
import asyncio
from collections.abc import AsyncIterator


async def generate(question: str, so_far: str) -> AsyncIterator[str]:
    """Continues an answer that begins with `so_far`. With a real model, send that as the start of its reply."""
    words = f"You asked: {question} A real model would know.".split()
    for word in words[len(so_far.split()):]:
        await asyncio.sleep(0.15)
        yield f"{word} "
