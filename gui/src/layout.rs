//! The layout of panels: tiles that can be dragged, stacked and resized, saved between sessions.

use crate::export::Form;
use crate::numbers::Numbers;
use crate::panels::{REGISTRY, Subject, registered};
use crate::theme::{DARK, LIGHT, Tokens, size};
use crate::view::{self, Action, Cx, Panel};
use eframe::egui::containers::menu::MenuButton;
use eframe::egui::{
    Button, Color32, Frame, Id, Margin, Panel as Side, Rect, RichText, Role, Stroke, Style, Ui, Vec2,
    Visuals, WidgetInfo, WidgetText, vec2,
};
use egui_tiles::{
    Behavior, Container, Linear, LinearDir, SimplificationOptions, TabState, Tile, TileId, Tiles, Tree,
    UiResponse,
};
use sim_core::live::scene::Scene;
use sim_core::live::selection::Selection;
use sim_engine::simulation::snapshot::Followed;
use sim_report::metrics::MetricScope;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::replace;

/// Key under which the layout is stored. The number changes when the default does.
pub const KEY: &str = "layout-3";
/// The storage key of the panels that show their numbers.
pub const NUMBERS_KEY: &str = "numbers";

/// In a window that is narrower or lower than this, panels stand side by side in tabs and not above each other, points.
const ROOMY: Vec2 = vec2(1100.0, 700.0);

/// What the panels are arranged for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Mode {
    Chain,
    Rollups,
    Comparison,
}

/// A mode, and whether the window is small.
type Arrangement = (Mode, bool);
/// The arrangement that is saved between sessions.
const STORED: Arrangement = (Mode::Chain, false);

/// Columns of rows of groups of tabs, each with its share. A group lists its panels, separated by spaces.
type Columns = &'static [(f32, &'static [(f32, &'static [(f32, &'static str)])])];

fn default_tree(arrangement: Arrangement) -> Tree<String> {
    let columns: Columns = match arrangement {
        (Mode::Chain, false) => &[
            (0.55, &[(1.0, &[(1.0, "controls")])]),
            (
                2.0,
                &[
                    (1.75, &[(1.0, "map editor")]),
                    (1.0, &[(1.1, "parts"), (1.0, "throughput health"), (1.0, "users")]),
                ],
            ),
            (1.0, &[(1.0, &[(1.0, "crossover")]), (1.0, &[(1.0, "graph tree network inspector")])]),
        ],
        (Mode::Rollups, false) => &[
            (0.62, &[(1.0, &[(1.0, "controls")])]),
            (1.7, &[(1.15, &[(1.0, "map editor")]), (1.0, &[(1.0, "rollups")])]),
            (1.25, &[(1.0, &[(1.0, "venues inspector")])]),
        ],
        (Mode::Comparison, false) => &[
            (2.6, &[(1.7, &[(1.0, "compare")]), (1.0, &[(1.0, "overlay")])]),
            (1.0, &[(1.0, &[(1.0, "differences")]), (1.2, &[(1.0, "inspector graph parts")])]),
        ],
        (Mode::Chain, true) => &[(
            1.0,
            &[(
                1.0,
                &[
                    (2.0, "controls"),
                    (4.7, "map graph tree network crossover health editor"),
                    (3.5, "parts throughput users inspector"),
                ],
            )],
        )],
        (Mode::Rollups, true) => {
            &[(1.0, &[(1.0, &[(2.2, "controls"), (4.2, "map rollups editor"), (3.8, "venues inspector")])])]
        }
        (Mode::Comparison, true) => {
            &[(1.0, &[(1.0, &[(1.7, "compare overlay"), (1.0, "differences inspector graph parts")])])]
        }
    };
    let mut tiles = Tiles::default();
    let root = split(&mut tiles, LinearDir::Horizontal, columns, |tiles, rows| {
        split(tiles, LinearDir::Vertical, rows, |tiles, groups| {
            split(tiles, LinearDir::Horizontal, groups, |tiles, group| {
                let panes = group.split(' ').map(|id| tiles.insert_pane(id.to_owned())).collect();
                tiles.insert_tab_tile(panes)
            })
        })
    });
    Tree::new(Id::unique(("panels", arrangement.0 as u8, arrangement.1)), root, tiles)
}

