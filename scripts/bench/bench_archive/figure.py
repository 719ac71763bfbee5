"""A measured figure and its limit."""

import dataclasses


@dataclasses.dataclass
class Figure:
    what: str
    value: float
    # None for a figure that only explains another.
    most: float | None = None

    def is_missed(self) -> bool:
        return self.most is not None and self.value > self.most

    def __str__(self) -> str:
        verdict = "" if self.most is None else f"  at most {self.most:g}: {'MISSED' if self.is_missed() else 'met'}"
        return f"{self.what:<72}{self.value:>14,.3f}{verdict}"
