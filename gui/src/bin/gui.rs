//! The GUI under its original name.

fn main() -> std::process::ExitCode {
    gui::main()
}
