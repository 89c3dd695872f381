//! Numbers of cores as people write them: `1,2,4` or `1,2,4,..,64`.

/// The numbers in a text, with those that dots stand for.
#[derive(Clone, Debug)]
pub struct Cores(pub Vec<u32>);

impl std::str::FromStr for Cores {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (mut cores, mut parts) = (Vec::new(), text.split(',').map(str::trim));
        while let Some(part) = parts.next() {
            if matches!(part, ".." | "..." | "…") {
                let last = parts.next().map(count).transpose()?;
                last.and_then(|last| go_on(&mut cores, last)).ok_or(
                    "dots need three increasing numbers before them and a later term of the same series after them, as in \
                     1,2,4,..,64 or 2,4,6,..,16",
                )?;
            } else {
                cores.push(count(part)?);
            }
        }
        Ok(Self(cores))
    }
}

fn count(text: &str) -> Result<u32, String> {
    let count = text.parse().ok().filter(|count| (1..=1024).contains(count));
    count.ok_or_else(|| format!("{text:?} is not a whole number in 1..=1024"))
}

/// Continues a series of equal steps or equal factors, if it leads to `last`.
fn go_on(cores: &mut Vec<u32>, last: u32) -> Option<()> {
    let [a, b, mut c] = *cores.last_chunk().filter(|[a, b, _]| a < b)?;
    let (factor, step) = [(1, b - a), (b / a, 0)]
        .into_iter()
        .find(|(factor, step)| [a, b].map(|count| count * factor + step) == [b, c])?;
    while c < last {
        c = c * factor + step;
        cores.push(c);
    }
    (c == last).then_some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dots_continue_a_series_or_are_refused() {
        let read = |text: &str| text.parse::<Cores>().map(|cores| cores.0);
        assert_eq!(read("1,2,4,..,64").unwrap(), [1, 2, 4, 8, 16, 32, 64]);
        assert_eq!(read("2, 4, 6, ..., 10, 64").unwrap(), [2, 4, 6, 8, 10, 64]);
        for unclear in ["1,2,..,8", "1,2,4,..", "1,2,4,..,60", "1,1,1,..,4", "8,4,2,..,1", "2,3,3,..,9"] {
            assert!(read(unclear).unwrap_err().starts_with("dots need"), "{unclear}");
        }
        assert!(read("1,2,4,..,2048").unwrap_err().contains("1..=1024"));
    }
}
