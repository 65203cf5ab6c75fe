"""Renders the chart lockstep-csi, and runs its script upkeep against a mock of the API server. Needs helm on the path."""

import base64
import http.server
import json
import os
import queue
import shutil
import ssl
import subprocess
import tempfile
import threading
import unittest
import urllib.parse
from pathlib import Path

import yaml

HERE = Path(__file__).resolve().parent
KUBERNETES = HERE.parents[3] / "tools/package/kubernetes"
CHART = KUBERNETES / "charts/lockstep-csi"
WORKLOADS = ["DaemonSet/lockstep-csi-node", "DaemonSet/lockstep-csi-holder", "Deployment/lockstep-csi-controller"]


def render(*values, chart=CHART, token=("--set=token=t",)):
    command = ["helm", "template", chart, "-a", "snapshot.storage.k8s.io/v1", *token]
    said = subprocess.run(command + [f"--set={each}" for each in values], capture_output=True, text=True, check=False)
    if said.returncode:
        raise ValueError(said.stderr)
    return {f"{each['kind']}/{each['metadata']['name']}": each for each in yaml.safe_load_all(said.stdout) if each}


def pods(made):
    return [made[name]["spec"]["template"]["spec"] for name in WORKLOADS]


def holder_memory(made):
    return pods(made)[1]["containers"][0]["resources"]["requests"]["memory"]


def storage_pods(*values):
    made = render(*values, chart=CHART.with_name("lockstep"), token=())
    return [made[f"DaemonSet/{name}"]["spec"]["template"]["spec"] for name in ("lockstep", "lockstep-steward")]


class ChartTest(unittest.TestCase):
    def test_only_the_controller_has_the_full_token(self):
        for values, full in ([], "lockstep-csi-token"), (["tokenSecret=mine"], "mine"):
            found = [[v["secret"]["secretName"] for v in pod["volumes"] if "secret" in v] for pod in pods(render(*values))]
            self.assertEqual(found, [["lockstep-csi-node-token"], [], [full]])

    def test_disks_get_their_classes(self) -> None:
        chart = KUBERNETES / "charts/lockstep"
        self.assertIn("'--disk=/a:ssd', '--disk=/b',", str(render("disks={/a,/b}", "diskClasses./a=ssd", chart=chart, token=())))
        with self.assertRaisesRegex(ValueError, "expected one of disks"):
            render("disks={/a}", "diskClasses./c=ssd", chart=chart, token=())

    def test_pods_get_the_parents_of_disks_where_they_can(self):
        own, follows = ("/var/lib/lockstep", "None"), "HostToContainer"
        for values, wanted in (
            ([], [own]),
            (["disks={/mnt/a,/mnt/b/,/srv/x/c}", "metadataBackups.dir=/mnt/"], [own, ("/mnt", follows), ("/srv/x", follows)]),
            (["disks={/a,/var/lib/b,/usr/lib/c}"], [own, ("/a", "None"), ("/var/lib/b", "None"), ("/usr/lib/c", "None")]),
            (["disks={/var/lib/lockstep/a}"], [("/var/lib/lockstep", follows)]),
            (["disks={/mnt/a}", "bindDiskParents=null"], [own, ("/mnt/a", "None")]),
        ):
            for pod in storage_pods("bindDiskParents=true", *values):
                mounts = pod["containers"][0]["volumeMounts"]
                self.assertCountEqual([(each["mountPath"], each.get("mountPropagation")) for each in mounts], wanted)
                volumes = [(each["name"], each["hostPath"]["path"]) for each in pod["volumes"]]
                self.assertCountEqual([(each["name"], each["mountPath"]) for each in mounts], volumes)

    def test_machine_requests_memory_for_its_disks_and_a_master(self):
        for value, wanted in ("memoryPerDaemonMiB=null", "1152Mi"), ("disks={/a,/b,/c}", "2176Mi"), ("memoryPerDaemonMiB=1000", "2128Mi"):
            machine = storage_pods(value, "jvmOptions=-Xmx1g", "metadataBackups.dir=/nfs")[0]["containers"][0]
            self.assertEqual(machine["resources"]["requests"]["memory"], wanted)
            self.assertIn({"name": "LOCKSTEP_JVM_OPTS", "value": "-Xmx1g"}, machine["env"])
            self.assertIn({"name": "backups", "mountPath": "/nfs"}, machine["volumeMounts"])

    def test_pods_are_admitted_under_quotas_and_selinux(self):
        made = render()
        covered = made["ResourceQuota/lockstep-csi"]["spec"]["scopeSelector"]["matchExpressions"][0]["values"]
        for pod in pods(made):
            self.assertIn(pod["priorityClassName"], covered)
            if any("hostPath" in volume for volume in pod["volumes"]):
                self.assertTrue(all(each["securityContext"]["privileged"] for each in pod["containers"]))
        self.assertNotIn("ResourceQuota/lockstep-csi", render("global.priorityQuota=false"))

    def test_pods_run_on_the_architecture_of_the_image(self):
        for value, wanted in (
            ("controller.selector.a=b", None),
            ("global.architecture=arm64", "arm64"),
            (r"node.selector.kubernetes\.io/arch=arm64", "arm64"),
            ("global.architecture=", None),
        ):
            self.assertEqual({pod["nodeSelector"].get("kubernetes.io/arch") for pod in pods(render(value))}, {wanted})

    def test_architecture_of_uname_is_refused_with_the_right_name(self) -> None:
        storage = CHART.with_name("lockstep")
        for typed, meant in ("x86_64", "amd64$"), ("aarch64", "arm64$"), ("AMD64", "amd64$"), ("s390x", "amd64 or arm64"):
            said = f"(?m)global.architecture is {typed}, expected {meant}"
            with self.assertRaisesRegex(ValueError, said):
                render(f"global.architecture={typed}")
            with self.assertRaisesRegex(ValueError, said):
                render(f"global.architecture={typed}", "driver=false", chart=storage, token=())

    def test_no_taint_keeps_a_machine_from_a_labelled_node(self):
        made = render(chart=CHART.with_name("lockstep"), token=())
        for name in "DaemonSet/lockstep", "DaemonSet/lockstep-steward":
            self.assertEqual(made[name]["spec"]["template"]["spec"]["tolerations"], [{"operator": "Exists"}])

    def test_holder_requests_memory_for_all_its_mounts(self):
        self.assertEqual(holder_memory(render("node.maxVolumes=5", "node.memoryPerVolumeMiB=600")), "3000Mi")

    def test_provisioner_can_protect_a_snapshot_that_it_restores(self):
        rules = render()["ClusterRole/lockstep-csi-controller"]["rules"]
        self.assertIn("update", next(rule["verbs"] for rule in rules if "volumesnapshots" in rule["resources"]))

    def test_reused_values_of_the_release_are_enough(self):
        with tempfile.TemporaryDirectory() as work:
            chart = shutil.copytree(CHART, Path(work, "chart"))
            shutil.copy(HERE / "values-0.3.yaml", chart / "values.yaml")
            self.assertRaisesRegex(ValueError, "older than this chart", render, chart=chart)
            made = render("global.image=next", chart=chart)
        self.assertEqual(made.keys(), render().keys())
        self.assertEqual(holder_memory(made), holder_memory(render()))
        self.assertEqual(made[WORKLOADS[1]]["spec"]["updateStrategy"], {"type": "OnDelete"})


