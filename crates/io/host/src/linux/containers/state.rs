//! The name, the image and the pod of a container, from the files in which its runtime keeps them.

use std::io::Read;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::{Container, SecretVariables, bolt};
use crate::Refusal;
use crate::confined::{Fence, code_of_io};
use crate::owners::Owners;
use crate::table::Gaps;

/// The most bytes of one state file.
const STATE_BYTES_MAX: u64 = 16 << 20;

const DOCKER_FOLDERS: [&str; 2] = ["/var/lib/docker", "/var/snap/docker/common/var-lib-docker"];
const CONTAINERD_FOLDERS: [&str; 4] = [
    "/run/containerd",
    "/run/k0s/containerd",
    "/run/k3s/containerd",
    "/var/snap/microk8s/common/run/containerd",
];
const CONTAINERD_NAMESPACES: [&str; 2] = ["k8s.io", "default"];
const STORAGE_FOLDER: &str = "/var/lib/containers/storage";
const STORAGE_DRIVERS: [&str; 4] = ["overlay", "vfs", "btrfs", "zfs"];

/// What a runtime knows about a container. What it does not know is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Description {
    /// The runtime that has it.
    pub runtime: &'static str,
    /// Its name.
    pub name: String,
    /// The name of its image.
    pub image: String,
    /// The digest of its image.
    pub image_id: String,
    /// `NAMESPACE/NAME` of its pod.
    pub pod: String,
    /// The id that Kubernetes gave its pod. A pod that replaces it has another.
    pub pod_uid: String,
    /// The controller of its pod, such as `deployment/web`.
    pub owner: String,
    /// Whether it or its pod has the label `criticality=critical`.
    pub is_critical: bool,
    /// The folder with the files of its log.
    pub logs: Option<PathBuf>,
    /// The secrets in its environment. Servers overwrite the copy that `/proc` shows.
    pub secrets: SecretVariables,
}

impl Description {
    /// Whether it only keeps the namespaces of a pod.
    pub fn is_sandbox(&self) -> bool {
        self.name == "POD" && !self.pod.is_empty()
    }

    /// Adds what the labels of its pod say, or outside of Kubernetes its own.
    fn with_labels(mut self, labels: &Value) -> Description {
        self.is_critical = string(&labels["criticality"]).eq_ignore_ascii_case("critical");
        if let Some((namespace, pod)) = self.pod.split_once('/') {
            self.owner = owner(pod, labels).unwrap_or_default();
            self.logs =
                Some(format!("/var/log/pods/{namespace}_{pod}_{}/{}", self.pod_uid, self.name).into());
        }
        self
    }
}

/// A node is not told who owns a pod. But each kind of controller sets labels of its own, and names pods after itself.
fn owner(pod: &str, labels: &Value) -> Option<String> {
    let label = |name: &str| labels[name].as_str();
    if let Some(job) = label("job-name") {
        return Some(format!("job/{job}"));
    }
    let (stem, _) = pod.rsplit_once('-')?;
    if let Some(hash) = label("pod-template-hash") {
        // A long name is cut, so the hash may be missing from it.
        return Some(format!(
            "deployment/{}",
            stem.strip_suffix(&format!("-{hash}")).unwrap_or(stem)
        ));
    }
    let kind = match label("statefulset.kubernetes.io/pod-name") {
        Some(_) => "statefulset",
        None => label("controller-revision-hash").map(|_| "daemonset")?,
    };
    Some(format!("{kind}/{stem}"))
}

/// The places where the runtimes of a host keep their state.
#[derive(Debug)]
pub struct StateFiles<'a> {
    fence: &'a Fence,
    owners: Owners,
    docker: Vec<PathBuf>,
    storage: Vec<PathBuf>,
}

impl<'a> StateFiles<'a> {
    /// Reads where the runtimes are configured to keep their state. Without that, the usual places count.
    pub fn new(fence: &'a Fence) -> Self {
        let read = |path: &str| read(fence, Path::new(path)).unwrap_or_default();
        let docker: Value = serde_json::from_slice(&read("/etc/docker/daemon.json")).unwrap_or_default();
        let storage = String::from_utf8_lossy(&read("/etc/containers/storage.conf")).into_owned();
        let storage = (storage.lines())
            .filter(|line| line.trim_start().starts_with("graphroot"))
            .filter_map(|line| line.split(['"', '\'']).nth(1));
        StateFiles {
            fence,
            owners: Owners::parse(&read("/etc/passwd")),
            docker: (docker["data-root"].as_str().into_iter().chain(DOCKER_FOLDERS))
                .map(PathBuf::from)
                .collect(),
            storage: storage.chain([STORAGE_FOLDER]).map(PathBuf::from).collect(),
        }
    }

