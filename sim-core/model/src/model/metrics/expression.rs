//! Expressions over the columns of a row, parsed and type-checked.
//!
//! `evalexpr` builds the syntax tree. Its evaluator is not used, because it truncates integer division, has no null, and
//! finds type errors only in the rows that reach them.

use super::columns::Columns;
use crate::kernel::expression::{Expression, Operation};
use crate::keys::closest;
use crate::keys::tree::shorten;
use evalexpr::{Node, Operator, Value};

/// The longest expression, in bytes. It bounds the recursion of the parser.
const LENGTH_MAX: usize = 1_000;
/// The most operations that may lie inside one another.
const DEPTH_MAX: usize = 32;
/// The operators and the comma, each before those that it begins with.
const SIGNS: [&str; 15] = ["<=", ">=", "==", "!=", "&&", "||", "<", ">", "+", "-", "*", "/", "%", "!", ","];
const FUNCTIONS: [(&str, Operation); 7] = [
    ("abs", Operation::Abs),
    ("floor", Operation::Floor),
    ("min", Operation::Min),
    ("max", Operation::Max),
    ("if", Operation::If),
    ("is_null", Operation::IsNull),
    ("coalesce", Operation::Coalesce),
];

/// What is wrong with a definition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// What is wrong.
    pub text: String,
    /// What was probably meant.
    pub suggestion: Option<String>,
    /// How to correct it.
    pub help: Option<String>,
}

impl From<String> for Problem {
    fn from(text: String) -> Self {
        Self { text, suggestion: None, help: None }
    }
}

/// The type of a column or an expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    /// A number.
    Number,
    /// A truth value.
    Bool,
    /// A text.
    Text,
}

impl Type {
    fn name(self) -> &'static str {
        match self {
            Self::Number => "a number",
            Self::Bool => "a condition",
            Self::Text => "a text",
        }
    }
}

impl Operation {
    /// The types of its operands and of its result, given the types of the operands that were `found`.
    fn signature(self, actual: &[Type]) -> (Vec<Type>, Type) {
        use Type::{Bool, Number};
        let like = |at: usize| actual.get(at).copied().unwrap_or(Number);
        match self {
            Self::Add | Self::Subtract | Self::Multiply | Self::Divide | Self::Remainder => {
                (vec![Number; 2], Number)
            }
            Self::Min | Self::Max => (vec![Number; 2], Number),
            Self::Negate | Self::Abs | Self::Floor => (vec![Number], Number),
            Self::Less | Self::AtMost | Self::Greater | Self::AtLeast => (vec![Number; 2], Bool),
            Self::Equal | Self::Unequal => (vec![like(0); 2], Bool),
            Self::And | Self::Or => (vec![Bool; 2], Bool),
            Self::Not => (vec![Bool], Bool),
            Self::If => (vec![Bool, like(1), like(1)], like(1)),
            Self::IsNull => (vec![like(0)], Bool),
            Self::Coalesce => (vec![like(0); 2], like(0)),
        }
    }
}

impl Expression {
    /// Parses an expression of the `expected` type, and adds the columns that it reads to `columns`.
    pub fn parse(text: &str, expected: Type, columns: &mut Columns) -> Result<Self, Problem> {
        if text.len() > LENGTH_MAX {
            return Err(format!("the expression is longer than {LENGTH_MAX} characters").into());
        }
        let tree = evalexpr::build_operator_tree(&normalised(text)?).map_err(|error| error.to_string())?;
        let (expression, actual) = Self::checked(&tree, columns, 0)?;
        let help = match (actual, expected) {
            _ if actual == expected => return Ok(expression),
            (Type::Bool, Type::Number) => {
                Some("`statistic: Share` takes a condition, and `if(CONDITION, 1, 0)` is a number")
            }
            (Type::Number, Type::Bool) => {
                Some("compare it, as in `gas_used > 0`; `statistic: Mean` takes a number")
            }
            _ => None,
        };
        let text = format!("found {}, expected {}", actual.name(), expected.name());
        Err(Problem { text, suggestion: None, help: help.map(str::to_owned) })
    }

