//! The desktop's native file dialogs, where available. They run on their own thread.

use super::chooser::Purpose;
use std::env;
use std::path::{Path, PathBuf};

/// The outcome of a dialog.
#[derive(Debug)]
#[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a browser has no such dialog"))]
pub enum Asked {
    /// This path was chosen.
    Chosen(PathBuf),
    /// The user closed it.
    Cancelled,
    /// There was no dialog after all.
    Absent,
}

/// Whether this desktop has file dialogs. Outside Unix it always does; on Unix it needs a portal that
/// can be started, or `zenity`.
pub fn is_there() -> bool {
    if !cfg!(all(unix, not(target_os = "macos"))) {
        return true;
    }
    let list = |name: &str, otherwise: &str| {
        let value = env::var_os(name).filter(|v| !v.is_empty()).unwrap_or_else(|| otherwise.into());
        env::split_paths(&value).collect::<Vec<_>>()
    };
    let display =
        ["WAYLAND_DISPLAY", "DISPLAY"].iter().any(|v| env::var_os(v).is_some_and(|v| !v.is_empty()));
    let data = list("XDG_DATA_DIRS", "/usr/local/share:/usr/share");
    display && found(&data, has_bus(), &list("PATH", ""))
}

/// Whether there is a session bus to reach a portal.
fn has_bus() -> bool {
    env::var_os("DBUS_SESSION_BUS_ADDRESS").is_some_and(|v| !v.is_empty())
        || env::var_os("XDG_RUNTIME_DIR").is_some_and(|d| Path::new(&d).join("bus").exists())
}

fn found(data: &[PathBuf], bus: bool, path: &[PathBuf]) -> bool {
    let service = "dbus-1/services/org.freedesktop.portal.Desktop.service";
    let portal = bus && data.iter().any(|folder| folder.join(service).is_file());
    portal || path.iter().any(|folder| folder.join("zenity").is_file())
}

/// Shows the dialog and waits for the answer.
#[cfg(not(target_family = "wasm"))]
pub fn ask(purpose: Purpose, folder: &Path, name: &str) -> Asked {
    /// No user closes a dialog faster than this.
    const AT_ONCE: std::time::Duration = std::time::Duration::from_millis(150);
    let dialog = rfd::FileDialog::new()
        .set_directory(folder)
        .add_filter("Scenarios", &["ron", "json"])
        .add_filter("All files", &["*"]);
    let started = std::time::Instant::now();
    let path = match purpose {
        Purpose::Open => dialog.set_title("Open a scenario").pick_file(),
        Purpose::Results => dialog.set_title("Open a folder with results").pick_folder(),
        Purpose::Save => dialog.set_title("Save the scenario as").set_file_name(name).save_file(),
    };
    match path {
        Some(path) => Asked::Chosen(path),
        None if started.elapsed() < AT_ONCE => Asked::Absent,
        None => Asked::Cancelled,
    }
}

/// A browser has no dialog that gives a path.
#[cfg(target_family = "wasm")]
pub fn ask(_: Purpose, _: &Path, _: &str) -> Asked {
    Asked::Absent
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dialogs_are_there_with_a_portal_on_a_bus_or_with_zenity() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let here = [folder.path().to_path_buf()];
        assert!(!found(&here, true, &here));
        let services = folder.path().join("dbus-1/services");
        std::fs::create_dir_all(&services).expect("folders");
        std::fs::write(services.join("org.freedesktop.portal.Desktop.service"), "").expect("written");
        assert!(found(&here, true, &[]) && !found(&here, false, &[]));
        std::fs::write(folder.path().join("zenity"), "").expect("written");
        assert!(found(&[], false, &here));
    }
}
