//! Formats shell commands for users to copy.

pub use althing_operations::text::shell_word;
use std::path::Path;

/// Returns a command that starts the node for `data_dir` from any working directory.
pub fn start_command(data_dir: &Path) -> String {
    let dir = std::path::absolute(data_dir).unwrap_or_else(|_| data_dir.to_owned());
    format!("althing --data {} up", shell_word(&dir.to_string_lossy()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printed_paths_are_shell_quoted() {
        assert_eq!(shell_word("/tmp/a-b_1.2"), "/tmp/a-b_1.2");
        assert_eq!(shell_word("my house"), "'my house'");
        assert_eq!(shell_word("it's $HOME"), r"'it'\''s $HOME'");
        assert_eq!(start_command(Path::new("/my house")), "althing --data '/my house' up");
    }
}
