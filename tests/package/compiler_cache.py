# SPDX-License-Identifier: Apache-2.0
"""Lets tests take from ccache what an earlier run, in any clone, has compiled."""
import shutil


def launcher(folder):
    """The words before a compiler's. Only the paths below `folder` may differ between runs."""
    return ["env", f"CCACHE_BASEDIR={folder}", "CCACHE_DEPEND=1", "ccache"] if shutil.which("ccache") else []
