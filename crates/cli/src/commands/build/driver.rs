//! Installation instructions that `althing build` prints for a driver: target path and required permissions.

use super::{blocking, here, tools};
use crate::{prelude::*, values::unless_missing};
use althing_client::shell_word;
use althing_packaging::Project;
use althing_protocol::text_of;
use std::{
    fs,
    path::{Path, PathBuf},
};
use toml::Table;

/// The project file that declares the driver's required permissions.
const PERMISSIONS: &str = "permission.toml";

/// Builds a Python plugin into the directory `out`, and returns its path.
pub(in crate::commands) async fn script(project: &Project, out: PathBuf) -> Result<PathBuf> {
    let project = project.clone();
    blocking(move || project.build_script(&tools()?, &out)).await
}

/// Returns the section to add to a node's `permission.toml`, or `None` if the project has no such file.
pub(super) fn permission(project: &Project) -> Result<Option<String>> {
    let path = project.dir().join(PERMISSIONS);
    let Some(bytes) = unless_missing(&path, fs::read(&path))? else { return Ok(None) };
    let file = path.display().to_string();
    let section = section(project.name(), &text_of(&file, &bytes)?);
    section.map(Some).map_err(|reason| Error::invalid(format!("{file}: {reason}")))
}

/// Validates `text` and strips comment lines. Owners copy the result, so it must not grant anything to other plugins.
fn section(name: &str, text: &str) -> Result<String, String> {
    let file: Table = toml::from_str(text).map_err(|error| error.to_string())?;
    let plugins = file.get("plugins").and_then(toml::Value::as_table);
    let is_own = |all: &Table| all.len() == 1 && all.get(name).is_some_and(toml::Value::is_table);
    if file.len() > 1 || !plugins.is_some_and(is_own) {
        return Err(format!(
            "must have only the section [plugins.{name}], because althing.toml calls the driver {name}"
        ));
    }
    // Serializing the table again would print the addresses in decimal.
    let lines = text.lines().map(|line| line.trim().replace('\t', " "));
    let lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    Ok(lines.collect::<Vec<_>>().join("\n"))
}

/// Formats instructions for installing the built driver `file` on the local node.
pub(super) fn advice(context: &Context, name: &str, file: &Path, section: Option<&str>) -> String {
    // Use a placeholder, so that building works without a home directory.
    let data = context.data().unwrap_or_else(|_| "DATA".into());
    let below = |part: &str| printable(&data.join(part).to_string_lossy()).into_owned();
    let file = shell_word(&here(file));
    let folder = shell_word(&below("plugins/"));
    let permissions = below("config/permission.toml");
    let grant = match section {
        Some(section) => {
            let lines = section.lines().map(|line| format!("\n  {}", printable(line)));
            format!(
                "The project's permission.toml asks for this section in {permissions}:{}",
                lines.collect::<String>()
            )
        }
        None => format!("After a denial, `althing plugins allow {name}` grants the hardware."),
    };
    format!(
        "\n\nA running node loads the file from its plugins folder. Either command puts it there:\n  \
         althing plugins install {file}\n  cp {file} {folder}\n\n{grant}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permission_section_keeps_its_original_notation() {
        let text = "\r\n# Why.\r\n[plugins.a-b]\r\n\tallow_i2c = [0x38]\t# the sensor\r\n";
        assert_eq!(section("a-b", text).unwrap(), "[plugins.a-b]\nallow_i2c = [0x38] # the sensor");
    }

    #[test]
    fn a_file_with_other_sections_is_refused() {
        for text in
            ["", "[plugins.b]", "[plugins.a]\n[plugins.b]", "x = 1\n[plugins.a]", "plugins.a = 1"]
        {
            assert!(section("a", text).unwrap_err().contains("[plugins.a]"), "{text}");
        }
        assert!(section("a", "[plugins.a]\nallow_i2c = [0x]").unwrap_err().contains("line 2"));
    }
}
