//! Writes result folders atomically.
//!
//! Files are written into a hidden sibling folder, `manifest.json` last, then synced and renamed into place, so a folder with a
//! manifest is complete. [`place`](sim_report::place) decides what becomes of an existing folder. Only a process killed while writing
//! leaves its hidden folder (`.NAME.partial-PID-N`) behind, which is safe to delete.

use crate::reader::{SEEDS, seeds_text};
use sim_model::kernel::encode;
use sim_model::kernel::threads::in_parallel;
use sim_model::records::record::RunRecord;
use sim_report::analysis::Analysis;
use sim_report::error::OutputError;
use sim_report::figures::{self, Figure};
use sim_report::place::{Earlier, FolderContents, Placed, Staging, check_place, io_error, sync_folder};
use sim_report::report::section::Section;
use sim_report::report::{self, Report, ReportMeta};
use sim_report::{checksums, json, tables};
use sim_scenario::written;
use std::fs;
use std::io::{self, BufWriter, Write};
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// Options for writing a result folder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WriteOptions {
    /// Whether to replace an existing result folder. One with added or edited files moves to `NAME-2` instead of being deleted.
    pub overwrite: bool,
    /// Simulates a full disk after this many bytes in total.
    pub limit_bytes: Option<u64>,
}

/// Checks, before a long run, that a result folder could be written at `dir`. Leaves nothing behind.
///
/// # Errors
/// As [`write_results`]: the path is occupied or not writable.
pub fn check_destination(dir: &Path, options: &WriteOptions) -> Result<(), OutputError> {
    check_place(dir, if options.overwrite { Earlier::Replace } else { Earlier::Refuse })
}

/// Writes a result folder at `dir`; missing parents are created.
///
/// # Errors
/// There is no run, the path is occupied, or writing failed. No partial output remains.
pub fn write_results(
    dir: &Path,
    records: &[RunRecord],
    analysis: &Analysis,
    meta: &ReportMeta,
    options: &WriteOptions,
) -> Result<(), OutputError> {
    write_report(dir, records, analysis, &meta.clone().into(), options)
}

/// Writes a result folder with the additional text of a [`Report`].
///
/// # Errors
/// As [`write_results`].
pub fn write_report(
    dir: &Path,
    records: &[RunRecord],
    analysis: &Analysis,
    report: &Report,
    options: &WriteOptions,
) -> Result<(), OutputError> {
    let earlier = if options.overwrite { Earlier::Replace } else { Earlier::Refuse };
    let mut staging = staged(dir, earlier, records, analysis, report, options.limit_bytes)?;
    staging.publish(earlier).map(drop)
}

/// Writes a result folder at `dir`. If that path became occupied during the run, it writes a sibling folder, so a finished run
/// is never lost.
///
/// # Errors
/// There is no run, or writing failed. No partial output remains.
pub fn place_results(
    dir: &Path,
    records: &[RunRecord],
    analysis: &Analysis,
    report: &Report,
    earlier: Earlier,
) -> Result<Placed, OutputError> {
    staged(dir, Earlier::Keep, records, analysis, report, None)?.place(earlier)
}

/// The text of `report.html`.
pub fn html(records: &[RunRecord], analysis: &Analysis, meta: &ReportMeta, figures: &[Figure]) -> String {
    report::page(records, analysis, &meta.clone().into(), figures, written::file)
}

/// Writes all files to a staging folder.
fn staged(
    dir: &Path,
    earlier: Earlier,
    records: &[RunRecord],
    analysis: &Analysis,
    report: &Report,
    limit_bytes: Option<u64>,
) -> Result<Staging<'static>, OutputError> {
    if records.is_empty() {
        return Err(OutputError::NoRuns { path: dir.to_owned() });
    }
    let mut staging = Staging::new(dir, FolderContents::Results, earlier)?;
    // Errors name the requested path, not the hidden one.
    fill(staging.path(), records, analysis, report, limit_bytes)
        .map_err(|e| e.moved(staging.path(), staging.dir()))?;
    // Only the manifest has the models and the version, and it differs between hosts.
    let models: Vec<_> = records.iter().map(|record| &record.model).collect();
    let models_json =
        encode::json(&models).map_err(|source| OutputError::Json { path: dir.to_owned(), source })?;
    staging.seal([checksums::of_bytes(models_json.as_bytes()), report.meta.version.clone()].into())?;
    Ok(staging)
}

