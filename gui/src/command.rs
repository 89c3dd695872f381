//! The single list of actions, from which menus, shortcuts and the command palette are built.

use crate::files::variation::Setting;
use eframe::egui::{Context, Key, KeyboardShortcut, Modifiers};

/// What fills the window.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Page {
    /// A metric over two inputs.
    Map,
    /// The shipped questions.
    Start,
    /// The form and its experiments.
    Experiments,
    /// The panels of the running simulation.
    #[default]
    Live,
    /// The answer of a run, or another folder of results.
    Results,
}

impl Page {
    /// In the order of the menu bar.
    pub const ALL: [Self; 5] = [Self::Map, Self::Start, Self::Experiments, Self::Live, Self::Results];

    /// Its name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Map => "Explore",
            Self::Start => "Questions",
            Self::Experiments => "Experiments",
            Self::Live => "Live run",
            Self::Results => "Results",
        }
    }
}

/// An action that has a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Command {
    /// Start a new scenario.
    New,
    /// Choose a file.
    Open,
    /// Open the recent file at this index.
    OpenRecent(u8),
    /// Open the shipped scenario at this index.
    OpenShipped(u8),
    /// The same, in the form.
    Ask(u8),
    /// The same, run for its answer.
    AnswerShipped(u8),
    /// Run the open scenario for its answer.
    Answer,
    /// Double a setting of the chosen fleet, or halve it.
    Vary(Setting, bool),
    /// Turn those changes into an arm.
    KeepAsArm,
    /// Revert them.
    DropVariation,
    /// Loop the shown block slowly.
    ReplayBlock,
    /// End the loop and the zoom.
    WholeTimeline,
    /// Open the map of the main study.
    Home,
    /// Show the result of the entry at this position in the history.
    ShowEntry(usize),
    /// Compare that run with the one before it.
    CompareEntry(usize),
    /// Start it again, with the runs that it has finished.
    ResumeEntry(usize),
    /// Remove it from the history. Its files stay.
    ForgetEntry(usize),
    /// Switch to a page.
    Show(Page),
    /// Save the text, interventions included.
    Save,
    /// Save it under another name.
    SaveAs,
    /// Copy a link that contains it.
    CopyLink,
    /// Revert to the saved text.
    Revert,
    /// Run the text in the editor.
    RunText,
    /// Play or pause.
    PlayPause,
    /// Play, or speed up if playing.
    PlayFaster,
    /// Pause.
    Pause,
    /// Go to the previous block.
    BlockBack,
    /// Go to the next block.
    BlockForward,
    /// Step one event.
    EventForward,
    /// Twice the speed.
    Faster,
    /// Half the speed.
    Slower,
    /// Run in real time.
    RealTime,
    /// No limit on speed.
    FullSpeed,
    /// Back to the start.
    ToStart,
    /// Cancel the work in progress.
    Cancel,
    /// Open result folders.
    Results,
    /// Choose runs to see side by side.
    Compare,
    /// Back to one run.
    EndComparison,
    /// Find where an arm diverges from the baseline.
    FirstDifference,
    /// Undo the last intervention.
    Undo,
    /// Redo it.
    Redo,
    /// Restart the scenario.
    Restart,
    /// Save a screenshot.
    ExportPicture,
    /// Export the drawings and numbers of all panels.
    ExportAll,
    /// Toggle the numbers beside all plots.
    Numbers,
    /// Find a command.
    Palette,
    /// List all shortcuts.
    Shortcuts,
    /// Edit the scenario's text.
    Editor,
    /// Show or hide the panel at this index in the registry.
    TogglePanel(u8),
    /// Show the newest block.
    FollowNewest,
    /// Clear the selection.
    ClearSelection,
    /// Toggle the theme.
    ToggleTheme,
    /// Larger text.
    LargerText,
    /// Smaller text.
    SmallerText,
    /// Reset the text size.
    NormalText,
    /// Reset the layout.
    ResetLayout,
    /// Close the window.
    Quit,
}

/// The menu of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Menu {
    /// Files.
    File,
    /// Interventions and selection.
    Edit,
    /// Time.
    Run,
    /// Appearance.
    View,
}

impl Menu {
    /// In the order of the menu bar.
    pub const ALL: [Self; 4] = [Self::File, Self::Edit, Self::Run, Self::View];

    /// Its name.
    pub fn name(self) -> &'static str {
        match self {
            Self::File => "File",
            Self::Edit => "Edit",
            Self::Run => "Run",
            Self::View => "View",
        }
    }
}

/// A command's metadata.
pub struct Info {
    /// Its name, as menus and palette show it.
    pub name: &'static str,
    /// Its menu.
    pub menu: Menu,
    /// Its keys; the first is shown.
    pub keys: &'static [KeyboardShortcut],
}

const fn key(key: Key) -> KeyboardShortcut {
    KeyboardShortcut::new(Modifiers::NONE, key)
}

const fn shift(key: Key) -> KeyboardShortcut {
    KeyboardShortcut::new(Modifiers::SHIFT, key)
}