    /// The folders of Docker and Podman.
    pub fn into_folders(self) -> Vec<PathBuf> {
        [self.docker, self.storage].concat()
    }

    /// Describes a container. It is a gap if no file names its image.
    pub fn describe(&self, container: &Container, gaps: &mut Gaps) -> Description {
        let id = container.id.as_str();
        let home = container.user.and_then(|uid| self.owners.home(uid));
        let with_home = |folders: &[PathBuf], own: &str| {
            let own = home.map(|home| home.join(".local/share").join(own));
            Vec::from_iter(folders.iter().cloned().chain(own))
        };
        let mut problems = Vec::new();
        let mut json = |path: PathBuf| {
            let parsed = read(self.fence, &path)
                .and_then(|bytes| serde_json::from_slice(&bytes).map_err(|_| "malformed"));
            parsed.map_err(|code| problems.push((path, code))).ok()
        };
        let found = docker(id, &with_home(&self.docker, "docker"), &mut json)
            .or_else(|| containerd(id, self.fence, &mut json))
            .or_else(|| storage(id, &with_home(&self.storage, "containers/storage"), &mut json));
        let found = found.unwrap_or_else(|| {
            problems.retain(|(_, code)| *code != "not_found");
            // The policy refuses a path whether it exists or not, so one example is enough.
            problems.dedup_by(|(_, next), (_, code)| next == code && *code == "outside_policy");
            problems.into_iter().for_each(|(path, code)| gaps.add(path, code));
            Description {
                runtime: container.runtime,
                name: if super::is_id(id) { "" } else { id }.to_owned(),
                ..Description::default()
            }
        });
        // A pod's own container only keeps its namespaces, and LXC has no images.
        if found.image.is_empty() && !found.is_sandbox() && found.runtime != "lxc" {
            gaps.add(container.root(), "image_unknown");
        }
        found
    }
}

/// Reads a file of JSON, if it can.
type Json<'a> = &'a mut dyn FnMut(PathBuf) -> Option<Value>;

fn docker(id: &str, folders: &[PathBuf], json: Json<'_>) -> Option<Description> {
    let mut folders = folders.iter().map(|folder| folder.join("containers"));
    let (state, folder) =
        folders.find_map(|folder| Some((json(folder.join(id).join("config.v2.json"))?, folder)))?;
    let labels = &state["Config"]["Labels"];
    let sandbox = labels["io.kubernetes.sandbox.id"]
        .as_str()
        .filter(|id| super::is_id(id));
    let sandbox = sandbox.and_then(|id| json(folder.join(id).join("config.v2.json")));
    let name = labels["io.kubernetes.container.name"]
        .as_str()
        .or(state["Name"].as_str());
    let found = Description {
        runtime: "docker",
        name: name.unwrap_or_default().trim_start_matches('/').to_owned(),
        image: string(&state["Config"]["Image"]),
        image_id: string(&state["Image"]),
        secrets: SecretVariables::of(&state["Config"]["Env"]),
        pod: pod(labels, "io.kubernetes.pod.namespace", "io.kubernetes.pod.name"),
        pod_uid: string(&labels["io.kubernetes.pod.uid"]),
        ..Description::default()
    };
    Some(Description {
        logs: Some(folder.join(id)),
        ..found.with_labels(&sandbox.as_ref().unwrap_or(&state)["Config"]["Labels"])
    })
}