    fn checked(node: &Node, columns: &mut Columns, depth: usize) -> Result<(Self, Type), Problem> {
        if depth > DEPTH_MAX {
            return Err(too_deep().into());
        }
        let node = without_parentheses(node);
        let (operation, operands) = match (node.operator(), node.children()) {
            (Operator::Const { value }, []) => return Self::constant(value),
            (Operator::VariableIdentifierRead { identifier }, []) => {
                let index = columns.index(identifier).ok_or_else(|| columns.unknown(identifier))?;
                return Ok((Self::Column(index), columns.used[index].kind));
            }
            (Operator::FunctionIdentifier { identifier }, [argument]) => {
                let argument = without_parentheses(argument);
                let is_list = *argument.operator() == Operator::Tuple;
                (
                    function(identifier)?,
                    if is_list { argument.children() } else { std::slice::from_ref(argument) },
                )
            }
            (operator, operands) => (operation(operator)?, operands),
        };
        let operands = operands.iter().map(|operand| Self::checked(operand, columns, depth + 1));
        let (operands, actual): (Vec<Self>, Vec<Type>) = operands.collect::<Result<_, _>>()?;
        let (expected, result) = operation.signature(&actual);
        if actual != expected {
            let listed = |types: &[Type]| {
                types.iter().map(|operand_type| operand_type.name()).collect::<Vec<_>>().join(" and ")
            };
            let name = node.operator().to_string();
            return Err(format!(
                "`{}` takes {}, but is given {}",
                name.trim(),
                listed(&expected),
                listed(&actual)
            )
            .into());
        }
        if matches!(operation, Operation::Divide | Operation::Remainder) && operands[1].value() == Some(0.0) {
            return Err("the expression divides by zero".to_owned().into());
        }
        Ok((Self::Apply(operation, operands), result))
    }

    fn constant(value: &Value) -> Result<(Self, Type), Problem> {
        match value {
            Value::Int(number) => Ok((Self::Number(*number as f64), Type::Number)),
            Value::Float(number) if number.is_finite() => Ok((Self::Number(*number), Type::Number)),
            Value::Boolean(truth) => Ok((Self::Bool(*truth), Type::Bool)),
            Value::String(text) => Ok((Self::Text(text.clone()), Type::Text)),
            _ => Err("a number in the expression is not finite".to_owned().into()),
        }
    }

    /// Its value, if it is plain arithmetic without columns.
    fn value(&self) -> Option<f64> {
        let (operation, operands) = match self {
            Self::Number(number) => return Some(*number),
            Self::Apply(operation, operands) => (operation, operands),
            _ => return None,
        };
        match (operation, &operands.iter().map(Self::value).collect::<Option<Vec<f64>>>()?[..]) {
            (Operation::Add, [a, b]) => Some(a + b),
            (Operation::Subtract, [a, b]) => Some(a - b),
            (Operation::Multiply, [a, b]) => Some(a * b),
            (Operation::Divide, [a, b]) => Some(a / b),
            (Operation::Negate, [a]) => Some(-a),
            _ => None,
        }
    }

    /// The unit of the columns that it is made of, unless it multiplies or divides them.
    pub fn unit(&self, columns: &Columns) -> Option<&'static str> {
        match self {
            Self::Column(index) => Some(columns.used[*index].unit).filter(|unit| *unit != "-"),
            Self::Apply(Operation::Multiply | Operation::Divide, _) => None,
            Self::Apply(Operation::If, operands) => {
                operands[1..].iter().find_map(|operand| operand.unit(columns))
            }
            Self::Apply(_, operands) => operands.iter().find_map(|operand| operand.unit(columns)),
            _ => None,
        }
    }

    /// Whether it reads a column with an index that `is_wanted`.
    pub fn reads(&self, is_wanted: &dyn Fn(usize) -> bool) -> bool {
        match self {
            Self::Column(index) => is_wanted(*index),
            Self::Apply(_, operands) => operands.iter().any(|operand| operand.reads(is_wanted)),
            _ => false,
        }
    }

    /// The columns that it compares with a literal text, each with that text.
    pub fn compared_texts(&self) -> Vec<(usize, &str)> {
        let Self::Apply(operation, operands) = self else { return Vec::new() };
        match (operation, &operands[..]) {
            (
                Operation::Equal | Operation::Unequal,
                [Self::Column(index), Self::Text(text)] | [Self::Text(text), Self::Column(index)],
            ) => vec![(*index, text)],
            _ => operands.iter().flat_map(Self::compared_texts).collect(),
        }
    }
}

