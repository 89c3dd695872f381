"""Progress of a run: below a notebook's cell, or in a terminal."""

import html
import shutil
import sys
from collections.abc import Sequence
from types import TracebackType
from typing import Any


class Progress:
    """Redraws progress lines in place and clears them at the end."""

    def __init__(self, *, quiet: bool) -> None:
        """Shows nothing if `quiet`, or outside a terminal or notebook."""
        self._notebook = None if quiet else _notebook()
        self._terminal = not quiet and self._notebook is None and sys.stderr.isatty()
        self._cell: Any = None
        self._height = 0

    def __enter__(self) -> "Progress":
        """Nothing is shown yet."""
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        """Clears what is shown."""
        if self._cell is not None or self._height:
            self.show([])

    def show(self, lines: Sequence[str]) -> None:
        """Shows the lines."""
        if self._notebook is not None:
            picture = self._notebook.HTML(f"<pre>{html.escape(chr(10).join(lines))}</pre>" if lines else "")
            if self._cell is None:
                self._cell = self._notebook.display(picture, display_id=True)
            else:
                self._cell.update(picture)
        elif self._terminal:
            # Lines that wrap or scroll away could not be redrawn.
            size = shutil.get_terminal_size()
            lines = [line[: size.columns - 1] for line in lines[: size.lines - 1]]
            up = f"\x1b[{self._height}A" if self._height else ""
            sys.stderr.write(f"{up}\x1b[J" + "".join(f"{line}\n" for line in lines))
            sys.stderr.flush()
            self._height = len(lines)


def _notebook() -> Any:  # noqa: ANN401 (IPython need not be there)
    """IPython's display functions if this runs in a notebook."""
    ipython = sys.modules.get("IPython")
    shell = ipython.get_ipython() if ipython else None
    if getattr(shell, "kernel", None) is None:
        return None
    from IPython import display

    return display