/// The container's specification has the names. Only containerd's database has the digest and the labels.
fn containerd(id: &str, fence: &Fence, json: Json<'_>) -> Option<Description> {
    let mut bundles = CONTAINERD_FOLDERS.iter().flat_map(|folder| {
        CONTAINERD_NAMESPACES.map(|space| {
            (
                space,
                PathBuf::from(format!("{folder}/io.containerd.runtime.v2.task/{space}/{id}")),
            )
        })
    });
    let (specification, space, bundle) =
        bundles.find_map(|(space, bundle)| Some((json(bundle.join("config.json"))?, space, bundle)))?;
    let notes = &specification["annotations"];
    let name = match notes["io.kubernetes.cri.container-type"].as_str() {
        Some("sandbox") => "POD",
        Some(_) => notes["io.kubernetes.cri.container-name"]
            .as_str()
            .unwrap_or_default(),
        None => notes["nerdctl/name"].as_str().unwrap_or(id),
    };
    // This link leads into containerd's folder, wherever that is configured to be.
    let work = fence.resolve(&bundle.join("work")).ok();
    let database = work.and_then(|work| {
        fence
            .open_file(
                &work
                    .ancestors()
                    .nth(3)?
                    .join("io.containerd.metadata.v1.bolt/meta.db"),
            )
            .ok()
    });
    let stored = |keys: &[&str]| {
        bolt::get(
            &database.as_ref()?.file,
            &[&["v1", space, "containers"], keys].concat(),
        )
    };
    let metadata = |id: &str, kind: &str| {
        // The JSON is the last field of a message of protobuf.
        let message = stored(&[id, "extensions", &format!("io.cri-containerd.{kind}.metadata")])?;
        let at = message.windows(3).position(|start| start == b"{\"V")?;
        serde_json::from_slice::<Value>(&message[at..])
            .ok()
            .map(|mut all| all["Metadata"].take())
    };
    let sandbox = metadata(&string(&notes["io.kubernetes.cri.sandbox-id"]), "sandbox").unwrap_or_default();
    let image = notes["io.kubernetes.cri.image-name"].as_str().map(str::to_owned);
    let found = Description {
        runtime: "containerd",
        name: name.to_owned(),
        image: image
            .or_else(|| String::from_utf8(stored(&[id, "image"])?).ok())
            .unwrap_or_default(),
        image_id: string(&metadata(id, "container").unwrap_or_default()["ImageRef"]),
        pod: pod(
            notes,
            "io.kubernetes.cri.sandbox-namespace",
            "io.kubernetes.cri.sandbox-name",
        ),
        pod_uid: string(&notes["io.kubernetes.cri.sandbox-uid"]),
        secrets: SecretVariables::of(&specification["process"]["env"]),
        ..Description::default()
    };
    Some(found.with_labels(&sandbox["Config"]["labels"]))
}

/// Podman and CRI-O share one storage.
fn storage(id: &str, folders: &[PathBuf], json: Json<'_>) -> Option<Description> {
    let folders = folders
        .iter()
        .flat_map(|folder| STORAGE_DRIVERS.map(|driver| folder.join(format!("{driver}-containers"))));
    for folder in folders {
        for list in ["containers.json", "volatile-containers.json"] {
            let list = json(folder.join(list)).unwrap_or_default();
            let Some(state) = list
                .as_array()
                .into_iter()
                .flatten()
                .find(|state| state["id"] == id)
            else {
                continue;
            };
            let metadata: Value = serde_json::from_str(&string(&state["metadata"])).unwrap_or_default();
            let specification = json(folder.join(id).join("userdata/config.json")).unwrap_or_default();
            let notes = &specification["annotations"];
            let name = [&notes["io.kubernetes.container.name"], &state["names"][0]];
            let sandbox = metadata["pod-id"]
                .as_str()
                .and_then(|pod| json(folder.join(pod).join("userdata/config.json")));
            let labels = string(&sandbox.unwrap_or_default()["annotations"]["io.kubernetes.cri-o.Labels"]);
            let found = Description {
                runtime: if metadata["pod-id"].is_string() {
                    "cri-o"
                } else {
                    "podman"
                },
                name: name
                    .into_iter()
                    .find_map(Value::as_str)
                    .unwrap_or_default()
                    .to_owned(),
                image: string(&metadata["image-name"]),
                image_id: state["image"]
                    .as_str()
                    .map(|image| format!("sha256:{image}"))
                    .unwrap_or_default(),
                pod: pod(notes, "io.kubernetes.pod.namespace", "io.kubernetes.pod.name"),
                pod_uid: string(&notes["io.kubernetes.pod.uid"]),
                secrets: SecretVariables::of(&specification["process"]["env"]),
                logs: Some(folder.join(id).join("userdata")),
                ..Description::default()
            };
            return Some(found.with_labels(&serde_json::from_str(&labels).unwrap_or_default()));
        }
    }
    None
}

fn pod(labels: &Value, namespace: &str, name: &str) -> String {
    let both = labels[namespace].as_str().zip(labels[name].as_str());
    both.map(|(namespace, name)| format!("{namespace}/{name}"))
        .unwrap_or_default()
}

