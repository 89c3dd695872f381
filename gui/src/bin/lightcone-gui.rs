//! The GUI.

fn main() -> std::process::ExitCode {
    gui::main()
}
