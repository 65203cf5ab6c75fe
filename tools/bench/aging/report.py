"""Prints each result at once, and judges it."""

import dataclasses
import json
import re
import sys
from pathlib import Path

from commands import TOP

from aging.meter import COUNTS, Result

GROWTH_MAX = 1.5
# The writer's costs are estimated from a few seconds, so the estimate may be wrong by this part.
BACKGROUND_ERROR = 1 / 3


def has_grown(small: Result, large: Result, key: str) -> bool:
    least = large.counts[key] - BACKGROUND_ERROR * large.background[key]
    return least > GROWTH_MAX * (small.counts[key] + BACKGROUND_ERROR * small.background[key])


def count_text(result: Result, key: str) -> str:
    return f"{result.counts[key]:.4f} ±{BACKGROUND_ERROR * result.background[key]:.4f}"


class Report:
    """Expects the small size of a measurement before its large one."""

    def __init__(self, json_file: Path | None, settings: dict[str, object]) -> None:
        self.json_file, self.settings = json_file, settings
        self.results: list[Result] = []
        self.violations: list[str] = []
        sentence = r"Allow (\d+) MiB for each master and storage daemon, and (\d+) MiB for each mount"
        limits = re.search(sentence, (TOP / "docs/sizing.md").read_text())
        if not limits:
            sys.exit(f"aged: docs/sizing.md has no sentence that matches {sentence!r}; change it in {__file__}, too")
        self.daemon_mib_max, self.mount_mib_max = map(int, limits.groups())
        self._save()

    def add(self, result: Result) -> None:
        small = next((each for each in self.results if each.measurement == result.measurement and each.counts), None)
        title = f"{result.measurement}, {result.files:,} files"
        lines = {"seconds": ", then ".join(f"{what} {seconds:.1f}" for what, seconds in result.seconds.items())}
        heals = [f"{volume} {seconds:.1f}" for volume, seconds in result.heals_s.items() if "-clone-" not in volume]
        lines["seconds to heal a volume"] = ", ".join(heals)
        for key in result.counts:
            growth = f", {result.counts[key] / small.counts[key]:.2f} times as many" if small and small.counts[key] else ""
            lines[f"{key.replace('_', ' ')} for each file"] = count_text(result, key) + growth
        lines["peak MiB"] = ", ".join(f"{name} {mib}" for name, mib in sorted(result.peaks_mib.items()))
        if not result.inconclusive:
            lines["left the step"] = ", ".join(result.left_the_step) or "no healthy member"
            verdict = "FAILED" if result.writer_problems else "passed"
            lines["writer"] = f"its check {verdict}; its longest step took {result.writer_longest_s:.2f} s"
        violations = self._violations(small, result)
        print(title, *(f"  {what:27}{text}" for what, text in lines.items() if text), sep="\n")
        print(*(f"  VIOLATED: {text}\n" for text in violations), sep="", end="")
        print(f"  INCONCLUSIVE: {result.inconclusive}\n" if result.inconclusive else "", end="", flush=True)
        self.results.append(result)
        self.violations += [f"{title}: {text}" for text in violations]
        self._save()

    def _violations(self, small: Result | None, result: Result) -> list[str]:
        found = [f"{member} has left the step" for member in result.left_the_step] + result.writer_problems
        for name, mib in result.peaks_mib.items():
            limit = self.daemon_mib_max if name.startswith(("master", "storage")) else self.mount_mib_max
            if mib > limit:
                found.append(f"{name} has used {mib} MiB, and docs/sizing.md allows {limit}")
        for key in COUNTS:
            if small and result.counts and has_grown(small, result, key):
                found.append(f"{key} for each file grew from {count_text(small, key)} to {count_text(result, key)}")
        return found

    def _save(self) -> None:
        if self.json_file:
            results = list(map(dataclasses.asdict, self.results))
            whole = {"settings": self.settings, "results": results, "violations": self.violations}
            self.json_file.write_text(json.dumps(whole, indent=2) + "\n")

    def conclude(self) -> int:
        """Prints the verdict as the last line, and returns the exit code."""
        open_cases = sorted({each.measurement for each in self.results if each.inconclusive})
        violated = sorted({text.partition(",")[0] for text in self.violations})
        verdicts = [f"VIOLATED: {', '.join(violated)}"] if violated else []
        verdicts += [f"INCONCLUSIVE: {', '.join(open_cases)}"] if open_cases else []
        print(*self.violations, "; ".join(verdicts) or "nothing violated", sep="\n")
        return int(bool(verdicts))