fn too_deep() -> String {
    format!("the expression is nested more than {DEPTH_MAX} levels deep")
}

fn without_parentheses(mut node: &Node) -> &Node {
    while let (Operator::RootNode, [inner]) = (node.operator(), node.children()) {
        node = inner;
    }
    node
}

fn function(name: &str) -> Result<Operation, Problem> {
    let function = FUNCTIONS.iter().find(|(known, _)| *known == name);
    function.map(|(_, operation)| *operation).ok_or_else(|| {
        let names = FUNCTIONS.map(|(known, _)| known.to_owned());
        Problem {
            text: format!("there is no function `{}`", shorten(name)),
            suggestion: closest(name, &names),
            help: Some(format!("the functions are {}", names.join(", "))),
        }
    })
}

fn operation(operator: &Operator) -> Result<Operation, String> {
    Ok(match operator {
        Operator::Add => Operation::Add,
        Operator::Sub => Operation::Subtract,
        Operator::Mul => Operation::Multiply,
        Operator::Div => Operation::Divide,
        Operator::Mod => Operation::Remainder,
        Operator::Neg => Operation::Negate,
        Operator::Lt => Operation::Less,
        Operator::Leq => Operation::AtMost,
        Operator::Gt => Operation::Greater,
        Operator::Geq => Operation::AtLeast,
        Operator::Eq => Operation::Equal,
        Operator::Neq => Operation::Unequal,
        Operator::And => Operation::And,
        Operator::Or => Operation::Or,
        Operator::Not => Operation::Not,
        // `normalised` lets no other operator through.
        _ => return Err("a comma can only separate the arguments of a function".to_owned()),
    })
}

/// The text as the parser takes it: texts in double quotes, and numbers without `_`. Operands and operators must alternate,
/// because the parser would accept `+ 1 2`, and would read `a // b` as `a` and a comment.
fn normalised(text: &str) -> Result<String, String> {
    let is_of_word = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '.';
    let (mut normal, mut rest) = (String::new(), text.trim());
    let (mut follows_operand, mut follows_name, mut open) = (false, false, 0);
    while let Some(first) = rest.chars().next() {
        let unexpected = |expected: &str| Err(format!("expected {expected} at `{}`", shorten(rest)));
        let sign = SIGNS.into_iter().find(|sign| rest.starts_with(sign));
        let length = match (first, sign) {
            ('(', _) if !follows_operand || follows_name => 1,
            (')', _) if follows_operand && open > 0 => 1,
            (_, Some(sign)) if if follows_operand { sign != "!" } else { sign == "!" || sign == "-" } => {
                sign.len()
            }
            _ if follows_operand => return unexpected("an operator such as `*`, `==` or `&&`"),
            ('\'' | '"', _) => 2 + rest[1..].find(first).ok_or("a text lacks its closing quote")?,
            _ if is_of_word(first) => rest.find(|c| !is_of_word(c)).unwrap_or(rest.len()),
            _ => return unexpected("a column, a number or a text"),
        };
        let (token, after) = rest.split_at(length);
        match first {
            '\'' | '"' => {
                let escaped = token[1..length - 1].replace('\\', "\\\\").replace('"', "\\\"");
                normal += &format!("\"{escaped}\"");
            }
            '0'..='9' => normal += &token.replace('_', ""),
            _ => normal += token,
        }
        open = open + usize::from(first == '(') - usize::from(first == ')');
        if open > DEPTH_MAX {
            return Err(too_deep());
        }
        (follows_operand, follows_name) = (first != '(' && sign.is_none(), first.is_ascii_alphabetic());
        rest = after.trim_start();
    }
    match (follows_operand, open) {
        (true, 0) => Ok(normal),
        (true, _) => Err("a parenthesis is not closed".to_owned()),
        _ if normal.ends_with('%') => Err("`%` is the remainder; write 95 % as 0.95".to_owned()),
        _ => Err("the expression ends where a column, a number or a text is expected".to_owned()),
    }
}
