"""How far the following site is behind, also after the writing one is lost."""

from dataclasses import dataclass, field

from .protocol import Site

MAX_SAMPLES = 600


@dataclass
class Lag:
    """Positions in the WAL of the writing site over time, since the last one that has arrived.

    + samples: time and position, the oldest first
    + received: the last known position of the following site
    """

    samples: list[tuple[float, int]] = field(default_factory=list)
    received: int = 0

    def record(self, own: Site, other: Site, now: float) -> None:
        writing, following = (other, own) if own.follows else (own, other)
        if following.leader and following.follows:
            self.received = following.leader.position
        if writing.primary:
            # After a restore or a promotion, later positions belong to another history.
            position = writing.primary.position
            self.samples = [
                *(each for each in self.samples if each[1] <= position),
                (now, position),
            ]
        while self.samples[1:] and self.samples[1][1] <= self.received:
            del self.samples[0]
        if len(self.samples) > MAX_SAMPLES:
            del self.samples[1:-1:2]

    @property
    def seen(self) -> float:
        """Return when the writing site last answered; 0 if it never has."""
        return self.samples[-1][0] if self.samples else 0

    @property
    def bytes(self) -> int:
        return max(0, self.samples[-1][1] - self.received) if self.samples and self.received else 0

    @property
    def seconds(self) -> float:
        """Return how many seconds of writes the following site lacked at that time."""
        return self.seen - self.samples[0][0] if self.bytes else 0