const fn command(key: Key) -> KeyboardShortcut {
    KeyboardShortcut::new(Modifiers::COMMAND, key)
}

const fn command_shift(key: Key) -> KeyboardShortcut {
    KeyboardShortcut::new(Modifiers::COMMAND.plus(Modifiers::SHIFT), key)
}

impl Command {
    /// All static commands, in menu order. The app adds the others.
    pub const ALL: [Self; 51] = [
        Self::New,
        Self::Open,
        Self::Home,
        Self::Save,
        Self::SaveAs,
        Self::CopyLink,
        Self::Revert,
        Self::RunText,
        Self::Restart,
        Self::Results,
        Self::ExportPicture,
        Self::ExportAll,
        Self::Quit,
        Self::Undo,
        Self::Redo,
        Self::FollowNewest,
        Self::ClearSelection,
        Self::KeepAsArm,
        Self::DropVariation,
        Self::Answer,
        Self::PlayPause,
        Self::PlayFaster,
        Self::Pause,
        Self::BlockForward,
        Self::BlockBack,
        Self::EventForward,
        Self::Faster,
        Self::Slower,
        Self::RealTime,
        Self::FullSpeed,
        Self::ToStart,
        Self::ReplayBlock,
        Self::WholeTimeline,
        Self::Cancel,
        Self::Compare,
        Self::FirstDifference,
        Self::EndComparison,
        Self::Show(Page::Map),
        Self::Show(Page::Start),
        Self::Show(Page::Experiments),
        Self::Show(Page::Live),
        Self::Show(Page::Results),
        Self::Palette,
        Self::Shortcuts,
        Self::Editor,
        Self::Numbers,
        Self::ToggleTheme,
        Self::LargerText,
        Self::SmallerText,
        Self::NormalText,
        Self::ResetLayout,
    ];

    /// Name, menu, keys.
    pub fn info(self) -> Info {
        use Menu::{Edit, File, Run, View};
        let (name, menu, keys): (_, _, &'static [KeyboardShortcut]) = match self {
            Self::New => ("New scenario", File, const { &[command(Key::N)] }),
            Self::Open => ("Open...", File, const { &[command(Key::O)] }),
            Self::OpenRecent(_) => ("Open recent", File, const { &[] }),
            Self::OpenShipped(_) => ("Shipped scenarios", File, const { &[] }),
            Self::Ask(_) => ("Open a question", File, const { &[] }),
            Self::AnswerShipped(_) => ("Run a question", File, const { &[] }),
            Self::Answer => ("Run for the answer", Run, const { &[command_shift(Key::Enter)] }),
            Self::Vary(..) => ("Change a setting of the rollups", Edit, const { &[] }),
            Self::KeepAsArm => ("Add as an arm", Edit, const { &[] }),
            Self::DropVariation => ("Take back", Edit, const { &[] }),
            Self::ReplayBlock => ("Replay this block slowly", Run, const { &[key(Key::R)] }),
            Self::WholeTimeline => ("End loop and zoom", Run, const { &[key(Key::W)] }),
            Self::Show(Page::Results) => ("Show the results", View, const { &[command(Key::Num5)] }),
            Self::ShowEntry(_) | Self::CompareEntry(_) | Self::ResumeEntry(_) | Self::ForgetEntry(_) => {
                ("Use an entry of the history", File, const { &[] })
            }
            Self::Home => ("Open the map of rollups", File, const { &[] }),
            Self::Show(Page::Map) => ("Show the map", View, const { &[command(Key::Num1)] }),
            Self::Show(Page::Start) => ("Show the questions", View, const { &[command(Key::Num2)] }),
            Self::Show(Page::Experiments) => ("Show the experiments", View, const { &[command(Key::Num3)] }),
            Self::Show(Page::Live) => ("Show the live run", View, const { &[command(Key::Num4)] }),
            Self::Save => ("Save", File, const { &[command(Key::S)] }),
            Self::SaveAs => ("Save as...", File, const { &[command_shift(Key::S)] }),
            Self::CopyLink => ("Copy a link to the scenario", File, const { &[] }),
            Self::Revert => ("Revert to the saved file", File, const { &[] }),
            Self::RunText => ("Run the edited text", File, const { &[command(Key::Enter)] }),
            Self::Restart => ("Restart the run", File, const { &[command(Key::R)] }),
            Self::ExportPicture => ("Save a screenshot (PNG)", File, const { &[command_shift(Key::E)] }),
            Self::ExportAll => ("Save all plots (SVG and CSV)", File, const { &[command_shift(Key::A)] }),
            Self::Numbers => ("Show the data of all plots", View, const { &[key(Key::T)] }),
            Self::Quit => ("Quit", File, const { &[command(Key::Q)] }),
            Self::Undo => ("Undo", Edit, const { &[command(Key::Z)] }),
            Self::Redo => ("Redo", Edit, const { &[command_shift(Key::Z), command(Key::Y)] }),
            Self::FollowNewest => ("Follow the newest block", Edit, const { &[key(Key::N)] }),
            Self::ClearSelection => ("Clear the selection", Edit, const { &[key(Key::Escape)] }),
            Self::PlayPause => ("Play or pause", Run, const { &[key(Key::Space)] }),
            Self::PlayFaster => ("Play, then faster", Run, const { &[key(Key::L)] }),
            Self::Pause => ("Pause", Run, const { &[key(Key::K)] }),
            Self::BlockForward => ("Next block", Run, const { &[key(Key::ArrowRight)] }),
            Self::BlockBack => ("Previous block", Run, const { &[key(Key::ArrowLeft), key(Key::J)] }),
            Self::EventForward => ("Next event", Run, const { &[shift(Key::ArrowRight)] }),
            Self::Faster => ("Faster", Run, const { &[key(Key::ArrowUp)] }),
            Self::Slower => ("Slower", Run, const { &[key(Key::ArrowDown)] }),
            Self::RealTime => ("Real time", Run, const { &[key(Key::Num1)] }),
            Self::FullSpeed => ("Full speed", Run, const { &[key(Key::Num0)] }),
            Self::ToStart => ("Go to the start", Run, const { &[key(Key::Home)] }),
            Self::Cancel => ("Cancel", Run, const { &[command(Key::Period)] }),
            Self::Results => ("Open results...", File, const { &[command_shift(Key::O)] }),
            Self::Compare => ("Compare runs", Run, const { &[command(Key::D)] }),
            Self::FirstDifference => ("Find the first difference", Run, const { &[command_shift(Key::D)] }),
            Self::EndComparison => ("End the comparison", Run, const { &[] }),
            Self::Palette => ("Find a command", View, const { &[command(Key::K), command_shift(Key::P)] }),
            Self::Shortcuts => {
                ("Keyboard shortcuts", View, const { &[key(Key::F1), key(Key::Questionmark)] })
            }
            Self::Editor => ("Edit the scenario", View, const { &[command(Key::E)] }),
            Self::TogglePanel(_) => ("Panel", View, const { &[] }),
            Self::ToggleTheme => ("Switch between dark and light", View, const { &[command_shift(Key::L)] }),
            Self::LargerText => ("Larger text", View, const { &[command(Key::Plus), command(Key::Equals)] }),
            Self::SmallerText => ("Smaller text", View, const { &[command(Key::Minus)] }),
            Self::NormalText => ("Normal text size", View, const { &[command(Key::Num0)] }),
            Self::ResetLayout => ("Reset the layout", View, const { &[] }),
        };
        Info { name, menu, keys }
    }