/// A container of the tiles that `insert` makes of some parts, or the tile of the only part.
fn split<Part: Copy>(
    tiles: &mut Tiles<String>,
    direction: LinearDir,
    parts: &[(f32, Part)],
    insert: impl Fn(&mut Tiles<String>, Part) -> TileId,
) -> TileId {
    let children: Vec<TileId> = parts.iter().map(|(_, part)| insert(tiles, *part)).collect();
    if let [only] = children[..] {
        return only;
    }
    let mut linear = Linear::new(direction, children.clone());
    children.into_iter().zip(parts).for_each(|(child, (share, _))| linear.shares.set_share(child, *share));
    tiles.insert_container(Container::Linear(linear))
}

/// Panels by name; each holds its own state.
pub struct Layout {
    tree: Tree<String>,
    arrangement: Arrangement,
    is_small: bool,
    /// The layouts of the other arrangements.
    others: BTreeMap<Arrangement, Tree<String>>,
    /// The panels that the user has asked for, which are shown even if they are empty.
    asked: BTreeSet<String>,
    panels: BTreeMap<&'static str, Box<dyn Panel>>,
    /// Panels with their numbers beside them.
    with_numbers: BTreeSet<String>,
    numbers: BTreeMap<&'static str, Numbers>,
}

impl Layout {
    /// The default layout, or a stored one; panels that no longer exist are left out.
    pub fn new(stored: Option<Tree<String>>, with_numbers: BTreeSet<String>) -> Self {
        let usable = |tree: &Tree<String>| !tree.is_empty();
        let tree = stored.filter(usable).unwrap_or_else(|| default_tree(STORED));
        let panels = REGISTRY.iter().map(|r| (r.id, (r.make)())).collect();
        Self {
            tree,
            arrangement: STORED,
            is_small: false,
            others: BTreeMap::new(),
            asked: BTreeSet::new(),
            panels,
            with_numbers,
            numbers: BTreeMap::new(),
        }
    }

    /// The panels that show their numbers, for storage.
    pub fn with_numbers(&self) -> &BTreeSet<String> {
        &self.with_numbers
    }

    /// Shows the numbers beside all plots, or hides them if any are shown.
    pub fn toggle_all_numbers(&mut self) {
        if std::mem::take(&mut self.with_numbers).is_empty() {
            self.with_numbers = REGISTRY.iter().filter(|r| r.is_plot).map(|r| r.id.to_owned()).collect();
        }
    }

    /// The files of all panels in the window in one form: names and contents.
    pub fn documents(&self, scene: &Scene, form: Form) -> Vec<(String, Vec<u8>)> {
        let shown = REGISTRY.iter().filter(|r| self.tree.tiles.find_pane(&r.id.to_owned()).is_some());
        let panels = shown.filter_map(|r| self.panels.get(r.id));
        panels.filter_map(|panel| view::document(&**panel, scene, form)).collect()
    }

    /// The state to store.
    pub fn tree(&self) -> &Tree<String> {
        self.others.get(&STORED).unwrap_or(&self.tree)
    }

    /// Restores the default.
    pub fn reset(&mut self) {
        self.tree = default_tree(self.arrangement);
    }

    /// Switches to the layout for the current run, and hides the panels that would stay empty.
    pub fn follow(&mut self, scene: &Scene) {
        let mode = match scene.opened.as_ref().map(|opened| opened.metric.scope) {
            _ if scene.comparison.is_some() => Mode::Comparison,
            Some(MetricScope::Fleet) => Mode::Rollups,
            _ => Mode::Chain,
        };
        let wanted = (mode, self.is_small);
        if wanted != self.arrangement {
            let tree = self.others.remove(&wanted).unwrap_or_else(|| default_tree(wanted));
            self.others.insert(replace(&mut self.arrangement, wanted), replace(&mut self.tree, tree));
        }
        let is_filled = |id: &String| {
            self.asked.contains(id)
                || registered(id).zip(scene.model()).is_none_or(|(panel, model)| panel.subject.is_in(model))
        };
        if let Some(root) = self.tree.root() {
            hide_empty(&mut self.tree.tiles, root, &is_filled);
        }
    }