/// Writes everything into an empty folder, the manifest last.
fn fill(
    dir: &Path,
    records: &[RunRecord],
    analysis: &Analysis,
    report: &Report,
    limit_bytes: Option<u64>,
) -> Result<(), OutputError> {
    let meta = &report.meta;
    let left = AtomicU64::new(limit_bytes.unwrap_or(u64::MAX));
    let (tables, figures): (Vec<_>, _) = (tables::all().collect(), OnceLock::new());
    // The first job draws the figures, and each of the others writes a table.
    let job = |index: usize| {
        let Some(table) = index.checked_sub(1).map(|index| &tables[index]) else {
            figures.get_or_init(|| figures::about(records, &analysis.table));
            return Ok(());
        };
        let path = dir.join(table.file);
        let mut file = Output::create(&path, &left)?;
        (table.write)(records, &mut file).map_err(|e| OutputError::table(path.clone(), e))?;
        file.finish(&path)
    };
    let threads = report.threads.unwrap_or(NonZeroUsize::MIN);
    in_parallel(1 + tables.len(), threads, job).into_iter().collect::<Result<(), _>>()?;
    let figures = figures.into_inner().unwrap_or_default();
    let plots = dir.join("plots");
    fs::create_dir(&plots).map_err(io_error("create", &plots))?;
    for (name, text) in figures.iter().flat_map(|figure| Section::from(figure).files(report.plain_plots)) {
        write_file(&plots.join(name), &text, &left)?;
    }
    let as_json = |name: &str, text: serde_json::Result<String>| {
        text.map_err(|source| OutputError::Json { path: dir.join(name), source })
    };
    let shown =
        figures::chosen(records, &analysis.table, &figures).iter().map(|figure| figure.name).collect();
    let summary =
        as_json("summary.json", json::marked_summary(analysis, meta, report.partial.as_deref(), shown))?;
    let manifest = as_json("manifest.json", json::marked_manifest(records, meta, report.partial.as_deref()))?;
    let html = report::page(records, analysis, report, &figures, written::file);
    for (name, text) in [
        ("SCHEMA.md", &tables::schema_markdown()),
        ("report.html", &html),
        ("summary.json", &summary),
        (SEEDS, &as_json(SEEDS, seeds_text(&analysis.runs))?),
        ("manifest.json", &manifest),
    ] {
        write_file(&dir.join(name), text, &left)?;
    }
    sync_folder(&plots);
    sync_folder(dir);
    Ok(())
}

/// A buffered file that charges its bytes to the remaining budget.
struct Output<'a> {
    file: BufWriter<fs::File>,
    left: &'a AtomicU64,
}

impl<'a> Output<'a> {
    fn create(path: &Path, left: &'a AtomicU64) -> Result<Self, OutputError> {
        let file = fs::File::create_new(path).map_err(io_error("create", path))?;
        Ok(Self { file: BufWriter::with_capacity(1 << 16, file), left })
    }

    /// Flushes and syncs.
    fn finish(self, path: &Path) -> Result<(), OutputError> {
        let file = self.file.into_inner().map_err(|e| e.into_error()).map_err(io_error("write", path))?;
        file.sync_all().map_err(io_error("write", path))
    }
}

impl Write for Output<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.left
            .try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(bytes.len() as u64))
            .map_err(|_| io::ErrorKind::StorageFull)?;
        self.file.write_all(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

fn write_file(path: &Path, text: &str, left: &AtomicU64) -> Result<(), OutputError> {
    let mut file = Output::create(path, left)?;
    file.write_all(text.as_bytes()).map_err(io_error("write", path))?;
    file.finish(path)
}
