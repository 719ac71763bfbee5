//! Translates the options of OpenSearch's `securityadmin.sh`, so that deployment jobs only change
//! the name of the program.

use super::transfer::{Export, Import};
use clap::Parser;
use tandem_common::{Error, Result};

/// The ignored options: those about OpenSearch's security index or its checks before an upload.
/// `-nhnv` is ignored too, so the host name is always verified.
const WITHOUT_EFFECT: [&str; 7] = ["-icl", "-nhnv", "-nrhn", "-arc", "-ff", "-dg", "-rev"];

#[derive(Debug, Parser)]
#[command(name = "tandem security", no_binary_name = true)]
pub(super) enum Translated {
    Import(Import),
    Export(Export),
}

pub(super) fn translate(options: &[String]) -> Result<Translated> {
    let mut verb = "import";
    let mut host = "localhost";
    let mut port = "9200";
    let mut words = Vec::new();
    let mut options = options.iter().map(String::as_str);
    while let Some(option) = options.next() {
        if WITHOUT_EFFECT.contains(&option) || option == "--accept-red-cluster" {
            continue;
        }
        let mut value = || {
            options
                .next()
                .ok_or_else(|| Error::illegal_argument(format!("[{option}] needs a value")))
        };
        match option {
            "-h" | "--hostname" => host = value()?,
            "-p" | "--port" => port = value()?,
            "-cn" | "--clustername" => _ = value()?,
            "-cd" | "--configdir" => words.extend(["--dir", value()?]),
            "-f" | "--file" => words.extend(["--file", value()?]),
            "-t" | "--type" => words.extend(["--type", value()?]),
            "-cacert" => words.extend(["--cacert", value()?]),
            "-cert" => words.extend(["--cert", value()?]),
            "-key" => words.extend(["--key", value()?]),
            "--api-tokens" => words.extend(["--api-tokens", value()?]),
            "-backup" => {
                verb = "export";
                words.extend(["--dir", value()?]);
            }
            _ => {
                return Err(Error::illegal_argument(format!(
                    "the option [{option}] of securityadmin.sh is not supported"
                )));
            }
        }
    }
    let url = format!("https://{host}:{port}");
    if verb == "import" {
        // A deployment job revokes access by removing an entry from its file.
        words.extend(["--replace", "--yes"]);
    }
    let arguments = [verb, "--url", url.as_str()].into_iter().chain(words);
    Translated::try_parse_from(arguments)
        .map_err(|error| Error::illegal_argument(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_command_lines_are_understood() {
        let translated =
            |line: &str| translate(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert!(matches!(
            translated("-cd dir -icl -nhnv -cacert a -cert b -key c -h node -p 9201"),
            Ok(Translated::Import(_))
        ));
        assert!(matches!(
            translated("-f users.yml -t internalusers"),
            Ok(Translated::Import(_))
        ));
        assert!(matches!(
            translated("-backup dir -icl"),
            Ok(Translated::Export(_))
        ));
        assert!(
            ["-cd", "-icl", "-cd dir -ks store.jks"]
                .iter()
                .all(|line| translated(line).is_err())
        );
        assert!(Translated::try_parse_from(["import", "-cd", "dir"]).is_ok());
    }
}
