//! The header `Retry-After` (RFC 9110, section 10.2.3): a number of seconds, or a date.

use std::time::{Duration, SystemTime};

/// The wait that a response asks for. A date counts from the response's own `Date`, because the clocks may differ.
pub fn wait(retry_after: &str, date: Option<&str>) -> Option<Duration> {
    if let Ok(seconds) = retry_after.trim().parse() {
        return Duration::try_from_secs_f64(seconds).ok();
    }
    let now_s = date.and_then(unix_s).or_else(|| Some(SystemTime::UNIX_EPOCH.elapsed().ok()?.as_secs()))?;
    Some(Duration::from_secs(unix_s(retry_after)?.saturating_sub(now_s)))
}

/// The Unix time of a date such as `Sun, 06 Nov 1994 08:49:37 GMT`.
fn unix_s(date: &str) -> Option<u64> {
    const MONTHS: [&str; 12] =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    const DAYS_BEFORE: [u64; 12] = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334];
    let fields: Vec<_> = date.trim().split([' ', ':']).collect();
    let [_, day, month, year, hour, minute, second, "GMT"] = fields[..] else { return None };
    let number = |text: &str| text.parse::<u16>().ok().map(u64::from);
    let (month, year) = (MONTHS.iter().position(|name| *name == month)?, number(year)?);
    let years = year.checked_sub(1970)?;
    let leap_days = |through: u64| through / 4 - through / 100 + through / 400;
    let leap_days = leap_days(year - u64::from(month < 2)) - leap_days(1969);
    let days = years * 365 + leap_days + DAYS_BEFORE[month] + number(day)?.checked_sub(1)?;
    Some(((days * 24 + number(hour)?) * 60 + number(minute)?) * 60 + number(second)?)
}
