"""Reads in the masters' logs what has happened to the members of the replica sets."""

import re
from datetime import datetime

from aging.cluster import MASTERS, Cluster
from aging.workplace import Inconclusive

CONFIGURATION = re.compile(r"(?m)^(\S+)Z .* set (\d+) epoch (\d+): (?:open|closed) (.*)")
# A member leaves the step, or fails while it heals.
FAILURES = {("RW", "WO"), ("RW", "ERR"), ("WO", "ERR")}


class MemberWatch:
    """Watches from its creation on."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        rows = cluster.commands.ask("heal", "status")["members"]
        self.volumes = {row["set"]: row["volume"] for row in rows}
        self.names = {(row["set"], row["member"]): row["name"] for row in rows}
        self.modes = {(row["set"], row["member"]): row["mode"] for row in rows}
        self.earlier = set(self._configurations())
        if not self.earlier:
            raise Inconclusive("the masters' logs have no configuration of a set, so they cannot show who leaves the step")

    def _configurations(self) -> dict[tuple[int, int], tuple[str, str]]:
        """The time and the members, by set and epoch."""
        logs = "".join(self.cluster.place.log(name) for name in MASTERS)
        return {(int(set_), int(epoch)): (time, members) for time, set_, epoch, members in CONFIGURATION.findall(logs)}

    def finish(self, lost_daemon: str) -> tuple[list[str], dict[str, float]]:
        """Returns the healthy members that have left the step, and for each volume the seconds of its longest heal."""
        left: list[str] = []
        heals_s: dict[str, float] = {}
        began: dict[tuple[int, int], datetime] = {}
        for (set_, epoch), (text, members) in sorted(self._configurations().items()):
            if (set_, epoch) in self.earlier:
                continue
            time, volume = datetime.fromisoformat(text), self.volumes.get(set_, f"set {set_}")
            for number, mode in re.findall(r"(\d+)=(\w+)", members):
                member = set_, int(number)
                name = self.names.get(member, f"member {number}")
                if (self.modes.get(member), mode) in FAILURES and name != lost_daemon:
                    left.append(f"{name} of {volume} at epoch {epoch}")
                if mode == "WO":
                    began.setdefault(member, time)
                elif mode == "RW" and member in began:
                    heals_s[volume] = max(heals_s.get(volume, 0), (time - began.pop(member)).total_seconds())
                self.modes[member] = mode
        return left, heals_s
