# SPDX-License-Identifier: Apache-2.0
"""URLs, durations and sizes are spelled as for the command and the configuration."""
import pytest

import belfry
from belfry._options import Options


def test_a_url_asks_for_tls():
    options = Options("belfrys://ann:secret@a, BELFRYS://ann:secret@b:1")
    assert (options.servers, options.tls) == (["a:7450", "b:1"], True)
    assert Options("belfry://a").tls is False
    assert Options('"belfrys://a"').tls is True
    with pytest.raises(belfry.InvalidOption, match="only some"):
        Options("belfrys://a,belfry://b")


def test_durations_and_sizes():
    assert [Options(timeout=text).timeout for text in ("1h30m", " 10 min ", "1.5 Seconds")] == [5400, 600, 1.5]
    assert Options(publish_bytes="1.5 GB").publish_bytes == 3 << 29
    for wrong in "30m1h", "1M", "5", "":
        with pytest.raises(belfry.InvalidOption):
            Options(timeout=wrong)


async def test_topics_take_them(stage):
    client = await stage.connect(stage.broker())
    await client.ensure_topics("sized", replay="memory", retain_bytes="1GB", retain_age="1h30m")
    assert (await client.publish("sized", "x", ack="stored")).position is not None
