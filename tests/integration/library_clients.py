# SPDX-License-Identifier: Apache-2.0
"""Small programs with the Node.js and Python libraries, which stay connected until their test ends."""
import os
import subprocess
import textwrap

from processes import ROOT

LANGUAGES = ("node", "python")
NODE = """
import {{ connect }} from 'belfry';
const client = await connect(process.argv[1], {{ name: process.argv[2], onNotice() {{}} }});
{}
console.log('ready');
setInterval(() => {{}}, 1000);
"""
PYTHON = """
import asyncio, sys, belfry
async def main():
    client = await belfry.connect(sys.argv[1], name=sys.argv[2])
{}
    print("ready", flush=True)
    await asyncio.Event().wait()
asyncio.run(main())
"""
STUCK = {"node": "await client.subscribe('{}', () => new Promise(() => {{}}), {{ queueMessages: 10 }});",
         "python": "await client.subscribe('{}', lambda _: asyncio.Event().wait(), queue_messages=10)"}


def start_client(stage, language, server, name, code):
    """Returns when `code`, which has `client`, has run."""
    command = (["node", "--input-type=module", "-e", NODE.format(code)] if language == "node"
               else ["/usr/bin/python3", "-c", PYTHON.format(textwrap.indent(code, "    "))])
    program = subprocess.Popen([*command, server, name], cwd=ROOT / "client-lib/node", stdout=subprocess.PIPE,
                               env={**os.environ, "PYTHONPATH": str(ROOT / "client-lib/python/src")})
    stage.programs.append(program)
    assert program.stdout.readline() == b"ready\n"
    return program


def start_subscriber(stage, server, name, *filters):
    return start_client(stage, "node", server, name,
                        "".join(f"await client.subscribe('{each}', () => {{}});" for each in filters))


def start_stuck_client(stage, language, server, name, topic):
    """Its handler never returns, and its queue holds ten messages."""
    return start_client(stage, language, server, name, STUCK[language].format(topic))
