//! Expressions, and their value in one row. `scenario::metrics::expression` parses them.
//!
//! Numbers are `f64`, and only operations that IEEE 754 defines exactly are used, so every machine gets the same bits. A time that
//! is null was never reached, and is infinite. Any other null makes the result null, unless a condition is decided without it.

/// An operator or a function.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// The sum.
    Add,
    /// The difference.
    Subtract,
    /// The product.
    Multiply,
    /// The quotient.
    Divide,
    /// The remainder of a division.
    Remainder,
    /// The negative of a number.
    Negate,
    /// The absolute value.
    Abs,
    /// Rounds down.
    Floor,
    /// The smallest argument.
    Min,
    /// The largest argument.
    Max,
    /// `<`.
    Less,
    /// `<=`.
    AtMost,
    /// `>`.
    Greater,
    /// `>=`.
    AtLeast,
    /// `==`.
    Equal,
    /// `!=`.
    Unequal,
    /// `&&`.
    And,
    /// `||`.
    Or,
    /// `!`.
    Not,
    /// The second argument if the first is true, and otherwise the third.
    If,
    /// Whether its argument has no value.
    IsNull,
    /// The first argument that has a value.
    Coalesce,
}

/// An expression whose operands all have the right number and types.
#[derive(Clone, Debug, PartialEq)]
pub enum Expression {
    /// A constant number.
    Number(f64),
    /// A constant truth value.
    Bool(bool),
    /// A constant text.
    Text(String),
    /// An index into the columns that are used.
    Column(usize),
    /// An operation on its arguments.
    Apply(Operation, Vec<Expression>),
}

/// The value of an expression.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Datum<'a> {
    /// No value, because this column is null.
    Null(&'static str),
    /// A number.
    Number(f64),
    /// A truth value.
    Bool(bool),
    /// A text, which may be null.
    Text(Option<&'a str>),
}

impl Datum<'_> {
    fn is_null(self) -> bool {
        match self {
            Self::Null(_) | Self::Text(None) => true,
            Self::Number(number) => number.is_infinite(),
            _ => false,
        }
    }
}

/// A row.
pub trait Cells<'a>: Copy {
    /// The value in a column.
    fn cell(self, index: usize) -> Datum<'a>;

    /// The row as `is_null` and `coalesce` see it, if that differs.
    fn with_nulls(self) -> Option<Self> {
        None
    }

    /// Whether an expression has no value in this row.
    fn is_null(self, expression: &'a Expression) -> Result<bool, &'static str> {
        Ok(self.with_nulls().unwrap_or(self).evaluate(expression)?.is_null())
    }

    /// An error describes the fault in the expression.
    fn evaluate(self, expression: &'a Expression) -> Result<Datum<'a>, &'static str> {
        let (operation, operands) = match expression {
            Expression::Number(number) => return Ok(Datum::Number(*number)),
            Expression::Bool(truth) => return Ok(Datum::Bool(*truth)),
            Expression::Text(text) => return Ok(Datum::Text(Some(text))),
            Expression::Column(index) => return Ok(self.cell(*index)),
            Expression::Apply(operation, operands) => (*operation, operands),
        };
        let operand = |at: usize| self.evaluate(&operands[at]);
        Ok(match operation {
            Operation::IsNull => Datum::Bool(self.is_null(&operands[0])?),
            // The test for null sees other times here. Elsewhere it reuses the value, or nesting would take exponential time.
            Operation::Coalesce if self.with_nulls().is_some() => {
                operand(usize::from(self.is_null(&operands[0])?))?
            }
            Operation::Coalesce => match operand(0)? {
                first if !first.is_null() => first,
                _ => operand(1)?,
            },
            Operation::If => match operand(0)? {
                Datum::Bool(holds) => operand(if holds { 1 } else { 2 })?,
                null => null,
            },
            Operation::And | Operation::Or => {
                let decisive = Datum::Bool(operation == Operation::Or);
                match operand(0)? {
                    first if first == decisive => first,
                    first @ Datum::Null(_) => {
                        Some(operand(1)?).filter(|second| *second == decisive).unwrap_or(first)
                    }
                    _ => operand(1)?,
                }
            }
            _ if operands.len() == 1 => match (operation, operand(0)?) {
                (Operation::Not, Datum::Bool(truth)) => Datum::Bool(!truth),
                (Operation::Negate, Datum::Number(number)) => Datum::Number(-number),
                (Operation::Abs, Datum::Number(number)) => Datum::Number(number.abs()),
                (Operation::Floor, Datum::Number(number)) => Datum::Number(number.floor()),
                (_, null) => null,
            },
            _ => match (operand(0)?, operand(1)?) {
                (null @ Datum::Null(_), _) | (_, null @ Datum::Null(_)) => null,
                (Datum::Number(a), Datum::Number(b)) => of_numbers(operation, a, b)?,
                (a, b) => Datum::Bool((a == b) == (operation == Operation::Equal)),
            },
        })
    }
}

fn of_numbers(operation: Operation, a: f64, b: f64) -> Result<Datum<'static>, &'static str> {
    use Operation::{AtLeast, AtMost, Equal, Greater, Less, Unequal};
    let number = match operation {
        Less | AtMost | Greater | AtLeast | Equal | Unequal if a.is_infinite() && a == b => {
            return Err("compares two times that were never reached; subtract one from the other");
        }
        Less => return Ok(Datum::Bool(a < b)),
        AtMost => return Ok(Datum::Bool(a <= b)),
        Greater => return Ok(Datum::Bool(a > b)),
        AtLeast => return Ok(Datum::Bool(a >= b)),
        Equal => return Ok(Datum::Bool(a == b)),
        Unequal => return Ok(Datum::Bool(a != b)),
        Operation::Divide | Operation::Remainder if b == 0.0 => return Err("divides by zero"),
        // The time until something that never happens is infinite, whenever it is counted from.
        Operation::Subtract if a.is_infinite() => a,
        Operation::Subtract => a - b,
        Operation::Add => a + b,
        Operation::Multiply => a * b,
        Operation::Divide => a / b,
        Operation::Remainder => a % b,
        Operation::Min => a.min(b),
        _ => a.max(b),
    };
    if number.is_nan() {
        Err("has no result for a time that was never reached")
    } else if number.is_infinite() && a.is_finite() && b.is_finite() {
        Err("gives a number that is too large")
    } else {
        Ok(Datum::Number(number))
    }
}
