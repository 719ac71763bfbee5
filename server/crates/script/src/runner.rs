//! Runs a compiled script repeatedly.

use super::budget::{self, Budget};
use super::fault::{Fault, Flow};
use super::machine::formula::Number;
use super::machine::{Machine, State};
use super::program::Program;
use super::value::ReadOnly;
use super::{Document, NoDocument, Numbers, Script, Value};
use std::fmt;
use std::sync::Arc;
use tandem_common::{Error, Result};

/// A compiled script with its parameters.
#[derive(Clone)]
pub struct Compiled {
    program: Arc<Program>,
    script: Arc<Script>,
}

impl Compiled {
    pub(crate) fn new(program: Arc<Program>, script: Script) -> Compiled {
        Compiled {
            program,
            script: Arc::new(script),
        }
    }

    /// Whether the script reads `_score`.
    pub fn uses_score(&self) -> bool {
        self.program.uses_score
    }

    /// Makes a runner with its own copy of the parameters.
    pub fn runner(&self) -> Runner {
        Runner {
            compiled: self.clone(),
            state: State::new(&self.program, &self.script.params),
            allocated_bytes: 0,
            unmeasured_bytes: 0,
        }
    }

    #[cold]
    fn failure(&self, fault: Fault) -> Error {
        fault.runtime_error(&self.script, &self.program.statements)
    }
}

impl fmt::Debug for Compiled {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.script.fmt(out)
    }
}

/// Runs a script on one [`Document`] implementation, whose slots it remembers.
#[derive(Debug)]
pub struct Runner {
    compiled: Compiled,
    state: State,
    allocated_bytes: usize,
    /// The bytes allocated since the variables were last measured.
    unmeasured_bytes: usize,
}

impl Runner {
    /// Sets a variable, by its position in [`super::ScriptContext::variables`], for all following
    /// runs.
    pub fn set(&mut self, variable: usize, value: Value) {
        if let Some(slot) = self.state.variables.get_mut(variable) {
            *slot = value;
        }
    }

    /// Sets an entry of `params`.
    pub fn set_param(&mut self, name: &str, value: Value) {
        let _budget = Budget::open();
        // This fails only for a value that is nested too deeply for JSON. The parameter then reads
        // as missing.
        let _ = self.state.params.put(name.into(), value);
    }

    /// Returns the bytes that the last run allocated, including those that it freed again.
    pub fn allocated_bytes(&self) -> usize {
        self.allocated_bytes
    }

    /// Forgets the slots of fields, before a run on another segment.
    pub fn forget_fields(&mut self) {
        self.state.forget_fields();
    }

    /// Runs the script. The result has the type of the context.
    ///
    /// # Errors
    /// A `script_exception`.
    pub fn run(&mut self, document: &mut dyn Document) -> Result<Value> {
        if let Some(number) = self.machine(document).try_run() {
            return Ok(number.value());
        }
        self.execute(document)
            .map_err(|fault| self.compiled.failure(*fault))
    }

    /// Runs a script that returns a number.
    ///
    /// # Errors
    /// A `script_exception`.
    pub fn run_number(&mut self, document: &mut dyn Document) -> Result<f64> {
        if let Some(number) = self.machine(document).try_run().and_then(Number::as_f64) {
            return Ok(number);
        }
        self.execute(document)
            .and_then(|value| value.double())
            .map_err(|fault| self.compiled.failure(*fault))
    }

    /// Computes the results of `count` documents at once, as far as that is faster. A document
    /// without a result here needs [`Self::run_number`], which also reports its error.
    pub fn run_batch(&mut self, document: &mut dyn Document, count: usize) -> Numbers {
        self.machine(document)
            .try_run_batch(count)
            .unwrap_or_else(|| vec![None; count])
    }

    /// Runs a script that returns a boolean.
    ///
    /// # Errors
    /// A `script_exception`.
    pub fn run_bool(&mut self, document: &mut dyn Document) -> Result<bool> {
        if let Some(Value::Bool(flag)) = self.machine(document).try_run().map(Number::value) {
            return Ok(flag);
        }
        self.execute(document)
            .and_then(|value| value.boolean())
            .map_err(|fault| self.compiled.failure(*fault))
    }

    /// Runs a script that returns a boolean and may not change its variables.
    ///
    /// # Errors
    /// A `script_exception`.
    pub fn run_condition(&mut self) -> Result<bool> {
        let _read_only = ReadOnly::begin();
        self.run_bool(&mut NoDocument)
    }

    fn machine<'r>(&'r mut self, document: &'r mut dyn Document) -> Machine<'r> {
        Machine::new(&self.compiled.program, &mut self.state, document)
    }

    fn execute(&mut self, document: &mut dyn Document) -> Flow<Value> {
        if self.unmeasured_bytes > budget::BYTES_MAX / 4 {
            self.measure()?;
        }
        let budget = Budget::open();
        let result = self.machine(document).run();
        self.allocated_bytes = budget.allocated();
        self.unmeasured_bytes = self.unmeasured_bytes.saturating_add(self.allocated_bytes);
        result
    }

    /// Fails if `params` and the variables have accumulated more memory than one run may allocate.
    #[cold]
    fn measure(&mut self) -> Flow<()> {
        let _budget = Budget::open();
        Value::Map(Arc::clone(&self.state.params)).charge()?;
        self.state.variables.iter().try_for_each(Value::charge)?;
        self.unmeasured_bytes = 0;
        Ok(())
    }
}