    /// Commands whose keys were pressed. While the user types, plain keys are ignored, and undo and
    /// redo apply to the text. All keys are ignored while a question is open.
    pub fn pressed(context: &Context, without_plain_keys: bool) -> Vec<Self> {
        let typing = context.egui_wants_keyboard_input();
        let writing = context.text_edit_focused();
        let mut pressed = Vec::new();
        if context.memory(|m| m.top_modal_layer().is_some()) {
            return pressed;
        }
        context.input_mut(|input| {
            // Keys with more modifiers first: `consume_shortcut` accepts extra ones.
            let mut all: Vec<(usize, Self, &KeyboardShortcut)> =
                Self::ALL.iter().flat_map(|c| c.info().keys.iter().map(|k| (modifiers(k), *c, k))).collect();
            all.sort_by_key(|(count, ..)| std::cmp::Reverse(*count));
            for (count, command, shortcut) in all {
                let of_text = writing && matches!(command, Self::Undo | Self::Redo);
                // Function keys type no text.
                let plain = count == 0 && shortcut.logical_key != Key::F1;
                if !(plain && (typing || without_plain_keys) || of_text) && input.consume_shortcut(shortcut) {
                    pressed.push(command);
                }
            }
        });
        pressed
    }

    /// Its first shortcut as text; empty without one.
    pub fn keys_text(self, context: &Context) -> String {
        self.info().keys.first().map(|k| context.format_shortcut(k)).unwrap_or_default()
    }
}

fn modifiers(shortcut: &KeyboardShortcut) -> usize {
    let m = shortcut.modifiers;
    [m.alt, m.ctrl, m.shift, m.mac_cmd, m.command].into_iter().filter(|on| *on).count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn every_command_is_listed_once_and_no_two_share_keys() {
        let listed: BTreeSet<Command> = Command::ALL.into_iter().collect();
        assert_eq!(listed.len(), Command::ALL.len());
        let keys: Vec<String> =
            Command::ALL.iter().flat_map(|c| c.info().keys).map(|k| format!("{k:?}")).collect();
        let different: BTreeSet<&String> = keys.iter().collect();
        assert_eq!(different.len(), keys.len());
        let names: BTreeSet<&str> = Command::ALL.iter().map(|c| c.info().name).collect();
        assert_eq!(names.len(), Command::ALL.len());
    }
}
