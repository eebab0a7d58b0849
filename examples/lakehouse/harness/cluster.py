"""Three brokers with a folder and ports of their own, run by cluster.sh."""

import json
import os
import subprocess
from pathlib import Path

from violation import require

ROOT = Path(__file__).resolve().parents[3]
TOPIC = "usage"
PARTITIONS = 4
FIND_PORT = "import('./src/local/free-port.ts').then(async (m) => console.log(`${await m.findFreePort(3)}`))"


class Cluster:
    def __init__(self, data: Path, port: int | None) -> None:
        self.folder = data / "cluster"
        self.warehouse = data / "iceberg"
        self._env = {name: value for name, value in os.environ.items() if not name.startswith("FLOTILLA_")}
        port = port or int(self._run("node", "--import", "tsx", "-e", FIND_PORT))
        self._env |= {"FLOTILLA_DIR": str(self.folder), "FLOTILLA_PORT": str(port), "FLOTILLA_NO_INSTALL": "1"}
        self.brokers = ",".join(f"127.0.0.1:{port + i}" for i in range(3))

    def start(self) -> None:
        self._run("./cluster.sh", "start", "--no-console", f"iceberg.warehouse={self.warehouse}")

    def stop(self) -> None:
        if (self.folder / "cluster.json").exists():
            self._run("./cluster.sh", "stop")

    def create_topic(self) -> None:
        configs = ["--config=message.timestamp.type=LogAppendTime", "--config=iceberg.enable=true"]
        options = [f"--bootstrap-server={self.brokers}", f"--partitions={PARTITIONS}", *configs]
        self._run("node", "dist/src/flotilla.cjs", "topics", "create", TOPIC, *options)

    def live_pids(self) -> list[int]:
        return [row["pid"] for row in json.loads(self._run("./cluster.sh", "status", "--json")) if row["alive"]]

    def _run(self, *command: str) -> str:
        # In a session of its own, `cluster.sh stop` survives a second Ctrl-C.
        result = subprocess.run(
            command, cwd=ROOT, env=self._env, capture_output=True, text=True, start_new_session=True
        )
        require(result.returncode == 0, f"{' '.join(command)} failed: {result.stderr.strip()}")
        return result.stdout