class Api(http.server.BaseHTTPRequestHandler):
    def answer(self, body):
        text = json.dumps(body).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def do_GET(self):
        if self.path.endswith("/daemonsets/lockstep-csi-holder"):
            self.answer({"metadata": {"annotations": {"deprecated.daemonset.template.generation": "7"}}})
        elif urllib.parse.unquote(self.path).endswith("=lockstep-csi-holder,pod-template-generation!=7"):
            self.answer({"items": [{"metadata": {"name": "old"}}]})

    def do_PATCH(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.answer({})
        self.server.patches.put((self.path.removeprefix("/api/v1/namespaces/ns/"), body))

    def log_message(self, *_):
        pass


class PodsApi(Api):
    """Knows the kinds that the charts make, but of all objects only some pods."""

    def do_GET(self):
        groups = {}
        for version, kind in self.server.kinds | {("v1", "Pod"), ("v1", "Node")}:
            groups.setdefault(version, []).append({"name": f"{kind.lower()}s", "kind": kind, "namespaced": kind != "Node"})
        named = [{"name": each.split("/")[0], "versions": [{"groupVersion": each, "version": "v1"}]} for each in groups if each != "v1"]
        answers = {
            "/version": {"major": "1", "minor": "34", "gitVersion": "v1.34.0"},
            "/api": {"kind": "APIVersions", "versions": ["v1"]},
            "/apis": {"kind": "APIGroupList", "groups": named},
            "/api/v1/namespaces/default/pods": {"kind": "PodList", "apiVersion": "v1", "items": self.server.pods},
        }
        for version, kinds in groups.items():
            answers["/api/v1" if version == "v1" else f"/apis/{version}"] = {"groupVersion": version, "resources": kinds}
        if answer := answers.get(urllib.parse.urlparse(self.path).path):
            self.answer(answer)
        else:
            self.send_error(404)


class LevelHookTest(unittest.TestCase):
    def hooks(self, ready):
        """Renders the chart beside a machine and a plugin of an old image."""
        api = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), PodsApi))
        made = render("global.image=old", "disks={/mnt/a}", chart=CHART.with_name("lockstep"), token=())
        templates = [made[f"DaemonSet/{name}"]["spec"]["template"] for name in ("lockstep", "lockstep-csi-node")]
        status = {"conditions": [{"type": "Ready", "status": str(ready)}]}
        api.pods = [{**each, "spec": {**each["spec"], "nodeName": "oak"}, "status": status} for each in templates]
        api.kinds = {(each["apiVersion"], each["kind"]) for each in made.values()}
        threading.Thread(target=api.serve_forever).start()
        self.addCleanup(api.shutdown)
        server = [f"--kubeconfig={os.devnull}", f"--kube-apiserver=http://127.0.0.1:{api.server_port}"]
        made = render(chart=CHART.with_name("lockstep"), token=["--dry-run=server", "--disable-openapi-validation", *server])
        return {name: each["spec"] for name, each in made.items() if name.startswith("Pod/")}

    def check(self, hook, version, level):
        """Runs the hook's command as Kubernetes would, with a stand-in for the image's lockstep."""
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (work / "lockstep").write_text(
            f"""#!/bin/sh
            [ "$*" != --version ] || echo lockstep {version}
            [ "$*" != "cluster status --dir /var/lib/lockstep/machine --output json" ] || echo '  "level" : {level},'
            """
        )
        (work / "lockstep").chmod(0o700)
        command = [word.replace("$$", "$") for word in hook["containers"][0]["command"]]
        return subprocess.run(command, env={"PATH": f"{work}:{os.environ['PATH']}"}, capture_output=True, text=True, check=False)

    def test_old_image_is_asked_on_its_node(self):
        hooks = self.hooks(ready=True)
        machine, driver = hooks["Pod/lockstep-check-level"], hooks["Pod/lockstep-csi-check-level"]
        self.assertEqual((machine["nodeName"], machine["containers"][0]["image"]), ("oak", "old"))
        self.assertEqual([each["mountPath"] for each in machine["containers"][0]["volumeMounts"]], ["/var/lib/lockstep", "/mnt/a"])
        self.assertIn("runs at feature level 5", self.check(machine, "0.6.0+1", 5).stderr)
        for hook in machine, driver:
            self.assertEqual([self.check(hook, f"0.{n}.0+1", n).returncode for n in (3, 5, 6, 7)], [1, 1, 0, 0])

    def test_cluster_that_is_stopped_or_waits_is_not_checked(self):
        self.assertEqual(self.hooks(ready=False), {})


