//! `tandem completions` and `tandem man`, made from the definitions of the options.

use super::output::{Output, write};
use clap_complete::Shell;
use serde_json::json;
use std::path::Path;
use std::process::ExitCode;
use tandem_common::Result;
use tandem_common::env::fs;

/// Prints the completion script of a shell.
pub(crate) fn completions(shell: Shell, output: Output) -> ExitCode {
    let mut script = Vec::new();
    clap_complete::generate(
        shell,
        &mut super::examples::command(),
        "tandem",
        &mut script,
    );
    print("script", &script, output);
    ExitCode::SUCCESS
}

/// Writes a page for each command into `folder`, or prints the first page.
pub(crate) fn man(folder: Option<&Path>, output: Output) -> Result<ExitCode> {
    let command = super::examples::command();
    let Some(folder) = folder else {
        let mut page = Vec::new();
        clap_mangen::Man::new(command.disable_help_subcommand(true)).render(&mut page)?;
        print("page", &page, output);
        return Ok(ExitCode::SUCCESS);
    };
    fs::create_folders(folder)?;
    clap_mangen::generate_to(command, folder)?;
    let folder = folder.display().to_string();
    output.print_line(
        &json!({"folder": folder}),
        &format!("the manual pages are in {folder}"),
    );
    Ok(ExitCode::SUCCESS)
}

fn print(key: &str, text: &[u8], output: Output) {
    match output {
        Output::Text => _ = write(text),
        Output::Json => super::output::print_json(&json!({key: String::from_utf8_lossy(text)})),
    }
}
