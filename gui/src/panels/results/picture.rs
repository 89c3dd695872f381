//! A figure of a report on the screen. It is drawn from its SVG on another thread.

use crate::job::Job;
use crate::results::Figure;
use eframe::egui::{ColorImage, FontDefinitions, FontFamily, Image, TextureHandle, TextureOptions, Ui};
use resvg::{tiny_skia, usvg};

/// Pixels per unit of the SVG, and the maximum side that every graphics card supports, pixels.
const SCALE: f32 = 2.0;
const SIDE_MAX: f32 = 2_048.0;
/// Points per unit of the SVG, at most.
const SHOWN: f32 = 1.2;

enum State {
    Drawing(Job<ColorImage>),
    Drawn(TextureHandle),
    Failed(String),
}

/// The figure that was shown last, with its SVG.
#[derive(Default)]
pub struct Picture(Option<(String, State)>);

impl Picture {
    /// Shows a figure.
    pub fn show(&mut self, ui: &mut Ui, figure: &Figure) {
        let svg = figure.svg.as_str();
        self.0.take_if(|(shown, _)| shown != svg);
        let (_, state) = self.0.get_or_insert_with(|| {
            let (context, text) = (ui.ctx().clone(), svg.to_owned());
            (
                svg.to_owned(),
                State::Drawing(Job::start(
                    "figure",
                    move || context.request_repaint(),
                    move || render(&text),
                )),
            )
        });
        if let State::Drawing(job) = state
            && let Some(drawn) = job.poll()
        {
            *state = drawn.map_or_else(State::Failed, |image| {
                State::Drawn(ui.ctx().load_texture("figure", image, TextureOptions::LINEAR))
            });
        }
        match state {
            State::Drawing(_) => _ = ui.spinner(),
            State::Drawn(texture) => {
                let width = ui.available_width().min(texture.size_vec2().x * SHOWN / SCALE);
                let image = Image::new(&*texture).max_width(width).corner_radius(4);
                ui.add(image.alt_text(format!("Figure: {}", figure.title)));
            }
            State::Failed(why) => _ = ui.label(format!("This figure cannot be drawn: {why}")),
        }
    }
}

fn render(svg: &str) -> Result<ColorImage, String> {
    let (fonts, mut database) = (FontDefinitions::default(), usvg::fontdb::Database::new());
    // The monospace font has the mathematical signs that the other lacks.
    for family in [FontFamily::Proportional, FontFamily::Monospace] {
        let first = fonts.families.get(&family).and_then(|names| fonts.font_data.get(names.first()?));
        first.into_iter().for_each(|font| database.load_font_data((*font.font).as_ref().to_vec()));
    }
    let family = database.faces().next().and_then(|face| Some(face.families.first()?.0.clone()));
    let family = family.ok_or("there is no font")?;
    // Names can be in any script.
    #[cfg(not(target_family = "wasm"))]
    if svg.chars().any(|letter| letter.is_alphabetic() && !letter.is_ascii()) {
        database.load_system_fonts();
    }
    database.set_sans_serif_family(family);
    let font = &usvg::FontdbResolver::new(|| database);
    let resolvers = usvg::Resolvers { font, ..Default::default() };
    let tree =
        usvg::Tree::from_str(svg, &Default::default(), &resolvers).map_err(|error| error.to_string())?;
    let size = [tree.size().width(), tree.size().height()];
    let scale = SCALE.min(SIDE_MAX / size[0].max(size[1]));
    let [width, height] = size.map(|side| (side * scale) as u32);
    let mut pixels = tiny_skia::Pixmap::new(width, height).ok_or("it is empty")?;
    resvg::render(&tree, tiny_skia::Transform::from_scale(scale, scale), &mut pixels.as_mut());
    Ok(ColorImage::from_rgba_premultiplied([width as usize, height as usize], pixels.data()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_report::plot::canvas::Canvas;

    #[test]
    fn the_text_of_a_figure_is_drawn_without_any_font_of_the_system() {
        let dark = |title: &str| {
            let image = render(&Canvas::new(title, "").finish(8.0, "")).expect("it is an SVG");
            image.pixels.iter().filter(|pixel| pixel.r() < 128 && pixel.a() > 128).count()
        };
        assert!(dark("A title") > dark("") + 100);
    }
}
