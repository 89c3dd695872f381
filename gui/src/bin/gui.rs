//! The GUI under its first name.

fn main() -> std::process::ExitCode {
    gui::main()
}
