# SPDX-License-Identifier: Apache-2.0
"""The broker and the client library of another revision, for `./dev bench --compare` and tests of upgrades: checked out
into a temporary worktree below build/, built there once, kept by commit.

  bench/bench_revision.py REV     prints the directory of its programs
"""
import os
import pathlib
import signal
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "tools"))
from programs import Trouble, asked_to_end

ROOT = pathlib.Path(__file__).resolve().parent.parent
BUILD_SECONDS = 7200


class NoGit(Trouble):
    pass


def git(*words):
    try:
        return subprocess.run(["git", "-C", str(ROOT), *map(str, words)], stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True, check=False)
    except FileNotFoundError:
        raise NoGit("git is not installed; install it: apt-get install git") from None


def described():
    """What the working tree is; None if nobody can tell."""
    try:
        return git("describe", "--always", "--dirty").stdout.strip() or None
    except NoGit:
        return None


def commit_of(revision):
    """The full id; None if there is no such commit."""
    found = git("rev-parse", "--verify", "--quiet", "--end-of-options", f"{revision}^{{commit}}")
    return found.stdout.strip() if found.returncode == 0 else None


def run(what, words, log):
    with open(log, "ab") as output:
        # In a group of its own, so that compilers end with it.
        process = subprocess.Popen([str(word) for word in words], stdin=subprocess.DEVNULL, stdout=output,
                                   stderr=output, start_new_session=True)
    try:
        if asked_to_end.is_set():
            raise KeyboardInterrupt
        code = process.wait(BUILD_SECONDS)
    except subprocess.TimeoutExpired:
        raise Trouble(f"{what} did not end within {BUILD_SECONDS} s; its output: {log}") from None
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
    if code != 0:
        raise Trouble(f"{what} failed; its output: {log}")


def binaries_of(commit):
    """The folder of its release belfryd and belfry, built if need be."""
    return built(commit, ROOT / "build/compare" / commit[:12], "belfryd", "belfry_cli") / "bin"


def library_of(commit):
    """The same for libbelfry_client.so."""
    return binaries_of(commit).with_name("client-lib")


def load_of(commit, program):
    """The revision's own load generator. That of this tree may need symbols that an older client library lacks."""
    return built(commit, ROOT / "build/compare" / f"{commit[:12]}-{program}", program) / "bin" / program


def built(commit, build, *targets):
    done = build / "complete"
    if done.exists():
        return build
    source = build.with_suffix(".source")
    log = build.with_suffix(".log")
    build.mkdir(parents=True, exist_ok=True)
    print(f"dev bench: building {commit[:12]}, once; output: {log}", file=sys.stderr, flush=True)
    remove_worktree(source)  # of a run that was killed
    added = git("worktree", "add", "--detach", source, commit)
    if added.returncode != 0:
        raise Trouble(f"git worktree add failed: {added.stderr.strip()}")
    try:
        run(f"configuring {commit[:12]}", ["cmake", "--preset", "release", "-S", source, "-B", build], log)
        run(f"building {commit[:12]}", ["cmake", "--build", build, "--target", *targets], log)
    finally:
        remove_worktree(source)
    done.touch()
    return build


def remove_worktree(source):
    if source.exists():
        git("worktree", "remove", "--force", source)
    git("worktree", "prune")


if __name__ == "__main__":
    print(binaries_of(commit_of(sys.argv[1])))
