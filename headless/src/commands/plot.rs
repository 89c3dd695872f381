//! `plot`: a figure of a stored result, and its data.

use crate::failure::Failure;
use crate::new_file;
use crate::task::PlotTask;
use sim_report::report::section::Section;
use std::fs;
use std::io::Write;
use std::path::PathBuf;

pub fn plot(task: &PlotTask, out: &mut dyn Write) -> Result<(), Failure> {
    if let Some(file) =
        task.out.as_ref().filter(|file| file.extension().is_none_or(|end| !end.eq_ignore_ascii_case("svg")))
    {
        return Err(Failure::BadInput(format!(
            "{}: the figure is an SVG file, so its name ends in .svg",
            file.display()
        )));
    }
    let figure = sim_core::plot::plot(&task.folder, &task.choice)
        .map_err(|error| Failure::BadInput(error.to_string()))?;
    let with_data = |svg: PathBuf| [svg.clone(), svg.with_extension("csv")];
    let check_free = |files: &[PathBuf; 2]| files.iter().try_for_each(|file| new_file::check_free(file));
    let files = task.out.clone().map(with_data).unwrap_or_else(|| {
        let (mut files, mut number) = (with_data(format!("{}.svg", figure.name).into()), 1);
        while check_free(&files).is_err() {
            number += 1;
            files = with_data(format!("{}-{number}.svg", figure.name).into());
        }
        files
    });
    if !task.overwrite {
        check_free(&files)?;
    }
    for (file, (_, text)) in files.iter().zip(Section::from(&figure).files(task.plain)) {
        if task.overwrite && file.is_file() {
            fs::write(file, text).map_err(|error| {
                Failure::Failed(format!("{}: cannot be written: {error}", file.display()))
            })?;
        } else {
            new_file::write(file, &text)?;
        }
    }
    Ok(writeln!(out, "{}\nfigure {}\ndata {}", figure.title, files[0].display(), files[1].display())?)
}
