//! A size or a time that is an expression over a block.

use crate::kernel::expression::{Cells, Datum, Expression};

/// The columns of the table `blocks` that are known as soon as a block is built.
pub(crate) const FACTS: [&str; 10] = [
    "access_list_bytes",
    "size_bytes",
    "transactions",
    "gas_used",
    "gas_limit",
    "slot",
    "scheduled_ns",
    "read_keys",
    "changed_keys",
    "trie_nodes",
];
/// From this position on, only a cost profile that follows the trie has them.
pub const FIRST_OF_TRIE: usize = 7;

/// The values of the [`FACTS`].
pub type Facts = [u64; FACTS.len()];

/// A checked expression.
#[derive(Clone, Debug)]
pub struct Formula {
    /// Its text in the scenario.
    pub text: String,
    /// The parsed expression.
    pub expression: Expression,
    /// By column of the expression: its position in [`FACTS`].
    pub columns: Vec<usize>,
    /// The largest value that makes sense, and its name.
    pub limit: (u64, &'static str),
}

impl<'a> Cells<'a> for (&'a Formula, &'a Facts) {
    fn cell(self, index: usize) -> Datum<'a> {
        Datum::Number(self.1[self.0.columns[index]] as f64)
    }
}

impl Formula {
    /// Its value in bytes or ns, rounded down, or an error message.
    pub fn value(&self, facts: &Facts) -> Result<u64, String> {
        let problem = match (self, facts).evaluate(&self.expression) {
            Ok(Datum::Number(value)) if value < 0.0 => "is negative".to_owned(),
            Ok(Datum::Number(value)) if value > self.limit.0 as f64 => {
                format!("is more than {}", self.limit.1)
            }
            Ok(Datum::Number(value)) => return Ok(value as u64),
            Ok(_) => unreachable!("it is a number, and no fact is null"),
            Err(problem) => problem.to_owned(),
        };
        Err(format!("`{}` {problem}", self.text))
    }
}