class UpkeepTest(unittest.TestCase):
    def test_marks_holders_and_publishes_the_token_once_it_exists(self):
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (work / "namespace").write_text("ns")
        (work / "token").write_text("account")
        make = "openssl req -x509 -newkey ed25519 -nodes -keyout key -out ca.crt -subj /CN=api -addext subjectAltName=IP:127.0.0.1"
        subprocess.run(make.split(), cwd=work, capture_output=True, check=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(work / "ca.crt", work / "key")
        api = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Api))
        api.socket = tls.wrap_socket(api.socket, server_side=True)
        api.patches = queue.Queue()
        threading.Thread(target=api.serve_forever).start()
        self.addCleanup(api.shutdown)
        environment = {
            "PATH": os.environ["PATH"],
            "SERVICE_ACCOUNT_DIR": work,
            "KUBERNETES_SERVICE_HOST": "127.0.0.1",
            "KUBERNETES_SERVICE_PORT": str(api.server_port),
        }
        upkeep = self.enterContext(subprocess.Popen([KUBERNETES / "upkeep", "nodes", "masters"], cwd=work, env=environment))
        self.addCleanup(upkeep.terminate)

        mark = ("pods/old/status", {"metadata": {"labels": {"pod-template-generation": "7"}}})
        self.assertEqual(api.patches.get(timeout=30), mark)
        (work / "nodes").write_text("narrow")
        data = {"token": base64.b64encode(b"narrow").decode(), "token.masters": ""}
        self.assertIn(("secrets/lockstep-csi-node-token", {"data": data}), (api.patches.get(timeout=30) for _ in range(5)))


if __name__ == "__main__":
    unittest.main()
