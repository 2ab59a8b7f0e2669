# SPDX-License-Identifier: Apache-2.0
"""The children of multiprocessing and of Celery end with os._exit, which skips `atexit`. Each has a hook of its own."""
import os
import sys
import threading
from collections.abc import Callable

Hook = Callable[[], None]

# With the id of their process, because a child inherits the set.
_registered: set[tuple[int, Hook]] = set()


def register(hook: Hook) -> None:
    """Calls `hook` when this process ends, if it is such a child."""
    if (os.getpid(), hook) in _registered:
        return
    util, signals = sys.modules.get("multiprocessing.util"), sys.modules.get("celery.signals")
    billiard = sys.modules.get("billiard.process")
    if signals is not None and billiard is not None and billiard.current_process().name != "MainProcess":
        # Not in the parent, where it would come before the application's receivers, which may use a client.
        signals.worker_process_shutdown.connect(lambda **_: hook(), weak=False)
    elif util is None:
        return
    elif util.process.parent_process() is None:  # A child of a fork server, too, while it imports the application.
        util.register_after_fork(hook, _register_again)
    elif util.is_exiting():  # It is too late for a finalizer.
        _call_after_threads(hook)
    else:
        util.Finalize(None, _finalize, (hook,), exitpriority=-sys.maxsize)
    _registered.add((os.getpid(), hook))


def _register_again(hook: Hook) -> None:
    """multiprocessing has just dropped the finalizers of this process."""
    _registered.discard((os.getpid(), hook))
    register(hook)


def _finalize(hook: Hook) -> None:
    """Unlike `atexit`, finalizers run before the process waits for its threads, which may still use a client."""
    if _other_threads():
        _call_after_threads(hook)
    else:
        hook()


def _call_after_threads(hook: Hook) -> None:
    def finish() -> None:
        while threads := _other_threads():
            threads[0].join()
        hook()
    threading.Thread(target=finish, name="belfry-exit", daemon=False).start()


def _other_threads() -> list[threading.Thread]:
    return [thread for thread in threading.enumerate()
            if not thread.daemon and thread is not threading.current_thread() and thread.is_alive()]
