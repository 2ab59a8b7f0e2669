#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The public headers by themselves: each compiles alone and without a warning, and all together with clang, too;
so does the program of the quick start; and Doxygen makes its pages of them without a complaint.

usage: public_headers_test.py BUILD     BUILD: a build folder, as build/release
"""
import concurrent.futures
import hashlib
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
import xml.etree.ElementTree as xml

import compiler_cache

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BUILD = pathlib.Path(sys.argv.pop(1) if len(sys.argv) > 1 else ROOT / "build/release").resolve()
FOLDERS = [ROOT / "client-lib/include", BUILD / "client-lib/include"]
HEADERS = sorted(path.relative_to(folder) for folder in FOLDERS for path in folder.rglob("*.h"))
sys.path.insert(0, str(ROOT / "tests/integration"))
import pages  # noqa: E402

FLAGS = ["-std=c++20", "-Wall", "-Wextra", "-Wpedantic", "-Wshadow", "-Wconversion", "-Werror", "-c", "-MD"]


def compile_text(compiler, text):
    """What the compiler has to say; empty if nothing."""
    source = BUILD / f"header-checks/{hashlib.sha256(text.encode()).hexdigest()}.cc"
    source.parent.mkdir(exist_ok=True)
    source.write_text(text)
    done = subprocess.run([*compiler_cache.launcher(ROOT), compiler, *FLAGS, *(f"-I{folder}" for folder in FOLDERS),
                           source], cwd=source.parent, capture_output=True, text=True, check=False, timeout=240)
    return done.stderr if done.returncode != 0 else ""


def document(folder, *more, settings=""):
    """Runs Doxygen as its file says, with the pages in `folder`, and over `more` headers; its complaints."""
    text = (ROOT / "client-lib/Doxyfile").read_text()
    text += f"\nOUTPUT_DIRECTORY = {folder}\nINPUT += {' '.join(map(str, more))}\n{settings}"
    done = subprocess.run(["doxygen", "-"], input=text, cwd=ROOT, capture_output=True, text=True, check=False,
                          timeout=240)
    return done.stderr + ("" if done.returncode == 0 else f"exit status {done.returncode}")


class PublicHeaders(unittest.TestCase):
    def test_the_program_of_the_quick_start_compiles(self):
        (program,) = pages.blocks("docs/start/quick-start.md", "cpp")
        includes = "".join(re.findall(r"^#include .*\n", program, re.MULTILINE))
        body = re.sub(r"^#include .*\n", "", program, flags=re.MULTILINE)
        self.assertEqual(compile_text("g++", f"{includes}int main() {{\n{body}}}\n"), "")

    def test_each_compiles_alone_and_twice(self):
        self.assertGreater(len(HEADERS), 10)
        includes = {header: f"#include <{header}>\n" for header in HEADERS}
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            said = {header: pool.submit(compile_text, "g++", 2 * line + "int main() {}\n")
                    for header, line in includes.items()}
        for header, future in said.items():
            self.assertEqual(future.result(), "", f"{header} alone")
        self.assertEqual(compile_text(shutil.which("clang++-22") or "clang++", "".join(includes.values())), "")

    def test_a_warning_is_an_error_here(self):
        self.assertNotEqual(compile_text("g++", "int f(int unused) { return 0; }\n"), "")

    def test_doxygen_has_nothing_to_complain_of(self):
        with tempfile.TemporaryDirectory(prefix="belfry-doxygen-") as folder:
            self.assertEqual(document(folder), "")
            pages = {path.name for path in (pathlib.Path(folder) / "html").glob("*.html")}
            self.assertIn("classbelfry_1_1Client.html", pages)
            # Comments in the style of the house are seen.
            page = (pathlib.Path(folder) / "html/classbelfry_1_1Client.html").read_text()
            self.assertIn("Never waits for the network", page)

    def test_each_public_member_has_a_sentence(self):
        with tempfile.TemporaryDirectory(prefix="belfry-doxygen-") as folder:
            document(folder, settings="GENERATE_XML = YES\nGENERATE_HTML = NO\n")
            self.assertIn("Client", (pathlib.Path(folder) / "xml/indexpage.xml").read_text())
            public = [each for path in pathlib.Path(folder).glob("xml/*belfry*.xml")
                      for each in xml.parse(path).iter() if each.tag in ("compounddef", "memberdef", "enumvalue")
                      and each.get("prot") == "public" and "=delete" not in each.findtext("argsstring", "")
                      and each.get("kind") != "friend" and not each.findtext("name", "").startswith("@")]
        self.assertGreater(len(public), 400)
        self.assertEqual([each.findtext("name") or each.findtext("compoundname") for each in public
                          if each.find("briefdescription/para") is None
                          and each.find("detaileddescription/para") is None], [])

    def test_doxygen_complains_of_a_name_that_is_not_there(self):
        with tempfile.TemporaryDirectory(prefix="belfry-doxygen-") as folder:
            header = pathlib.Path(folder) / "stale.h"
            header.write_text("// SPDX-License-Identifier: Apache-2.0\n//\n// About it.\n\nnamespace belfry {\n"
                              "// See Client::NoSuchThing.\nvoid F();\n}\n")
            self.assertIn("NoSuchThing", document(folder, header))


if __name__ == "__main__":
    unittest.main()
