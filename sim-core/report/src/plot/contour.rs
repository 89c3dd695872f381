//! Contour lines of values on a grid, by marching squares.

/// The pieces of the line on which `values`, given by row and column, equal `level`. Their ends are `(column, row)`,
/// interpolated linearly. A square with a missing corner has none.
pub fn pieces(values: &[Vec<Option<f64>>], level: f64) -> Vec<[(f64, f64); 2]> {
    let square = |row: usize, column: usize| {
        let corner = |(x, y): (usize, usize)| Some((x as f64, y as f64, (*values.get(y)?.get(x)?)?));
        let around = [(column, row), (column + 1, row), (column + 1, row + 1), (column, row + 1)];
        let corners: Vec<_> = around.into_iter().map(corner).collect::<Option<_>>()?;
        let crossing = |side: usize| {
            let ((x, y, from), (next_x, next_y, to)) = (corners[side], corners[(side + 1) % 4]);
            let share = (level - from) / (to - from);
            ((from < level) != (to < level)).then_some((x + share * (next_x - x), y + share * (next_y - y)))
        };
        let mut crossings: Vec<_> = (0..4).filter_map(crossing).collect();
        // At a saddle, the mean of the corners says which of them are connected.
        let mean = corners.iter().map(|(.., value)| value).sum::<f64>() / 4.0;
        if crossings.len() == 4 && (mean < level) != (corners[0].2 < level) {
            crossings.rotate_left(1);
        }
        Some(crossings.chunks(2).map(|pair| [pair[0], pair[1]]).collect::<Vec<_>>())
    };
    let squares =
        values.iter().enumerate().flat_map(|(row, cells)| (0..cells.len()).map(move |column| (row, column)));
    squares.filter_map(|(row, column)| square(row, column)).flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_contour_of_a_plane_is_its_straight_line() {
        let mut plane: Vec<Vec<_>> =
            (0..3).map(|y| (0..4).map(|x| Some(f64::from(x + 2 * y))).collect()).collect();
        let segments = pieces(&plane, 2.5);
        assert_eq!(segments.len(), 4);
        assert!(segments.iter().flatten().all(|(x, y)| (x + 2.0 * y - 2.5).abs() < 1e-12), "{segments:?}");
        plane[0][3] = None;
        assert_eq!(pieces(&plane, 2.5).len(), 3);
    }

    #[test]
    fn a_saddle_cuts_off_the_corners_that_differ_from_its_middle() {
        let saddle = [vec![Some(1.0), Some(0.0)], vec![Some(0.0), Some(1.0)]];
        assert_eq!(pieces(&saddle, 0.25), [[(0.75, 0.0), (1.0, 0.25)], [(0.25, 1.0), (0.0, 0.75)]]);
        assert_eq!(pieces(&saddle, 0.75), [[(1.0, 0.75), (0.75, 1.0)], [(0.0, 0.25), (0.25, 0.0)]]);
    }
}
