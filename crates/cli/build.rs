//! Watches the embedded directories, because `include_dir!` detects changed files but not new ones.

fn main() {
    for dir in ["samples", "templates", "../../packages", "../../sdk", "../../wit"] {
        println!("cargo:rerun-if-changed={dir}");
    }
}
