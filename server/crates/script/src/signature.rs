//! The Java types of each context's variables and result, for `_script_context`.

use super::contexts::{Access, ScriptContext};
use super::value::Type;

const MAP: &str = "java.util.Map";
const OBJECT: &str = "java.lang.Object";

impl ScriptContext {
    /// The type of the script's result.
    pub fn return_type(&self) -> String {
        if matches!(self.returns, Type::Def) {
            OBJECT.to_owned()
        } else {
            self.returns.to_string()
        }
    }

    /// The name and type of each variable.
    pub fn variable_types(&self) -> Vec<(&'static str, &'static str)> {
        let type_of = |name| match name {
            "_value" => OBJECT,
            "states" => "java.util.List",
            "weight" => "double",
            "values" => "double[]",
            _ => MAP,
        };
        let mut variables: Vec<_> = self
            .variables
            .iter()
            .map(|name| (*name, type_of(*name)))
            .collect();
        variables.push(("params", MAP));
        if self.access >= Access::Fields {
            variables.push(("doc", MAP));
        }
        if self.access >= Access::Score {
            variables.push(("_score", "double"));
        }
        variables
    }
}
