//! Edge lists as graph libraries, spreadsheets and users write them, with an edge in each row.
//!
//! The nodes are in the columns that the headings name (`Source,Target,...`). Without headings they are in the first two,
//! and a weight or attributes may follow, which are left out.

use super::columns::has;
use super::graph::summary;
use super::table::heading::{self, plain};
use super::table::number::{Numbers, as_digits, excerpt, is_word};
use super::table::{
    ParseError, REPEATED_HEADINGS, ROW_OF_UNITS, RowReader, TextCell, error_at, has_only_units,
    has_only_words, width,
};

/// The headings that the user gives for `from` and `to`.
pub(super) type Named<'n> = [(&'n str, &'n str)];

/// Reads an edge list edge by edge, because it may be too long to hold as a table.
pub(super) struct EdgeList<'t> {
    rows: RowReader<'t>,
    cells: Vec<TextCell<'t>>,
    numbers: Numbers,
    /// Empty if the file has none that name the ends.
    headings: Vec<String>,
    /// The columns of the two ends.
    ends: (usize, usize),
    /// The number of cells in the headings, or else in the first row.
    width: Option<usize>,
}

impl<'t> EdgeList<'t> {
    fn open(text: &'t str, named: &Named<'_>) -> Result<Self, ParseError> {
        if let Some(other) = other_format(text) {
            let problem = format!("this is {other}; export an edge list: one edge per line, two nodes each");
            return Err(error_at(text, text.len() - text.trim_start().len(), problem));
        }
        let mut rows = RowReader::new(text);
        // networkx writes attributes in braces, with commas and blanks of their own.
        rows.remark_marks = if has_number_sign_in_headings(text, named) { &['{'] } else { &['#', '{'] };
        let numbers = Numbers::new(rows.separator);
        let mut list =
            Self { rows, cells: Vec::new(), numbers, headings: Vec::new(), ends: (0, 1), width: None };
        let start = list.rows.at;
        if list.rows.next_row(&mut list.cells)? && named_ends(&list.cells, named).is_none() {
            let commented = texts(&list.rows.commented_headings(&list.cells));
            if let Some(ends) = heading::ends(&commented, named) {
                list.use_headings(commented, ends);
            }
        }
        list.rows.at = start;
        Ok(list)
    }

    /// Opens a list of node numbers. Rows of words above them are titles or headings.
    pub fn of_numbers(text: &'t str, named: &Named<'_>) -> Result<Self, ParseError> {
        let mut list = Self::open(text, named)?;
        if !list.headings.is_empty() {
            return Ok(list);
        }
        let (mut edges_at, mut title) = (list.rows.at, None);
        while list.rows.next_row(&mut list.cells)?
            && (has_only_words(&list.cells) || named_ends(&list.cells, named).is_some())
        {
            // Only an edge has attributes.
            if text[list.cells[0].at..list.rows.at].contains('{') {
                break;
            }
            let headings = texts(&list.cells);
            if let Some(ends) = heading::ends(&headings, named) {
                list.use_headings(headings, ends);
                return Ok(list);
            }
            title = title.or_else(|| list.cells.iter().find(|cell| !cell.is_empty()).cloned());
            edges_at = list.rows.at;
        }
        list.rows.at = edges_at;
        match (title, width(&list.cells)) {
            (Some(title), 0) => Err(error_at(text, title.at, not_a_node(&title.text))),
            (Some(title), 3..) => {
                Err(error_at(text, title.at, "which columns hold the nodes? Call them `Source` and `Target`"))
            }
            _ => Ok(list),
        }
    }