    /// Panels with their titles, and whether they are in the window.
    pub fn list(&self) -> Vec<(&'static str, &'static str, bool)> {
        let shown = |id: &str| {
            self.tree.tiles.find_pane(&id.to_owned()).is_some_and(|tile| self.tree.tiles.is_visible(tile))
        };
        REGISTRY.iter().map(|r| (r.id, r.title, shown(r.id))).collect()
    }

    /// Shows or hides a panel.
    pub fn toggle(&mut self, id: &str) {
        self.asked.insert(id.to_owned());
        match self.tree.tiles.find_pane(&id.to_owned()) {
            Some(tile) if !self.tree.tiles.is_visible(tile) => {}
            Some(tile) => {
                self.tree.remove_recursively(tile);
            }
            None => {
                let tile = self.tree.tiles.insert_pane(id.to_owned());
                // Where there is most room: with the map, or the maps.
                let large =
                    ["map", "compare"].iter().find_map(|id| self.tree.tiles.find_pane(&(*id).to_owned()));
                let beside = large.filter(|at| *at != tile).and_then(|at| self.tree.tiles.parent_of(at));
                match beside.or(self.tree.root()) {
                    Some(root) => self.tree.move_tile_to_container(tile, root, usize::MAX, false),
                    None => {
                        self.tree =
                            Tree::new(Id::unique("panels"), tile, std::mem::take(&mut self.tree.tiles))
                    }
                }
            }
        }
    }

    /// Shows a panel, and brings it to the front of its tabs.
    pub fn reveal(&mut self, id: &str) {
        if self.tree.tiles.find_pane(&id.to_owned()).is_none() {
            self.toggle(id);
        }
        self.asked.insert(id.to_owned());
        self.tree
            .tiles
            .find_pane(&id.to_owned())
            .into_iter()
            .for_each(|tile| self.tree.tiles.set_visible(tile, true));
        self.tree.make_active(|_, tile| matches!(tile, Tile::Pane(pane) if pane == id));
    }

    /// Draws one panel, outside the tiles.
    pub fn show_alone(&mut self, id: &str, ui: &mut Ui, cx: &Cx<'_>) {
        if let Some(panel) = self.panels.get_mut(id) {
            panel.show(ui, cx);
        }
    }

    /// Draws all panels.
    pub fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        self.is_small = (ui.ctx().content_rect().size() - ROOMY).min_elem() < 0.0;
        self.follow(cx.scene);
        let (panels, with_numbers, numbers) = (&mut self.panels, &mut self.with_numbers, &mut self.numbers);
        let crowded = crowded_tabs(&self.tree.tiles);
        self.tree.ui(&mut Tiled { panels, with_numbers, numbers, crowded, cx }, ui);
    }
}

/// Shows the tiles below one that have a panel with contents, and hides the others. Returns whether this one is shown.
fn hide_empty(tiles: &mut Tiles<String>, tile: TileId, is_filled: &dyn Fn(&String) -> bool) -> bool {
    let is_shown = match tiles.get(tile) {
        Some(Tile::Pane(id)) => is_filled(id),
        Some(Tile::Container(container)) => {
            container.children_vec().into_iter().filter(|child| hide_empty(tiles, *child, is_filled)).count()
                > 0
        }
        None => false,
    };
    tiles.set_visible(tile, is_shown);
    is_shown
}

fn title(tiles: &Tiles<String>, tile: TileId) -> &'static str {
    tiles.get_pane(&tile).and_then(|pane| registered(pane)).map_or("Panels", |r| r.title)
}