fn string(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn read(fence: &Fence, path: &Path) -> Result<Vec<u8>, Refusal> {
    let mut bytes = Vec::new();
    let mut file = fence.open_through_links(path)?.file.take(STATE_BYTES_MAX);
    file.read_to_end(&mut bytes).map_err(|error| code_of_io(&error))?;
    if file.limit() == 0 {
        Err("too_large")
    } else {
        Ok(bytes)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Describes the container `ID` on a host with these files.
    fn describe(user: Option<u32>, files: &[(&str, String)]) -> (String, Vec<String>) {
        let (folder, id) = (tempfile::tempdir().expect("a folder"), "0a".repeat(32));
        for (path, content) in files {
            let path = folder.path().join(path.replace("ID", &id));
            std::fs::create_dir_all(path.parent().expect("a folder")).expect("made");
            std::fs::write(path, content.replace("ID", &id)).expect("written");
        }
        let container = Container {
            id: id.clone(),
            runtime: "",
            first: crate::process::read(std::process::id() as i32).expect("runs"),
            pids: Vec::new(),
            user,
        };
        let (fence, mut gaps) = (Fence::beneath(folder.path()).expect("opens"), Gaps::default());
        let Description {
            runtime,
            name,
            image,
            image_id,
            pod,
            ..
        } = StateFiles::new(&fence).describe(&container, &mut gaps);
        let gaps = gaps
            .all
            .iter()
            .map(|gap| format!("{} {}", gap.path.display(), gap.code).replace(&id, "ID"));
        (
            format!("{runtime}|{name}|{image}|{image_id}|{pod}"),
            gaps.collect(),
        )
    }

    #[test]
    fn container_state_of_each_runtime_is_read() {
        let docker =
            json!({"Name": "/web", "Image": "sha256:ab", "Config": {"Image": "nginx:1.27"}}).to_string();
        let kubernetes = json!({"annotations": {
            "io.kubernetes.cri.container-type": "container", "io.kubernetes.cri.container-name": "api",
            "io.kubernetes.cri.image-name": "example.org/api:2",
            "io.kubernetes.cri.sandbox-namespace": "shop", "io.kubernetes.cri.sandbox-name": "api-1",
        }});
        let stored = |metadata: Value| {
            json!([{"id": "other"}, {"id": "ID", "names": ["db"], "image": "cd", "metadata": metadata.to_string()}]).to_string()
        };
        let notes = json!({"annotations": {
            "io.kubernetes.container.name": "api", "io.kubernetes.pod.namespace": "shop", "io.kubernetes.pod.name": "api-1",
        }});
        for (user, files, expected) in [
            (
                None,
                vec![
                    (
                        "etc/docker/daemon.json",
                        json!({"data-root": "/data"}).to_string(),
                    ),
                    ("data/containers/ID/config.v2.json", docker),
                ],
                "docker|web|nginx:1.27|sha256:ab|",
            ),
            (
                None,
                vec![(
                    "run/k3s/containerd/io.containerd.runtime.v2.task/k8s.io/ID/config.json",
                    kubernetes.to_string(),
                )],
                "containerd|api|example.org/api:2||shop/api-1",
            ),
            (
                Some(1000),
                vec![
                    ("etc/passwd", "app:x:1000:1000::/home/app:/bin/sh\n".to_owned()),
                    (
                        "home/app/.local/share/containers/storage/overlay-containers/volatile-containers.json",
                        stored(json!({"image-name": "postgres:17"})),
                    ),
                ],
                "podman|db|postgres:17|sha256:cd|",
            ),
            (
                None,
                vec![
                    (
                        "etc/containers/storage.conf",
                        "[storage]\ngraphroot = \"/store\"\n".to_owned(),
                    ),
                    (
                        "store/overlay-containers/containers.json",
                        stored(json!({"image-name": "api:2", "pod-id": "p"})),
                    ),
                    (
                        "store/overlay-containers/ID/userdata/config.json",
                        notes.to_string(),
                    ),
                ],
                "cri-o|api|api:2|sha256:cd|shop/api-1",
            ),
        ] {
            assert_eq!(describe(user, &files), (expected.to_owned(), Vec::new()));
        }
    }

    #[test]
    fn container_owners_are_read_from_the_labels_of_pods() {
        for (pod, labels, expected) in [
            (
                "a-web-5479745f77-gmbwx",
                json!({"pod-template-hash": "5479745f77"}),
                Some("deployment/a-web"),
            ),
            (
                "db-0",
                json!({"statefulset.kubernetes.io/pod-name": "db-0", "controller-revision-hash": "x"}),
                Some("statefulset/db"),
            ),
            (
                "logs-x2x7k",
                json!({"controller-revision-hash": "x"}),
                Some("daemonset/logs"),
            ),
            ("sum-3-x2x7k", json!({"job-name": "sum"}), Some("job/sum")),
            ("by-hand", json!({}), None),
        ] {
            assert_eq!(owner(pod, &labels).as_deref(), expected);
        }
    }

    #[test]
    fn container_state_that_is_damaged_is_a_gap() {
        let (row, gaps) = describe(
            None,
            &[("var/lib/docker/containers/ID/config.v2.json", "{".to_owned())],
        );
        assert_eq!(row, "||||");
        let expected = [
            "/proc/containers/0a0a0a0a0a0a image_unknown",
            "/var/lib/docker/containers/ID/config.v2.json malformed",
        ];
        assert_eq!(gaps, expected);
    }
}