    /// Opens a list that names its nodes, for example by peer id. A title has a single cell, unless `from` or `source` is just below it.
    pub fn of_names(text: &'t str, named: &Named<'_>) -> Result<Self, ParseError> {
        let mut list = Self::open(text, named)?;
        if !list.headings.is_empty() {
            return Ok(list);
        }
        while list.rows.next_row(&mut list.cells)? && width(&list.cells) == 1 {}
        let (mut headings, second_at) = (texts(&list.cells), list.rows.at);
        // A row that groups the columns may stand above their headings.
        if list.rows.next_row(&mut list.cells)?
            && named_ends(&list.cells, named)
                .is_some_and(|(a, _)| has("from source src", &plain(&list.cells[a].text)))
        {
            headings = texts(&list.cells);
        } else {
            list.rows.at = second_at;
        }
        let column = |names| headings.iter().position(|heading| has(names, &plain(heading)));
        let crawled =
            column("peer peerid node nodeid id").zip(column("neighbor neighbour neighborid neighbourid"));
        let Some((a, b)) =
            heading::ends(&headings, named).or(crawled).filter(|(a, _)| is_word(&headings[*a]))
        else {
            return Self::open(text, named);
        };
        list.use_headings(headings, (a, b));
        // `node1,node2` may be headings or an edge. In a connected graph, one end of an edge has another edge.
        let edges_at = list.rows.at;
        while list.rows.next_row(&mut list.cells)? {
            let mut ends = [a, b].into_iter().filter_map(|end| list.cells.get(end));
            if ends.any(|end| end.text == list.headings[a] || end.text == list.headings[b]) {
                return Self::open(text, named);
            }
        }
        list.rows.at = edges_at;
        Ok(list)
    }

    /// Refuses a list that lacks the headings which the user gives.
    pub fn check_named(text: &'t str, named: &Named<'_>) -> Result<(), ParseError> {
        let mut list = Self::open(text, named)?;
        while list.rows.next_row(&mut list.cells)? && width(&list.cells) == 1 {}
        let headings = if list.headings.is_empty() { texts(&list.cells) } else { list.headings };
        let problem =
            format!("the columns of `from` and `to` are not both among `{}`", headings.join("`, `"));
        heading::ends(&headings, named).map(|_| ()).ok_or_else(|| error_at(text, 0, problem))
    }

    fn use_headings(&mut self, headings: Vec<String>, ends: (usize, usize)) {
        if headings.len() > 2 {
            // Labels in the other columns may hold a `#`.
            self.rows.remark_marks = &['{'];
        }
        (self.width, self.headings, self.ends) = (Some(headings.len()), headings, ends);
    }

    /// The cells with the ends of the next edge.
    pub fn next_edge(&mut self) -> Result<Option<[TextCell<'t>; 2]>, ParseError> {
        if !self.next_plain_pair() && !self.rows.next_row(&mut self.cells)? {
            return Ok(None);
        }
        let (text, cells) = (self.rows.text, &self.cells[..width(&self.cells)]);
        let refuse = |problem: String| error_at(text, cells[0].at, problem);
        if cells.iter().map(|cell| &*cell.text).eq(self.headings.iter().map(String::as_str)) {
            return Err(refuse(REPEATED_HEADINGS.to_owned()));
        }
        // Nodes may be called `s` and `x`, but not by a dash.
        if !self.headings.is_empty()
            && cells.iter().any(|cell| !cell.text.contains(char::is_alphanumeric))
            && has_only_units(cells)
        {
            return Err(refuse(ROW_OF_UNITS.to_owned()));
        }
        // If rows differ in width, a node may be missing, or they are lists of neighbours.
        let (count, expected) = (cells.len(), *self.width.get_or_insert(cells.len()));
        let has_spare_cell = cells.get(expected).is_some_and(|cell| !cell.text.starts_with('#'));
        if has_spare_cell || count != expected && self.headings.is_empty() {
            return Err(refuse(format!("the lines above have {expected} values, and this one has {count}")));
        }
        let is_weight =
            |cell: &TextCell<'_>| cell.text.chars().all(|c| c.is_ascii_digit() || ".,-+eE".contains(c));
        if self.headings.is_empty() && count > 2 && (count > 3 || !is_weight(&cells[2])) {
            let problem = "expected two nodes and perhaps a weight; a table with more columns needs a heading \
                           with `Source` and `Target`";
            return Err(error_at(text, cells[2].at, problem));
        }
        let end = |column: usize| {
            let cell = cells.get(column).filter(|cell| !cell.is_empty()).cloned();
            cell.ok_or_else(|| refuse(format!("column {} names no node", column + 1)))
        };
        Ok(Some([end(self.ends.0)?, end(self.ends.1)?]))
    }