/// The tabs of the groups whose titles did not fit beside their buttons in the last frame.
fn crowded_tabs(tiles: &Tiles<String>) -> Vec<TileId> {
    let of_group = |(group, tile): (&TileId, &Tile<String>)| {
        let Tile::Container(Container::Tabs(tabs)) = tile else { return None };
        let widths =
            tabs.children.iter().map(|tab| title(tiles, *tab).len() as f32 * 6.2 + 2.0 * TAB_PADDING);
        (widths.sum::<f32>() + TAB_BUTTONS > tiles.rect(*group)?.width()).then(|| tabs.children.clone())
    };
    tiles.iter().filter_map(of_group).flatten().collect()
}

/// The position of a plot's numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Below,
    Beside,
}

/// Space on either side of a tab's title, and the width of the buttons after the tabs, points.
const TAB_PADDING: f32 = 6.0;
const TAB_BUTTONS: f32 = 72.0;

/// The minimum readable size of a plot, and of a table, points.
const PLOT_MIN: Vec2 = vec2(260.0, 150.0);
const TABLE_MIN: Vec2 = vec2(190.0, 110.0);

/// Where the numbers have room next to a plot in `room`, and how much they take; `None`: only one of them can be read.
fn beside(room: Vec2) -> Option<(Place, f32)> {
    let fits = |room: f32, plot: f32, table: f32| room >= plot + table;
    let below = fits(room.y, PLOT_MIN.y, TABLE_MIN.y) && room.x >= PLOT_MIN.x;
    let wide = fits(room.x, PLOT_MIN.x, TABLE_MIN.x) && room.y >= PLOT_MIN.y.min(TABLE_MIN.y);
    match (below, wide) {
        (true, _) if room.x < 1.1 * room.y => Some((Place::Below, (room.y - PLOT_MIN.y).min(room.y * 0.5))),
        (_, true) => Some((Place::Beside, (room.x - PLOT_MIN.x).min(room.x * 0.5))),
        (true, false) => Some((Place::Below, (room.y - PLOT_MIN.y).min(room.y * 0.5))),
        (false, false) => None,
    }
}

struct Tiled<'a> {
    panels: &'a mut BTreeMap<&'static str, Box<dyn Panel>>,
    with_numbers: &'a mut BTreeSet<String>,
    numbers: &'a mut BTreeMap<&'static str, Numbers>,
    crowded: Vec<TileId>,
    cx: &'a Cx<'a>,
}

/// A number that changes with what the panels show.
fn state_of(scene: &Scene) -> u64 {
    let hasher = |selection: &Selection| {
        let block = selection.block.map_or(0, |b| u64::from(b.slot) << 32 | u64::from(b.proposer));
        let (node, link) = (selection.node.unwrap_or(u32::MAX), selection.link.unwrap_or([u32::MAX; 2]));
        let nodes = selection.nodes.iter().fold(7_u64, |h, n| h.wrapping_mul(31).wrapping_add(u64::from(*n)));
        let followed = match selection.followed {
            None => 0,
            Some(Followed::Tx(tx)) => 1 << 32 | u64::from(tx),
            Some(Followed::Trip(trip)) => 2 << 32 | u64::from(trip),
        };
        let followed = u64::from(selection.fleet) << 40 | followed;
        [block, node.into(), link[0].into(), link[1].into(), nodes, selection.focus as u64, followed]
    };
    let parts = hasher(&scene.selection).into_iter().chain([
        scene.frame.number,
        scene.frame.generation,
        scene.lane() as u64,
        scene.whole().map_or(0, |whole| whole.at_ns),
    ]);
    parts.fold(1469598103934665603, |h, v| (h ^ v).wrapping_mul(1099511628211))
}

