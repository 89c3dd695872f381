use super::*;
use crate::tables::scan::{CellType, Table};
use sim_model::kernel::expression::Expression;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::model::metrics::columns::{ALL, Columns};

/// The value of an expression in a row of `transactions` that used 7 gas and was never final.
fn value(text: &str, expected: Type) -> Result<String, String> {
    let mut columns = Columns::of("transactions").unwrap();
    let expression = Expression::parse(text, expected, &mut columns).map_err(|problem| problem.text)?;
    let cell = |column: &ColumnDefinition| match column.name {
        "gas_used" => Cell::Integer(7),
        "chain" => Cell::Integer(0),
        "surcharge_wei" => Cell::Integer(u64::MAX),
        "submitted_ns" => Cell::Integer(1_000),
        "kind" => Cell::Text("it's".to_owned()),
        "measured" => Cell::Bool(true),
        _ => Cell::Null,
    };
    let cells: Vec<Cell> = columns.used.iter().map(cell).collect();
    let row = ExpressionRow {
        columns: &columns.used,
        cells: &cells.iter().collect::<Vec<_>>(),
        earliest_ns: None,
        keeps_nulls: false,
    };
    Ok(match row.evaluate(&expression)? {
        Datum::Number(number) => {
            assert!(!number.is_nan() && expected == Type::Number, "{text}");
            (number + 0.0).to_string()
        }
        Datum::Bool(truth) => {
            assert_eq!(expected, Type::Bool, "{text}");
            truth.to_string()
        }
        other => format!("{other:?}"),
    })
}

#[test]
fn scenarios_know_the_columns_that_the_tables_have() {
    let known: Vec<_> =
        ALL.iter().map(|column| (column.table, column.name.to_owned(), column.kind, column.unit)).collect();
    let kind = |cell_type| match cell_type {
        CellType::Bool => Type::Bool,
        CellType::Text => Type::Text,
        CellType::Integer | CellType::Real => Type::Number,
    };
    let of_table = |table: &'static Table| {
        table
            .columns()
            .into_iter()
            .map(move |column| (table.name(), column.name, kind(column.cell_type), column.unit))
    };
    assert_eq!(known, Table::all().iter().flat_map(of_table).collect::<Vec<_>>());
}

#[test]
fn numbers_and_nulls_follow_the_manual() {
    for (text, expected) in [
        ("gas_used / 2", "3.5"),
        ("1_000 - 2e-1 * 5 - -gas_used % 4", "1002"),
        ("surcharge_wei * 4 / 73786976294838206464", "1"),
        ("(final_ns - submitted_ns) / 1e6", "inf"),
        ("final_ns - included_ns", "inf"),
        ("min(final_ns, 5) + gas_used / final_ns", "5"),
        ("tip_wei + 1", "Null(\"tip_wei\")"),
        ("coalesce(tip_wei, 2) + coalesce(final_ns - 1, 3) + coalesce(gas_used, 0)", "12"),
        ("if(chain == 0, 1, gas_used / chain)", "1"),
        ("blocks.size_bytes", "Null(\"size_bytes\")"),
    ] {
        assert_eq!(value(text, Type::Number).as_deref(), Ok(expected), "{text}");
    }
    for (text, expected) in [
        ("final_ns <= 4e9", "false"),
        ("final_ns > 4e9", "true"),
        ("kind == \"it's\" && group != 'related' && is_null(group)", "true"),
        ("tip_wei > 0 && false", "false"),
        ("tip_wei > 0 || measured", "true"),
        ("!(tip_wei > 0) && measured", "Null(\"tip_wei\")"),
        ("chain > 0 && 1 / chain > 0", "false"),
    ] {
        assert_eq!(value(text, Type::Bool).as_deref(), Ok(expected), "{text}");
    }
    assert!(value("final_ns <= included_ns + 1e9", Type::Bool).unwrap_err().contains("never reached"));
}

