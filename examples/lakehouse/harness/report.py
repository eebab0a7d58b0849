"""The results as Markdown: one row for each run, then one for each failure."""

from statistics import median

from failures import FAILURES
from trial import Trial


def report(trials: list[Trial]) -> str:
    runs = [["Run", "Failure", "During", "Lost", "Doubled", "Checks passed", "Time to recover", "Evidence"]]
    for number, trial in enumerate(trials, 1):
        runs.append(
            [str(number), trial.failure, trial.step, *counts([trial]), f"{seconds(trial):.0f} s", trial.evidence]
        )
    summary = [["Failure", "Runs", "Lost", "Doubled", "Checks passed", "Median time to recover", "Longest"]]
    for failure in FAILURES:
        if group := [trial for trial in trials if trial.failure == failure]:
            times = [seconds(trial) for trial in group]
            summary.append([failure, str(len(group)), *counts(group), f"{median(times):.0f} s", f"{max(times):.0f} s"])
    return f"{table(runs)}\n{table(summary)}"


def seconds(trial: Trial) -> float:
    return trial.recovered_at - trial.struck_at


def counts(trials: list[Trial]) -> list[str]:
    """Reports the worst table, because one lost event is missing from several."""
    found = [difference for trial in trials for difference in trial.differences.values()]
    passed = len(found) - sum(len(trial.violations()) for trial in trials)
    return [
        str(max(each.lost for each in found)),
        str(max(each.doubled for each in found)),
        f"{passed} of {len(found)}",
    ]


def table(rows: list[list[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    lines = [rows[0], ["-" * width for width in widths], *rows[1:]]
    return "".join(f"| {' | '.join(map(str.ljust, line, widths, strict=True))} |\n" for line in lines)