    /// Reads a line of two numbers and nothing else, as most are. Their separator may differ from line to line.
    fn next_plain_pair(&mut self) -> bool {
        let Some(line) = self.rows.peek_line().filter(|_| self.headings.len() <= 2) else { return false };
        let data = line.split('#').next().unwrap_or_default().trim_end();
        let mut fields = data.split([',', ';', ' ', '\t']).filter(|field| !field.is_empty());
        let mut number = || fields.next().filter(|field| field.bytes().all(|byte| byte.is_ascii_digit()));
        let (Some(a), Some(b), None) = (number(), number(), fields.next()) else { return false };
        self.cells.clear();
        self.cells.extend([a, b].map(|text| TextCell { text: text.into(), at: self.rows.at }));
        self.rows.at += line.len();
        true
    }

    /// The node number in a cell.
    pub fn node_number(&mut self, TextCell { text, at }: &TextCell<'_>) -> Result<u32, ParseError> {
        let refuse = |problem: String| error_at(self.rows.text, *at, problem);
        let is_numeric = |c: char| !c.is_alphabetic() || matches!(c, 'e' | 'E');
        if !text.starts_with(|c: char| c.is_ascii_digit() || c == '+') || !text.chars().all(is_numeric) {
            return Err(refuse(not_a_node(text)));
        }
        let number = self.numbers.read_whole(text).map_err(refuse)?;
        u32::try_from(number).map_err(|_| refuse(format!("there is no node {number}")))
    }

    /// Which columns are read, and which are ignored.
    pub fn summary(&self) -> String {
        let (headings, (a, b)) = (&self.headings, self.ends);
        if headings.is_empty() {
            return "the first two columns as connections; ignored: any weights or attributes".to_owned();
        }
        let others = (0..headings.len()).filter(|column| ![a, b].contains(column));
        let ignored = others.map(|column| headings[column].as_str()).filter(|heading| !heading.is_empty());
        summary(&format!("`{}` and `{}`", headings[a], headings[b]), ignored)
    }
}

/// Whether a `#` belongs to the headings, as in `from,to,# packets`, and does not begin a remark.
fn has_number_sign_in_headings(text: &str, named: &Named<'_>) -> bool {
    let (mut rows, mut cells) = (RowReader::new(text), Vec::new());
    while rows.next_row(&mut cells) == Ok(true) && width(&cells) == 1 {}
    rows.separator != ' '
        && cells.iter().any(|cell| cell.text.contains('#'))
        && named_ends(&cells, named).is_some()
}

/// The columns of the two ends, if a row names them in words.
fn named_ends(row: &[TextCell<'_>], named: &Named<'_>) -> Option<(usize, usize)> {
    heading::ends(&texts(row), named).filter(|(from, _)| is_word(&row[*from].text))
}

fn texts(row: &[TextCell<'_>]) -> Vec<String> {
    row[..width(row)].iter().map(|cell| cell.text.to_string()).collect()
}

fn not_a_node(text: &str) -> String {
    let meant = as_digits(text).parse::<u32>();
    let meant =
        meant.map_or_else(|_| "; nodes are numbered from 0".to_owned(), |n| format!("; did you mean {n}?"));
    format!("`{}` is not a node number{meant}", excerpt(text))
}

/// Other ways to write a graph, by how they begin.
fn other_format(text: &str) -> Option<&'static str> {
    let start: String = text.trim_start().chars().take(200).flat_map(char::to_lowercase).collect();
    let braces = start.contains(['[', '{']);
    Some(match start.as_str() {
        xml if xml.starts_with('<') => "XML, perhaps GraphML or GEXF",
        json if json.starts_with(['{', '[']) => "JSON",
        dot if braces && ["graph", "digraph", "strict"].iter().any(|word| dot.starts_with(word)) => {
            "a graph in GML or DOT"
        }
        pajek if pajek.starts_with("*vertices") => "a graph of Pajek",
        matrix if matrix.starts_with("%%matrixmarket") => "a matrix of Matrix Market",
        _ => return None,
    })
}