#[test]
fn what_has_no_meaning_is_refused() {
    let (nested, chained) =
        (format!("{}1{}", "(".repeat(40), ")".repeat(40)), format!("{}1", "-".repeat(900)));
    for (text, expected) in [
        ("1 / chain", "divides by zero"),
        ("gas_used % (2 - 2)", "the expression divides by zero"),
        ("1e300 * 1e300", "too large"),
        ("0 * final_ns", "never reached"),
        ("1e999", "not finite"),
        ("nan", "not finite"),
        ("gas_used // 2", "expected a column, a number or a text at `/ 2`"),
        ("+ 1 2", "expected a column"),
        ("4 s", "expected an operator"),
        ("gas_used = 1", "expected an operator"),
        ("95 %", "write 95 % as 0.95"),
        ("(1, 2)", "a comma"),
        ("min(1)", "`min` takes a number and a number, but is given a number"),
        ("1 + kind", "`+` takes a number and a number, but is given a number and a text"),
        ("1 < 2", "found a condition, expected a number"),
        ("sqrt(2)", "no function `sqrt`"),
        ("stake", "no column `stake`"),
        ("", "ends where"),
        (&nested, "nested more than 32"),
        (&chained, "nested more than 32"),
        (&"1+".repeat(600), "longer than"),
    ] {
        let problem = value(text, Type::Number).expect_err(text);
        assert!(problem.contains(expected), "{text}: {problem}");
    }
}

/// Seeded draws.
struct Dice(u64);

impl Dice {
    fn below(&mut self, count: usize) -> usize {
        self.0 += 1;
        (draw(1, Purpose::STATISTICS, 0, self.0) % count as u64) as usize
    }

    /// An expression that is at most `depth` deep, with parentheses only where an operator binds less than `binding`, and its value.
    fn number(&mut self, depth: u32, binding: u32) -> (String, f64) {
        let choice = if depth == 0 { self.below(2) } else { self.below(9) };
        let level = [5, 5, 2, 2, 3, 3, 4, 5, 5][choice];
        let digit = 1 + self.below(9);
        let (text, value) = match choice {
            0 => (digit.to_string(), digit as f64),
            1 => ("gas_used".to_owned(), 7.0),
            _ => {
                let within = if level == 5 { 0 } else { level };
                let [(a, x), (b, y)] = [within, within + 1].map(|binding| self.number(depth - 1, binding));
                match choice {
                    2 => (format!("{a} + {b}"), x + y),
                    3 => (format!("{a}-{b}"), x - y),
                    4 => (format!("{a} * {b}"), x * y),
                    5 => (format!("{a} / {digit}"), x / digit as f64),
                    6 => (format!("-{a}"), -x),
                    7 => (format!("max({a}, {b})"), x.max(y)),
                    _ => (
                        format!("if({a} < {b} || !measured && {digit} >= 5 || {a} == 7, 1, abs({b}))"),
                        if x < y || x == 7.0 { 1.0 } else { y.abs() },
                    ),
                }
            }
        };
        (if level < binding { format!("({text})") } else { text }, value)
    }
}

#[test]
fn random_expressions_have_the_value_of_the_tree_that_they_were_printed_from() {
    let mut dice = Dice(0);
    for _ in 0..2_000 {
        let (text, expected) = dice.number(4, 0);
        if text.len() <= 1_000 {
            assert_eq!(value(&text, Type::Number), Ok((expected + 0.0).to_string()), "{text}");
        }
    }
}

#[test]
fn random_tokens_give_a_value_of_the_right_type_or_a_message() {
    let operands = "0 1 .5 1e 0x true gas_used final_ns tip_wei kind measured 'a' \"\\\" min( if( is_null( coalesce( ( ! -";
    let others = "+ - * / % < == != && || , , ) ) ) ' é ; ^ = & \0 /* . (";
    let lists: [Vec<&str>; 2] = [operands, others].map(|list| list.split(' ').collect());
    let (mut dice, mut accepted) = (Dice(0), 0);
    for _ in 0..20_000 {
        let (mut text, mut side) = (String::new(), 0);
        for _ in 0..=dice.below(9) {
            let token = lists[side][dice.below(lists[side].len())];
            text += token;
            let is_operand_due = side == 1 && token != ")" || token.ends_with(['(', '!', '-']);
            side = if dice.below(20) == 0 { dice.below(2) } else { usize::from(!is_operand_due) };
        }
        accepted +=
            [Type::Number, Type::Bool].iter().filter(|expected| value(&text, **expected).is_ok()).count();
    }
    assert!(accepted > 1_000, "only {accepted} were expressions");
}