impl Tiled<'_> {
    /// A panel's export actions.
    fn export_menu(&mut self, ui: &mut Ui, id: &'static str, title: &str, rect: Option<Rect>) {
        let text = RichText::new("Save").size(10.0).color(self.cx.tokens.faint);
        let (response, _) =
            MenuButton::from_button(Button::new(text).min_size(vec2(22.0, 18.0))).ui(ui, |ui| {
                ui.set_min_width(150.0);
                let Some(panel) = self.panels.get(id) else { return };
                let has_drawing =
                    registered(id).is_some_and(|r| r.is_plot) || panel.drawing(self.cx.scene).is_some();
                for form in Form::ALL.into_iter().filter(|form| *form != Form::Svg || has_drawing) {
                    if !ui.button(form.name()).clicked() {
                        continue;
                    }
                    ui.close();
                    if form == Form::Png {
                        self.cx.ask(Action::Screenshot(format!("{}.png", panel.stem()), rect));
                    } else if let Some(file) = view::document(&**panel, self.cx.scene, form) {
                        self.cx.ask(Action::Export(vec![file]));
                    } else {
                        self.cx.ask(Action::Warning(format!("{title}: there is nothing to save yet")));
                    }
                }
            });
        let name = format!("Export {title}");
        response
            .on_hover_text("Export as PNG, SVG or CSV")
            .widget_info(|| WidgetInfo::labeled(Role::Button, true, name.clone()));
    }
}

impl Behavior<String> for Tiled<'_> {
    fn pane_ui(&mut self, ui: &mut Ui, _: TileId, pane: &mut String) -> UiResponse {
        let frame = Frame::new().fill(self.cx.tokens.panel).inner_margin(Margin::same(size::INSET));
        frame.show(ui, |ui| {
            let Some(panel) = self.panels.get_mut(pane.as_str()) else { return };
            let Some(registration) = registered(pane).filter(|r| self.with_numbers.contains(r.id)) else {
                panel.show(ui, self.cx);
                return;
            };
            let numbers = self.numbers.entry(registration.id).or_default();
            let (scene, tokens, title) = (self.cx.scene, self.cx.tokens, registration.title);
            let id = Id::unique(("numbers of", registration.id));
            let mut draw = |ui: &mut Ui| {
                numbers.show(ui, tokens, title, state_of(scene), || panel.numbers(scene));
            };
            let Some((side, half)) = beside(ui.available_size()) else {
                // No room for both: the numbers take the plot's place.
                draw(ui);
                return;
            };
            let frame = Frame::new().inner_margin(Margin { left: 8, ..Margin::ZERO });
            let side = if side == Place::Below { Side::bottom(id) } else { Side::right(id) };
            side.resizable(true).default_size(half).max_size(half * 1.4).frame(frame).show(ui, draw);
            panel.show(ui, self.cx);
        });
        UiResponse::None
    }

    fn top_bar_right_ui(
        &mut self,
        tiles: &Tiles<String>,
        ui: &mut Ui,
        tile: TileId,
        tabs: &egui_tiles::Tabs,
        _: &mut f32,
    ) {
        let Some(registration) = tabs.active.and_then(|a| tiles.get_pane(&a)).and_then(|p| registered(p))
        else {
            return;
        };
        ui.spacing_mut().button_padding.x = 4.0;
        ui.spacing_mut().item_spacing.x = 2.0;
        ui.add_space(2.0);
        self.export_menu(ui, registration.id, registration.title, tiles.rect(tile));
        let shown = self.with_numbers.contains(registration.id);
        let text = RichText::new("123").size(10.0).color(self.cx.tokens.faint);
        let button = Button::selectable(shown, text).min_size(vec2(26.0, 18.0));
        let response = ui.add(button).on_hover_text("Show this plot's data (T: all plots)");
        let name = format!("Data of {}", registration.title);
        response.widget_info(|| WidgetInfo::selected(Role::Button, true, shown, name.clone()));
        if response.clicked() && !self.with_numbers.remove(registration.id) {
            self.with_numbers.insert(registration.id.to_owned());
        }
    }

    fn tab_title_for_pane(&mut self, pane: &String) -> WidgetText {
        registered(pane).map_or("?", |r| r.title).into()
    }

    fn tab_title_for_tile(&mut self, tiles: &Tiles<String>, tile: TileId) -> WidgetText {
        let is_crowded = self.crowded.contains(&tile);
        let shown = match title(tiles, tile) {
            "Forks and finality" if is_crowded => "Forks",
            "Where the time went" if is_crowded => "Delay",
            "Confirmation times" if is_crowded => "Confirmation",
            "Network or execution?" if is_crowded => "Crossover",
            title => title,
        };
        let subject = tiles.get_pane(&tile).and_then(|pane| registered(pane)).map(|panel| panel.subject);
        let is_of_l1 =
            matches!(subject, Some(Subject::Blocks | Subject::Execution)) && self.cx.scene.has_rollups();
        RichText::new(format!("{}{shown}", if is_of_l1 { "L1: " } else { "" })).size(12.5).into()
    }

    fn tab_title_spacing(&self, _: &Visuals) -> f32 {
        TAB_PADDING
    }

    fn retain_pane(&mut self, pane: &String) -> bool {
        registered(pane).is_some()
    }

    // The View menu hides and shows panels; four tabs side by side have no room for close buttons.
    fn is_tab_closable(&self, _: &Tiles<String>, _: TileId) -> bool {
        false
    }

    fn tab_bar_height(&self, _: &Style) -> f32 {
        26.0
    }

    fn gap_width(&self, _: &Style) -> f32 {
        5.0
    }

    fn min_size(&self) -> f32 {
        110.0
    }

    fn simplification_options(&self) -> SimplificationOptions {
        SimplificationOptions { all_panes_must_have_tabs: true, ..SimplificationOptions::default() }
    }

    fn tab_bar_color(&self, visuals: &Visuals) -> Color32 {
        tokens(visuals).window
    }

    fn tab_bg_color(&self, visuals: &Visuals, _: &Tiles<String>, _: TileId, state: &TabState) -> Color32 {
        if state.active { tokens(visuals).panel } else { Color32::TRANSPARENT }
    }

    fn tab_text_color(&self, visuals: &Visuals, _: &Tiles<String>, _: TileId, state: &TabState) -> Color32 {
        if state.active { tokens(visuals).ink } else { tokens(visuals).faint }
    }

    fn tab_outline_stroke(&self, _: &Visuals, _: &Tiles<String>, _: TileId, _: &TabState) -> Stroke {
        Stroke::NONE
    }

    fn tab_bar_hline_stroke(&self, _: &Visuals) -> Stroke {
        Stroke::NONE
    }

    fn resize_stroke(&self, style: &Style, state: egui_tiles::ResizeState) -> Stroke {
        let tokens = tokens(&style.visuals);
        match state {
            egui_tiles::ResizeState::Idle => Stroke::new(5.0, tokens.window),
            egui_tiles::ResizeState::Hovering => Stroke::new(3.0, tokens.line),
            egui_tiles::ResizeState::Dragging => Stroke::new(3.0, tokens.accent),
        }
    }
}

