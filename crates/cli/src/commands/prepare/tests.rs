use super::*;

#[test]
fn a_failed_image_is_an_error_with_its_reason() {
    let after = |state, reason: Option<&str>| {
        let reason = reason.map(Into::into);
        is_ready("abc", &ImageStatus { state, reason, ..ImageStatus::default() })
    };
    assert!(after(ImageState::Ready, None).unwrap());
    assert!(!after(ImageState::Compiling, None).unwrap());
    let refused = after(ImageState::Refused, Some("imports `x`")).unwrap_err();
    assert_eq!((refused.kind, refused.message.as_str()), (Kind::Invalid, "imports `x`"));
    let failed = after(ImageState::Present, Some("disk full")).unwrap_err();
    assert_eq!((failed.kind, failed.message.as_str()), (Kind::Unavailable, "disk full"));
    let gone = after(ImageState::Absent, None).unwrap_err();
    assert!(gone.message.contains("image abc"), "{gone}");
}

/// Returns a closure that feeds member reports into one `Progress` at a given minute.
fn wait() -> impl FnMut(u64, &[&str]) -> Result<String> {
    let mut progress = Progress::default();
    let begun = Instant::now();
    move |minute: u64, reports: &[&str]| {
        let reports = reports.iter().map(ToString::to_string).collect();
        progress.note("abc", reports, begun + Duration::from_secs(minute * 60))
    }
}

#[test]
fn does_not_time_out_while_a_member_makes_progress() {
    let mut after = wait();
    for n in 0..100 {
        let report = format!("member 2 has compiled {n} of 100 functions");
        let words = after(n * 9, &["member 1 is ready", &report]).unwrap();
        assert_eq!(words, format!("member 1 is ready, {report}"));
    }
    for minute in [900, 909] {
        assert!(
            after(minute, &["member 1 is ready", "member 2 links it"])
                .unwrap()
                .ends_with("links it")
        );
    }
}

#[test]
fn a_flapping_member_times_out_and_is_named() {
    let mut after = wait();
    let reports = ["member 2 gives no status", "member 2 links it"];
    for minute in 0..=10 {
        after(minute, &[reports[minute as usize % 2]]).unwrap();
    }
    let error = after(11, &[reports[1]]).unwrap_err();
    assert_eq!(error.kind, Kind::Unavailable);
    assert!(error.message.contains("no progress for 10 minutes: member 2 links it;"), "{error}");
}

#[test]
fn accepts_older_response_without_members() {
    let answer = r#"{"state": "compiling", "functions_done": 3, "functions_total": 9}"#;
    let status: ImageStatus = serde_json::from_str(answer).unwrap();
    assert_eq!((status.functions_done, status.members.len()), (3, 0));
}
