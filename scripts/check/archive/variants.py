"""How the cluster and the archive of a seed are set up."""

import dataclasses
from typing import Literal


@dataclasses.dataclass(frozen=True)
class Variant:
    # A manual standby is promoted once. A protected one has a witness, and leads several times.
    standby: Literal["none", "manual", "protected"] = "none"
    encryption: Literal["never", "always", "later"] = "never"
    # Who removes what is older than a retention of seconds. If another cluster does, the writer may not delete.
    expiry: Literal["none", "writer", "elsewhere"] = "none"


VARIANTS = (
    Variant(standby="manual"),
    Variant(encryption="always"),
    Variant(standby="protected"),
    Variant(expiry="writer"),
    Variant(standby="manual", encryption="always"),
    Variant(encryption="later"),
    Variant(standby="protected", encryption="always", expiry="writer"),
    Variant(expiry="elsewhere"),
)