fn tokens(visuals: &Visuals) -> &'static Tokens {
    if visuals.dark_mode { &DARK } else { &LIGHT }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_stand_where_both_can_be_read_or_take_the_place_of_the_plot() {
        assert_eq!(beside(vec2(700.0, 300.0)), Some((Place::Beside, 350.0)));
        assert_eq!(beside(vec2(500.0, 300.0)).map(|(place, _)| place), Some(Place::Beside));
        assert_eq!(beside(vec2(330.0, 500.0)), Some((Place::Below, 250.0)));
        assert_eq!(beside(vec2(330.0, 180.0)), None);
        for (x, y) in
            (100..900).step_by(37).flat_map(|x| (80..700).step_by(41).map(move |y| (x as f32, y as f32)))
        {
            let (plot, table) = match beside(vec2(x, y)) {
                Some((Place::Beside, half)) => (vec2(x - half, y), vec2(half, y)),
                Some((Place::Below, half)) => (vec2(x, y - half), vec2(x, half)),
                None => continue,
            };
            assert!(plot.x >= PLOT_MIN.x - 0.1 && plot.y >= TABLE_MIN.y, "{x} x {y}: {plot:?}");
            assert!(table.x >= TABLE_MIN.x - 0.1 && table.y >= TABLE_MIN.y - 0.1, "{x} x {y}: {table:?}");
        }
    }
}
